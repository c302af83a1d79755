package play

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/oracle"
)

// watchSource returns the value of the job key watch.source. The fake buckets send no events, so the
// test reports their changes through the API.
func (w *world) watchSource() string {
	if w.From == "disk" {
		return "files"
	}
	return "webhook"
}

// watchStep performs a step of a watching job, and first adds the job if necessary. In such a
// sequence, w.pass is the period since the job was last in sync.
func (w *world) watchStep(s Step) ([]oracle.Breach, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 4*longest)
	defer cancel()
	if w.pass == nil {
		w.options = maps.Clone(w.wanted)
		w.begin(s, oracle.Shelf{Objects: map[string]oracle.Object{}})
		if err := w.job.add(ctx, w); err != nil {
			return nil, err
		}
	}
	if s.Do != Follow {
		return w.cutOver(ctx, s.Do == StrictCutover)
	}
	if w.last != nil && w.From != "disk" {
		// Events are only hints, so reporting unchanged keys must be harmless.
		if _, err := w.job.client.SubmitChanges(ctx, w.job.id, append(w.history.Keys(), "never-was")); err != nil {
			return nil, fmt.Errorf("report changes: %w", err)
		}
	}
	found, err := w.awaitWatch(ctx, "in sync", func(s *client.Watch) bool { return s.InSync }, w.judgeWatch)
	w.last, w.pass = w.pass, nil
	w.begin(s, w.last.After)
	return found, err
}

// awaitWatch waits until the job's status satisfies holds and check, unless it is nil, finds nothing.
// It repeats the check because an event may still be on its way. After a timeout, it returns the
// latest findings.
func (w *world) awaitWatch(
	ctx context.Context, goal string, holds func(*client.Watch) bool, check func() ([]oracle.Breach, error),
) (found []oracle.Breach, err error) {
	for began := time.Now(); time.Since(began) < longest; time.Sleep(100*time.Millisecond + time.Since(began)/20) {
		var d *client.Job
		d, err = w.job.client.Job(ctx, w.job.id)
		switch {
		case err != nil:
			return nil, err
		case !holds(d.Watch):
			status, _ := json.Marshal(d.Watch)
			what := fmt.Sprintf("the job is not %s: pass %d is %s (%s) %+v %s", goal, d.Pass, d.State, d.Reason, d.Errors, status)
			found = []oracle.Breach{{Promise: oracle.Follows, What: what}}
			continue
		case check == nil:
			return nil, nil
		}
		found, err = check() // A concurrent write can make this fail.
		if len(found) == 0 && err == nil {
			break
		}
	}
	return found, err
}

// judgeWatch has the oracle check the current period.
func (w *world) judgeWatch() (found []oracle.Breach, err error) {
	p := w.pass
	p.Ended = time.Now()
	if p.SourceAfter, err = w.src.all(); err != nil {
		return nil, err
	}
	if p.After, err = w.dst.all(); err != nil {
		return nil, err
	}
	return append(w.writesAtSource(), oracle.JudgeWatch(p)...), nil
}

// cutOver switches to the destination, without reporting the latest changes of a bucket if the
// final comparison can apply them.
func (w *world) cutOver(ctx context.Context, strict bool) ([]oracle.Breach, error) {
	take := func(step, stage string) ([]oracle.Breach, error) {
		if _, err := w.job.client.Cutover(ctx, w.job.id, client.CutoverStep{Step: step, Strict: strict}); err != nil {
			return nil, fmt.Errorf("take the step %s: %w", step, err)
		}
		return w.awaitWatch(ctx, stage, func(s *client.Watch) bool { return s.Stage() == stage }, nil)
	}
	if !strict && w.From != "disk" && w.To == "disk" { // No file is replaced after the switch.
		if _, err := w.job.client.SubmitChanges(ctx, w.job.id, w.history.Keys()); err != nil {
			return nil, fmt.Errorf("report changes: %w", err)
		}
	}
	time.Sleep(account.ClockError) // The job's last writes must not seem to follow the switch.
	if found, err := take(client.StepStopped, client.CutoverReady); len(found) > 0 || err != nil {
		return found, err
	}
	keys, data := []string{anchor, "switched.txt"}, w.content(800)
	for _, key := range keys {
		o, err := w.dst.put(key, data, time.Now(), "")
		if err != nil {
			return nil, err
		}
		w.pass.Tampered[key], w.pass.Before.Objects[key] = true, o
	}
	if found, err := take(client.StepSwitched, client.CutoverDone); len(found) > 0 || err != nil {
		return found, err
	}
	found, err := w.judgeWatch()
	for _, key := range keys {
		if !bytes.Equal(w.pass.After.Objects[key].Data, data) {
			found = append(found, oracle.Breach{Promise: oracle.Preserves, Key: key, What: "has lost the write that followed the switch"})
		}
	}
	return found, err
}
