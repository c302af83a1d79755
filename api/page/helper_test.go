package page

import (
	"context"
	"crypto/cipher"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/crypto/chacha20poly1305"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/scheduler"
)

// stand is a node with the real API and its page, over a state of its own and fakes of all else.
type stand struct {
	t       *testing.T
	machine *fsm.Machine
	local   client.Token
	admin   *client.Client
	page    *Page
	http    *httptest.Server

	mu     sync.Mutex
	index  uint64
	at     time.Time
	leader string
	halt   *client.Halt
	worker bool // the node holds no copy of the state
	failed []client.KeyError
	nodes  []client.Machine
	live   func(*scheduler.Status) // adds what only a leader knows; may be nil
	edited []string                // descriptions that were sent
}

const ownNode = "node-1"

func newStand(t *testing.T) *stand {
	t.Helper()
	s := &stand{t: t, machine: fsm.NewMachine(), at: time.Now(), leader: ownNode}
	s.nodes = []client.Machine{{ID: ownNode, Name: "one", State: client.Alive, Role: "leader", Slots: 8}}
	dir := t.TempDir()
	var err error
	if s.local, err = client.LocalToken(dir); err != nil {
		t.Fatal(err)
	}
	aead, err := chacha20poly1305.NewX(make([]byte, chacha20poly1305.KeySize))
	if err != nil {
		t.Fatal(err)
	}
	log := slog.New(slog.DiscardHandler)
	server := api.New(api.Config{
		Node: ownNode, Token: s.local, State: s.machine, Leader: s, Jobs: s, Members: s, Control: s, Logger: log, Now: s.now, Sealer: sealer{aead}, Version: "1",
	})
	t.Cleanup(server.Close)
	if s.page, err = New(Config{API: server.Handler(), Redeem: server.Redeem, Sealer: sealer{aead}, Logger: log, Now: s.now}); err != nil {
		t.Fatal(err)
	}
	s.http = httptest.NewServer(s.page)
	t.Cleanup(s.http.Close)
	if s.admin, err = client.NewClient(s.http.URL, s.local); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.admin.Close)
	return s
}

type sealer struct{ cipher.AEAD }

// sealedHeader is the version and the key ID with which sealed data begins.
const sealedHeader = "\x01keyidkey"

func (a sealer) Seal(plain, aad []byte) []byte {
	nonce := make([]byte, a.NonceSize())
	rand.Read(nonce)
	return a.AEAD.Seal(append([]byte(sealedHeader), nonce...), nonce, plain, aad)
}

func (a sealer) Open(sealed, aad []byte) ([]byte, error) {
	if len(sealed) < len(sealedHeader)+a.NonceSize() {
		return nil, errors.New("too short")
	}
	sealed = sealed[len(sealedHeader):]
	return a.AEAD.Open(nil, sealed[:a.NonceSize()], sealed[a.NonceSize():], aad)
}

func (s *stand) now() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.at
}

// later sets the clock ahead.
func (s *stand) later(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.at = s.at.Add(d)
}

// Propose implements api.Leader: it commits at once, and stamps as the leader does.
func (s *stand) Propose(_ context.Context, cmd fsm.Command) (fsm.Result, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	entry, err := fsm.EncodeAt(s.machine.Level(), fsm.Stamp(cmd, s.at.UnixNano()))
	if err != nil {
		return fsm.Result{}, err
	}
	s.index++
	return s.machine.Apply(s.index, entry).(fsm.Result), nil
}

// Status implements api.Leader.
func (s *stand) Status(id string) (st scheduler.Status, ok bool) {
	s.machine.Read(func(state *fsm.State) { st.Job = state.Job(id) })
	if st.Job == nil {
		return st, false
	}
	st.Counts, st.ListingDone = st.Job.Counts, st.Job.Pass > 0 && st.Job.Listing == 0
	if s.live != nil {
		s.live(&st)
	}
	return st, true
}

// Held implements api.Leader.
func (s *stand) Held(string) map[uint64]scheduler.HeldWork { return nil }

// Ready implements api.Leader.
func (s *stand) Ready(context.Context) error { return nil }

// Submission implements api.Jobs: a description has an ID, and whatever else there is.
func (s *stand) Submission(_ context.Context, text, nonce []byte) (fsm.SubmitJob, error) {
	var d struct{ ID string }
	if err := json.Unmarshal(text, &d); err != nil {
		return fsm.SubmitJob{}, api.InvalidJob(err)
	}
	return fsm.SubmitJob{ID: d.ID, Nonce: nonce, Kind: "copy", Spec: text}, nil
}

// Edit implements api.Jobs.
func (s *stand) Edit(_ context.Context, j *fsm.Job, text []byte) (api.Change, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.edited = append(s.edited, string(text)); strings.Contains(string(text), "much") {
		return api.Change{}, api.InvalidJob(errors.New(`limits.bandwidth: "much" is no rate`))
	}
	return api.Change{Command: fsm.EditJob{Job: j.ID, Nonce: j.Nonce, Kind: j.Type, Spec: text}, Fields: []string{"limits.bandwidth"}}, nil
}

// Description implements api.Jobs.
func (s *stand) Description(j *fsm.Job) (any, error) { return j.Spec, nil }

// Preview implements api.Jobs.
func (s *stand) Preview(context.Context, []byte) (*client.Preview, error) {
	return &client.Preview{}, nil
}

// AbortUploads implements api.Jobs.
func (s *stand) AbortUploads(context.Context, *fsm.Job) error { return nil }

// Errors implements api.Inquiries.
func (s *stand) Errors(context.Context, *fsm.Job, string, int) (*client.ErrorList, error) {
	return &client.ErrorList{Errors: append([]client.KeyError{}, s.failed...)}, nil
}

// FirstDeadLinks implements api.Inquiries. Errors has only one page, so nothing calls it.
func (s *stand) FirstDeadLinks(context.Context, *fsm.Job) ([]client.KeyError, error) { return nil, nil }

// FailedURLs implements api.Inquiries, in two pages.
func (s *stand) FailedURLs(_ context.Context, _ *fsm.Job, from string, _ int) (*client.URLList, error) {
	if from == "" {
		return &client.URLList{Lines: []string{"http://host/a?sig=1\ta"}, Continue: "more"}, nil
	}
	return &client.URLList{Lines: []string{"http://host/b\tb"}}, nil
}

// Records implements api.Inquiries, in two pages.
func (s *stand) Records(_ context.Context, _ *fsm.Job, from string, _ int) (*client.RecordList, error) {
	d := &client.RecordList{Records: []json.RawMessage{json.RawMessage(`{"key":"k` + from + `"}`)}}
	if from == "" {
		d.Continue = "2"
	}
	return d, nil
}

// HistoryRecords implements api.Inquiries. No page uses it.
func (s *stand) HistoryRecords(context.Context, *fsm.Job, string, int) (*client.RecordList, error) {
	return &client.RecordList{}, nil
}

// Totals implements api.Inquiries, in two pages.
func (s *stand) Totals(_ context.Context, j *fsm.Job, from string) (*client.Totals, error) {
	d := &client.Totals{Job: jobstatus.NewJob(j), Type: j.Type, Evidence: client.Evidence{Copied: 3, Filtered: map[string]int64{"x": 1}}}
	if from == "" {
		d.Continue = "2"
	}
	return d, nil
}

// Trace implements api.Inquiries.
func (s *stand) Trace(_ context.Context, j *fsm.Job, key, _ string) (*client.Trace, error) {
	record, err := json.Marshal(map[string]any{"key": key, "outcome": "failed", "reason": key, "at": time.Unix(1e9, 0)})
	return &client.Trace{ObjectKey: client.NewKey(key), Job: j.ID, Standing: client.Settled, Explanation: "seen: " + key, Records: []json.RawMessage{record}}, err
}

// Leader implements api.Members.
func (s *stand) Leader() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.leader
}

// Machines implements api.Members.
func (s *stand) Machines(context.Context) []client.Machine {
	return append([]client.Machine{}, s.nodes...)
}

// RemoveMachine takes nobody out.
func (s *stand) RemoveMachine(context.Context, string) error { return nil }

// Stop implements api.Control.
func (s *stand) Stop() {}

// Leave implements api.Control.
func (s *stand) Leave(context.Context, client.LeaveOptions) error { return nil }

// must commits commands as if the cluster had gone on by itself.
func (s *stand) must(cmds ...fsm.Command) {
	s.t.Helper()
	for _, cmd := range cmds {
		if r, err := s.Propose(s.t.Context(), cmd); err != nil || r.Err != nil {
			s.t.Fatalf("Propose(%#v) = %v, result error %v; want no errors", cmd, err, r.Err)
		}
	}
}

// addJob has a job that runs.
func (s *stand) addJob(id string, spec map[string]any) {
	s.t.Helper()
	text, err := json.Marshal(spec)
	if err != nil {
		s.t.Fatal(err)
	}
	nonce := []byte(fmt.Sprintf("%016.16s", id))
	s.must(fsm.SubmitJob{ID: id, Nonce: nonce, Kind: "copy", Spec: text, At: 1}, fsm.StartPass{Job: id, Nonce: nonce, Pass: 1, At: s.now().UnixNano(), Clock: 2})
}

func (s *stand) job(id string) (j *fsm.Job) {
	s.machine.Read(func(state *fsm.State) { j = state.Job(id) })
	return j
}

// token makes a token, as it stands in its file.
func (s *stand) token(name string, role fsm.Role, lifetime time.Duration) string {
	s.t.Helper()
	made, err := s.admin.AddToken(s.t.Context(), client.NewToken{Name: name, Role: role, ExpiresIn: int64(lifetime / time.Second)})
	if err != nil {
		s.t.Fatal(err)
	}
	return made.Token
}

// browser is what a browser does with requests, without one.
type browser struct {
	*stand
	client *http.Client
	lang   string
}

func (s *stand) browser() *browser {
	s.t.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		s.t.Fatal(err)
	}
	return &browser{s, &http.Client{Jar: jar}, "en"}
}

// answerOf is an answer with its text.
type answerOf struct {
	*http.Response
	text string
}

func (b *browser) do(method, path string, form url.Values, change func(http.Header)) answerOf {
	b.t.Helper()
	r, err := http.NewRequestWithContext(b.t.Context(), method, b.http.URL+path, strings.NewReader(form.Encode()))
	if err != nil {
		b.t.Fatal(err)
	}
	r.Header.Set("Accept", "text/html,application/xhtml+xml")
	r.Header.Set("Accept-Language", b.lang)
	if method == http.MethodPost {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		r.Header.Set("Origin", b.http.URL)
		r.Header.Set("Sec-Fetch-Site", "same-origin")
	}
	if change != nil {
		change(r.Header)
	}
	resp, err := b.client.Do(r)
	if err != nil {
		b.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		b.t.Fatal(err)
	}
	return answerOf{resp, string(text)}
}

func (b *browser) get(path string) answerOf {
	b.t.Helper()
	return b.do(http.MethodGet, path, nil, nil)
}

func (b *browser) post(path string, form url.Values) answerOf {
	b.t.Helper()
	return b.do(http.MethodPost, path, form, nil)
}

// in signs in.
func (b *browser) in(token string) *browser {
	b.t.Helper()
	if a := b.post("/session", url.Values{"token": {token}, "back": {"/"}}); !strings.Contains(a.text, `id="live"`) {
		b.t.Fatalf("not signed in: %s: %s", a.Status, a.text)
	}
	return b
}

// Halt implements the API's optional extension of Members.
func (s *stand) Halt() *client.Halt {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.halt
}

// Stateless implements an optional extension of api.Members.
func (s *stand) Stateless() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.worker
}

func (*stand) StopReport() *client.StopReport { return nil }

func (*stand) MayLeave(context.Context, client.LeaveOptions) error { return nil }

func (*stand) LeaveProgress() *client.LeaveProgress { return nil }

func (*stand) Openable(*fsm.Job) error { return nil }

func (s *stand) PreviewEdit(ctx context.Context, _ string, text []byte) (*client.Preview, error) {
	return s.Preview(ctx, text)
}

func (s *stand) PreviewSource(ctx context.Context, text []byte) (*client.Preview, error) {
	return s.Preview(ctx, text)
}

func (s *stand) SummaryProof(ctx context.Context, job *fsm.Job) (*client.Proof, error) {
	return s.Proof(ctx, job)
}

// lacks returns the problem for a feature that the stand does not have.
func lacks(feature string) error {
	return &client.Problem{Status: http.StatusNotFound, Title: "not found", Detail: "the stand does not support " + feature}
}

func (*stand) Derive(context.Context, *fsm.Job, *fsm.Job, client.DerivedJob, []byte) (fsm.SubmitJob, error) {
	return fsm.SubmitJob{}, lacks("derived jobs")
}

func (*stand) InspectGate(context.Context, *fsm.Job, client.GateQuery) (*client.GateFindings, error) {
	return nil, lacks("gates")
}

func (*stand) Proof(context.Context, *fsm.Job) (*client.Proof, error) { return nil, lacks("reports") }

func (*stand) SaveSnapshot(context.Context, io.Writer, bool) error { return lacks("snapshots") }

func (*stand) WindDown(context.Context, string) (resume func()) { return func() {} }

func (*stand) NodeStatuses() map[string]scheduler.NodeStatus { return nil }

func (*stand) States() map[string]string { return nil }

func (*stand) VoterHealth() map[string]bool { return nil }
