package client_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"os"
	"slices"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler"
)

// exampleNode stands in for the scheduler and the stores behind a real api.Server. It finishes each
// job at once. The nil interfaces supply the methods that the examples do not reach.
type exampleNode struct {
	api.Leader
	api.Jobs
	api.Control
	machine *fsm.Machine
	index   uint64
}

// failedKeys holds the objects that fail, by job.
var failedKeys = map[string][]string{"photos": {"a.jpg", "b.jpg", "c.jpg"}}

// startNode serves the API on loopback, with the finished jobs "logs" and "photos".
func startNode() (addr, tokenFile string, stop func()) {
	dir := must(os.MkdirTemp("", "brigade-example"))
	n := &exampleNode{machine: fsm.NewMachine()}
	for _, id := range []string{"logs", "photos"} {
		job := must(n.Submission(context.Background(), fmt.Appendf(nil, `{"id": %q}`, id), make([]byte, 16)))
		n.apply(job)
		n.finish(job)
	}
	server := httptest.NewServer(api.New(api.Config{
		Node: "node-1", Token: must(client.LocalToken(dir)), State: n.machine, Leader: n, Jobs: n, Control: n,
		Members: soleMember{}, Logger: slog.New(slog.DiscardHandler),
	}).Handler())
	return server.URL, client.LocalTokenFile(dir), func() {
		server.Close()
		os.RemoveAll(dir)
	}
}

// connect starts a node and returns a client for it.
func connect() (c *client.Client, stop func()) {
	addr, tokenFile, stop := startNode()
	return must(client.NewClient(addr, must(client.ReadToken(tokenFile)))), stop
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func (n *exampleNode) apply(cmd fsm.Command) fsm.Result {
	n.index++
	result := n.machine.Apply(n.index, must(fsm.EncodeAt(n.machine.Level(), cmd))).(fsm.Result)
	return must(result, result.Err)
}

// finish runs the first pass of a job.
func (n *exampleNode) finish(job fsm.SubmitJob) {
	n.apply(fsm.StartPass{Job: job.ID, Nonce: job.Nonce, Pass: 1, At: 2, Clock: 2})
	var task uint64
	n.machine.Read(func(s *fsm.State) { task = slices.Collect(s.TasksOf(job.ID))[0].ID })
	n.apply(fsm.AssignTasks{Grants: []fsm.Grant{{Task: task, Node: "node-1"}}})
	failed := int64(len(failedKeys[job.ID]))
	advance := fsm.AdvanceTask{Task: task, Epoch: n.index, Done: true, Counts: fsm.Counts{Listed: 7 + failed, Copied: 7, Failed: failed}}
	if failed > 0 {
		advance.Failed = &fsm.Segment{Name: make([]byte, 32), Lines: failed}
	}
	n.apply(advance)
	n.apply(fsm.FinishPass{Job: job.ID, Nonce: job.Nonce, Pass: 1, At: 3})
}

func (n *exampleNode) Ready(context.Context) error { return nil }

// Propose accepts only the submission of a job.
func (n *exampleNode) Propose(_ context.Context, cmd fsm.Command) (fsm.Result, error) {
	job := cmd.(fsm.Once).Recorded.Command.(fsm.SubmitJob)
	result := n.apply(job)
	n.finish(job)
	return result, nil
}

func (n *exampleNode) Status(id string) (st scheduler.Status, ok bool) {
	n.machine.Read(func(s *fsm.State) { st.Job = s.Job(id) })
	if st.Job == nil {
		return st, false
	}
	st.Counts, st.ListingDone, st.Done.Objects = st.Job.Counts, true, st.Job.Counts.Found()
	return st, true
}

func (n *exampleNode) Submission(_ context.Context, description, nonce []byte) (fsm.SubmitJob, error) {
	var d struct{ ID string }
	err := json.Unmarshal(description, &d)
	return fsm.SubmitJob{ID: d.ID, Nonce: nonce, Kind: fsm.TypeCopy, Spec: description, At: 1}, err
}

// Errors uses the first key of a page as its continuation token.
func (n *exampleNode) Errors(_ context.Context, job *fsm.Job, from string, limit int) (*client.ErrorList, error) {
	page := &client.ErrorList{}
	for _, key := range failedKeys[job.ID] {
		if len(page.Errors) == limit {
			page.Continue = key
			break
		}
		if key >= from {
			page.Errors = append(page.Errors, client.NewKeyError(key, "auth", "access denied"))
		}
	}
	return page, nil
}

type soleMember struct{}

func (soleMember) Leader() string { return "node-1" }

func (soleMember) Machines(context.Context) []client.Machine { return nil }

func (soleMember) Halt() *client.Halt { return nil }

func (soleMember) States() map[string]string { return nil }

func (soleMember) VoterHealth() map[string]bool { return nil }
