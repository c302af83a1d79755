//go:build integration && linux

package chaos_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/test/oracle"
)

// switchedKey never changes at the source, and is overwritten at the destination after the switch.
const switchedKey = "d/switched"

// watchJob follows the writes and deletions that its operator reports, and is cut over once the
// faults have ended. An earlier cutover could take a late write for one of the application's.
type watchJob struct {
	*job
	unreported []string // changed keys that no node has acknowledged yet
}

func newWatchJob(t *testing.T, w *world) *watchJob {
	t.Helper()
	return &watchJob{job: &job{
		world: w, id: "watch", rand: w.random("watch"), from: newBucket(t, w.gateway), to: newBucket(t, w.gateway),
		versions: map[string]int{}, reportFile: filepath.Join(t.TempDir(), "report.jsonl"),
	}}
}

func (j *watchJob) live(ctx context.Context, t *testing.T) error {
	if err := j.follow(ctx); err != nil {
		return fmt.Errorf("%s, following changes: %w", j.id, err)
	}
	if err := j.cutOver(ctx, t); err != nil {
		return fmt.Errorf("%s, cutover: %w", j.id, err)
	}
	return j.insist(ctx, j.rand, request{method: http.MethodDelete, path: "/v1/jobs/" + j.id})
}

// follow adds the job, and changes its source until everything is healed.
func (j *watchJob) follow(ctx context.Context) error {
	err := errors.Join(j.write(ctx, switchedKey), j.changeKeys(ctx, 10), j.add(ctx, j.rand, encode(map[string]any{
		"id": j.id, "source": j.place(j.source, j.from, ""), "destination": j.place(j.destination, j.to, ""),
		"watch":  map[string]any{"source": "webhook"},
		"delete": map[string]any{"mode": "apply", "max": 1_000_000, "max_share": "100%"},
	})))
	for err == nil && !j.healed() && tick.Sleep(ctx, poll) {
		err = errors.Join(j.changeKeys(ctx, 2), j.reportKeys(ctx))
	}
	return err
}

// changeKeys writes or deletes n objects. A tenth of them are never reported, and a tenth twice.
func (j *watchJob) changeKeys(ctx context.Context, n int) (err error) {
	for range n {
		key := fmt.Sprint("d/f", j.rand.IntN(20))
		if _, exists := j.history.Now(key); exists && j.rand.IntN(3) == 0 {
			err = j.history.Change(key, nil, func() error { return j.from.remove(ctx, key) })
		} else {
			j.versions[key] %= 200 // write makes each version longer than the last
			err = j.write(ctx, key)
		}
		if err != nil {
			return err
		}
		switch j.rand.IntN(10) {
		case 0:
		case 1:
			j.unreported = append(j.unreported, key, key)
		default:
			j.unreported = append(j.unreported, key)
		}
	}
	return nil
}

// reportKeys submits a random half of the unreported keys, so that the others arrive out of order.
func (j *watchJob) reportKeys(ctx context.Context) error {
	keys, half := j.unreported, len(j.unreported)/2
	if half == 0 {
		return nil
	}
	j.rand.Shuffle(len(keys), func(a, b int) { keys[a], keys[b] = keys[b], keys[a] })
	j.unreported = keys[half:]
	if err := j.post(ctx, "changes", map[string]any{"keys": keys[:half]}); err != nil {
		return err
	}
	_, err := j.awaitStage(ctx, "")
	return err
}

func (j *watchJob) post(ctx context.Context, verb string, body map[string]any) error {
	return j.insist(ctx, j.rand, request{method: http.MethodPost, path: "/v1/jobs/" + j.id + "/" + verb, body: encode(body)})
}

// awaitStage waits for a stage of the cutover, and resumes the job if a fault or a restore paused it.
func (j *watchJob) awaitStage(ctx context.Context, stage string) (d *client.Job, err error) {
	err = j.ask(ctx, j.rand, fmt.Sprintf("the stage is %q", stage), func(call context.Context, c *caller) (ok bool, err error) {
		d, err = c.Job(call, j.id)
		switch {
		case err != nil || d.Stale:
			return false, err
		case d.State == "paused":
			_, err = c.Continue(call, j.id)
		case d.Watch.Stage() == stage:
			return true, nil
		}
		watch, _ := json.Marshal(d.Watch)
		return false, errors.Join(fmt.Errorf("pass %d is %s (%s) %+v %s", d.Pass, d.State, d.Reason, d.Errors, watch), err)
	})
	return d, err
}

func (j *watchJob) cutOver(ctx context.Context, t *testing.T) error {
	strict, began := j.random("strict").IntN(3) == 0, time.Now()
	// A key that the job writes while it drains is current, but an earlier write may be outdated, and
	// must not seem to follow the switch.
	tick.Sleep(ctx, 2*usualLatency)
	if err := j.post(ctx, "cutover", map[string]any{"step": "stopped", "strict": strict}); err != nil {
		return err
	}
	if _, err := j.awaitStage(ctx, "ready"); err != nil {
		return err
	}
	written, err := j.to.put(ctx, switchedKey, []byte("written after the switch"))
	if err := errors.Join(err, j.post(ctx, "cutover", map[string]any{"step": "switched"})); err != nil {
		return err
	}
	d, err := j.awaitStage(ctx, "done")
	if err != nil {
		return err
	}
	t.Logf("%s %s: cut over in %v (strict: %t), after %d changes and %d passes", time.Now().Format(time.TimeOnly), j.id,
		time.Since(began).Round(time.Millisecond), strict, d.Watch.Received, d.Pass)
	if _, err := j.verifiedReport(ctx, d); err != nil {
		return err
	}
	return j.judgeCutover(ctx, written)
}

// judgeCutover requires both sides to be equal, except for the object written after the switch.
func (j *watchJob) judgeCutover(ctx context.Context, written oracle.Object) (err error) {
	p := &oracle.Pass{
		Job: oracle.Job{Deletes: &oracle.Deletes{}}, Source: &j.history, Began: j.began, Ended: time.Now(),
		Tampered: map[string]bool{switchedKey: true},
	}
	if p.SourceAfter, err = j.from.all(ctx); err != nil {
		return err
	}
	if p.After, err = j.to.all(ctx); err != nil {
		return err
	}
	if got := p.After.Objects[switchedKey].Data; !bytes.Equal(got, written.Data) {
		return fmt.Errorf("%q is %.40q, want %q", switchedKey, got, written.Data)
	}
	if breaches := oracle.JudgeWatch(p); len(breaches) > 0 {
		return fmt.Errorf("%v", breaches)
	}
	return nil
}
