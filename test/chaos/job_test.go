//go:build integration && linux

package chaos_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/oracle"
	"github.com/bucketbrigade/brigade/test/servers"
)

// job is a job and its operator, who also owns both of its sides.
type job struct {
	*world
	id       string
	rand     *mathrand.Rand
	from, to *bucket
	folder   string // the destination in place of a bucket, if not empty
	history  oracle.History
	versions map[string]int // written so far, by key
	spec     map[string]any
	passes   int
	arrived  map[string][]byte // what the last pass has vouched for, by key

	accounts   []servers.User // the accounts between which the remote's key alternates
	remoteRand *mathrand.Rand // for the goroutine that changes the remote
	rotations  int            // how often the remote was added or changed

	wipesBefore atomic.Int64 // machines that were replaced before this pass

	recoveriesBefore int64    // how often raft recover had run before this pass
	reportFile       string   // where the signed report of each pass is written
	orphans          sync.Map // has as keys the uploads that a rollback made the cluster forget
}

// sums are those that the server may tell of its objects.
var sums = []string{"md5", "crc32", "crc32c", "crc64nvme", "sha1", "sha256"}

func newJob(t *testing.T, w *world, i int) *job {
	t.Helper()
	id := fmt.Sprintf("job%d", i+1)
	j := &job{world: w, id: id, rand: w.random(id), from: newBucket(t, w.gateway), to: newBucket(t, w.gateway), versions: map[string]int{}}
	j.reportFile = filepath.Join(t.TempDir(), "report.jsonl")
	if j.usesRemote() {
		j.remoteRand = w.random(id + " remote")
		j.accounts = []servers.User{w.gateway.NewUser(t), w.gateway.NewUser(t)}
	}
	if i == jobs-1 && !w.old {
		j.folder = w.shared.folder
	}
	return j
}

// written reads the destination.
func (j *job) written(ctx context.Context) (oracle.Shelf, error) {
	if j.folder != "" {
		return j.shared.read()
	}
	return j.to.all(ctx)
}

// live runs one pass after the other until everything is healed, and one more then, in which nothing is in the way of an object.
func (j *job) live(ctx context.Context, t *testing.T) error {
	for range 15 + j.rand.IntN(30) {
		if err := j.write(ctx, j.newKey()); err != nil {
			return err
		}
	}
	if j.id == "job1" && !j.old {
		if err := j.write(ctx, largeKey); err != nil {
			return err
		}
	}
	for {
		healed := j.healed()
		if err := j.pass(ctx, t, healed); err != nil {
			return fmt.Errorf("%s, pass %d: %w", j.id, j.passes, err)
		}
		if healed {
			return nil
		}
	}
}

// partSize is the least that the server takes. The object at largeKey has two parts.
const (
	partSize = 5 << 20
	largeKey = "d2/large"
)

func (j *job) newKey() string { return fmt.Sprintf("d%d/f%d", j.rand.IntN(5), j.rand.IntN(1000)) }

// write has the source's owner write an object. No two versions of one have the same size: their times differ by less than stores tell.
func (j *job) write(ctx context.Context, key string) error {
	n := j.versions[key]
	j.versions[key]++
	mark := fmt.Sprintf("%s %s version %d; ", j.id, key, n)
	o := oracle.Object{Data: []byte(strings.Repeat(mark, 20)[:100+n+len(key)])}
	if key == largeKey {
		o.Data = bytes.Repeat([]byte(mark), (partSize+n)/len(mark)+2)[:partSize+1+n]
	}
	return j.history.Change(key, &o, func() (err error) {
		o, err = j.from.put(ctx, key, o.Data)
		return err
	})
}

// change has the source's owner write, replace and remove some objects.
func (j *job) change(ctx context.Context, most int) error {
	keys := j.history.Keys()
	for range j.rand.IntN(most + 1) {
		key := keys[j.rand.IntN(len(keys))]
		_, there := j.history.Now(key)
		var err error
		switch n := j.rand.IntN(10); {
		case n < 2:
			err = j.write(ctx, j.newKey())
		case n < 4 && there:
			err = j.history.Change(key, nil, func() error { return j.from.remove(ctx, key) })
		default:
			err = j.write(ctx, key)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// pass has the job go through its source once, and judges that.
func (j *job) pass(ctx context.Context, t *testing.T, healed bool) (err error) {
	if err := j.change(ctx, 10); err != nil {
		return err
	}
	j.passes++
	j.wipesBefore.Store(j.wipes.Load())
	j.recoveriesBefore = j.recoveries.Load()
	p := &oracle.Pass{Source: &j.history, Interrupted: true, Job: oracle.Job{Type: "copy", SourceSums: sums, DestinationSums: sums}}
	if j.folder != "" {
		p.DestinationSums = nil
	}
	if healed {
		p.Hurt = func(string) bool { return false }
	}
	if p.Before, err = j.written(ctx); err != nil {
		return err
	}
	for key, data := range j.arrived {
		if now := p.Before.Objects[key].Data; !bytes.Equal(now, data) {
			return fmt.Errorf("%q was %.40q at the end of the last pass, and is %.40q now", key, data, now)
		}
	}
	p.Began = time.Now()
	if err := j.begin(ctx); err != nil {
		return err
	}
	d, err := j.finishRotating(ctx, p.Began, healed)
	if err != nil {
		return err
	}
	p.Ended = time.Now()
	t.Logf("%s %s, pass %d: %s after %v, %d of %d copied %s", p.Ended.Format(time.TimeOnly), j.id, j.passes, d.State,
		p.Ended.Sub(p.Began).Round(time.Millisecond), d.Objects.Copied, d.Objects.Found, d.Reason)
	if healed && d.State != "succeeded" {
		return fmt.Errorf("all is healed, and the job has %s: %s %+v %+v", d.State, d.Reason, d.Tasks, d.Errors)
	}
	if p.Outcome, err = j.outcome(ctx, d); err != nil {
		return err
	}
	p.Outcome.Rederived = j.mayHaveLostRecords()
	if err := j.judgeReport(ctx, d, p.Outcome); err != nil {
		return err
	}
	return j.judge(ctx, p, healed)
}

// judge reads both sides and asks the oracle. Then old writes of what the pass has replaced arrive once more, which the next pass must not notice.
func (j *job) judge(ctx context.Context, p *oracle.Pass, healed bool) (err error) {
	if healed {
		j.from.known, j.to.known = nil, nil
	}
	if p.After, err = j.written(ctx); err != nil {
		return err
	}
	if p.SourceAfter, err = j.from.all(ctx); err != nil {
		return err
	}
	// A node that is suspended or cut off cannot clean up, so uploads count once all is healed, and then those of all passes.
	if p.Before.Uploads = nil; !healed {
		p.After.Uploads = nil
	}
	p.After.Uploads = slices.DeleteFunc(p.After.Uploads, j.isOrphan)
	if breaches := slices.DeleteFunc(oracle.Judge(p), func(b oracle.Breach) bool { return j.straggled(p, b) }); len(breaches) > 0 {
		return fmt.Errorf("healed: %v: %v", healed, breaches)
	}
	j.arrived = map[string][]byte{}
	for _, r := range p.Outcome.Records {
		data := p.After.Objects[r.Key].Data
		if now, ok := j.history.Now(r.Key); !ok || !bytes.Equal(now.Data, data) {
			continue
		}
		j.arrived[r.Key] = data
		if _, replaced := p.Before.Objects[r.Key]; replaced && r.Outcome == "copied" {
			j.destination.echo.deliver(j.direct, j.to.name, r.Key)
		}
	}
	return nil
}

// straggled reports whether a breach is a write of an earlier pass that was on its way while the source lost the object. Nothing has
// overtaken it, so no condition can stop it.
func (j *job) straggled(p *oracle.Pass, b oracle.Breach) bool {
	now := p.After.Objects[b.Key].Data
	return (b.Promise == oracle.Cleans || b.Promise == oracle.Preserves) &&
		bytes.HasPrefix(now, []byte(j.id+" "+b.Key+" version ")) && len(now) > len(p.Before.Objects[b.Key].Data)
}

func newKey() []byte {
	key := make([]byte, 16)
	_, _ = rand.Read(key) // it never fails
	return key
}

// begin adds the job, or has it do its next pass, or all of it again. Now and then it is removed before, and added anew.
func (j *job) begin(ctx context.Context) error {
	path := "/v1/jobs/" + j.id
	if j.passes > 1 {
		verb := pick(j.rand, "redo", "run", "run", "rm")
		if verb != "rm" {
			return j.requestPass(ctx, path+"/"+verb)
		}
		if err := j.insist(ctx, j.rand, request{method: http.MethodDelete, path: path}); err != nil {
			return err
		}
	}
	j.spec = map[string]any{
		"id": j.id, "source": j.place(j.source, j.from, ""), "destination": j.place(j.destination, j.to, ""),
		"task": map[string]any{"objects": pick(j.rand, 3, 8, 200)}, // large ones are split
	}
	if j.folder != "" {
		j.spec["destination"] = map[string]any{"url": "file://" + j.folder + "/"}
	} else {
		j.spec["multipart"] = map[string]any{"threshold": "5MiB", "part_size": "5MiB"}
	}
	if j.usesRemote() {
		if err := j.addRemote(ctx); err != nil {
			return err
		}
		j.spec["destination"] = map[string]any{"url": j.id + ":" + j.to.name + "/"}
	}
	if j.isPlaced() {
		j.spec["placement"] = map[string]any{"labels": map[string]string{"site": placedSite}}
	}
	return j.add(ctx, j.rand, encode(j.spec))
}

// requestPass repeats a request for a pass until it is accepted. A restore pauses a failed job that
// has a retry planned, so the job may have to be resumed first.
func (j *job) requestPass(ctx context.Context, path string) error {
	req := request{method: http.MethodPost, path: path, key: newKey()}
	return j.ask(ctx, j.rand, "POST "+path+" is done", func(ctx context.Context, c *caller) (bool, error) {
		status, err := c.do(ctx, req)
		if status == http.StatusConflict && strings.Contains(err.Error(), "which is paused") {
			_, resumeErr := c.Continue(ctx, j.id)
			err = errors.Join(err, resumeErr)
		}
		return err == nil, err
	})
}

// finish waits until a pass that has begun since a time has ended for good. Meanwhile the source changes, and the operator meddles.
func (j *job) finish(ctx context.Context, since time.Time, healed bool) (d *client.Job, err error) {
	var changing error
	err = j.ask(ctx, j.rand, "the pass ends", func(call context.Context, c *caller) (over bool, err error) {
		if !healed && j.rand.IntN(10) == 0 {
			if changing = j.change(ctx, 2); changing != nil {
				return true, nil
			}
		}
		if d, err = c.Job(call, j.id); err != nil || d.Stale {
			return false, err
		}
		switch current := d.StartedAt != nil && !d.StartedAt.Before(since); {
		case d.State == "paused": // by its operator, or because of a fault
			_, err = c.Continue(call, j.id)
		case d.Pass == 0 && strings.Contains(d.Reason, "no longer in the cluster"):
			// The node that received the job was destroyed before it could report its directories.
			if err = j.insist(ctx, j.rand, request{method: http.MethodDelete, path: "/v1/jobs/" + j.id}); err == nil {
				err = j.add(ctx, j.rand, encode(j.spec))
			}
		case current && d.NextRetryAt != nil && slices.ContainsFunc(d.Errors, retryMends): // or it would go on by itself while it is judged
			_, err = c.Retry(call, j.id)
		case current && (d.State == "succeeded" || d.State == "failed"):
			return true, nil
		case j.healed():
		case j.rand.IntN(20) == 0:
			_, err = c.Pause(call, j.id, "")
		case j.rand.IntN(20) == 1:
			j.spec["priority"] = j.rand.IntN(2)
			_, err = c.Edit(call, j.id, "*", encode(j.spec))
		}
		return false, errors.Join(fmt.Errorf("it stands at %+v", *d), err)
	})
	return d, errors.Join(err, changing)
}

// retryMends reports whether a retry can do anything about an error. A range whose source changed between each two listings needs another pass.
func retryMends(e client.KeyError) bool { return !strings.Contains(e.Reason, "listings disagree") }
