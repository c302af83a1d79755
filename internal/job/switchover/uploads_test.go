package switchover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
)

// upload is a multipart upload whose client sends a part at a fixed interval.
type upload struct {
	began    time.Time
	interval time.Duration // 0 if the client has abandoned the upload at once
	lasts    time.Duration // the time until its completion, unless it is abandoned
}

// uploadingWorld is a world whose applications also begin an upload at a fixed interval, unless the
// gate holds that.
type uploadingWorld struct {
	*world
	deadline time.Duration
	every    time.Duration
	next     upload // the upload that begins next; none does if every is 0
	uploads  []upload
	// beforeHold has the uploads that begin at the last moment, one for each attempt.
	beforeHold []upload
}

// catchUp begins the uploads that are due.
func (w *uploadingWorld) catchUp() {
	for w.every > 0 && !w.next.began.After(time.Now()) {
		if w.held == "" {
			w.uploads = append(w.uploads, w.next)
		}
		w.next.began = w.next.began.Add(w.every)
	}
}

func (w *uploadingWorld) Do(ctx context.Context, a Action) (string, error) {
	w.catchUp()
	for _, u := range w.uploads {
		if a == Point && u.interval > 0 && time.Since(u.began) < u.lasts {
			w.fatalf("the gate switched during the upload %+v", u)
		}
	}
	if a == HoldUploads && len(w.beforeHold) > 0 {
		w.beforeHold[0].began = time.Now()
		w.uploads, w.beforeHold = append(w.uploads, w.beforeHold[0]), w.beforeHold[1:]
	}
	output, err := w.world.Do(ctx, a)
	if a == HoldUploads {
		w.lapsesAt = time.Now().Add(w.deadline + time.Second)
	}
	return output, err
}

func (w *uploadingWorld) Inspect(ctx context.Context, q client.GateQuery) (*client.GateFindings, error) {
	found, err := w.world.Inspect(ctx, q)
	if q.Subject != client.GateUploads || err != nil {
		return found, err
	}
	w.catchUp()
	for _, u := range w.uploads {
		age := time.Since(u.began)
		idle := age
		if u.interval > 0 {
			idle = age % u.interval
		}
		switch {
		case u.interval > 0 && age >= u.lasts:
		case q.MaxAgeSeconds > 0 && age.Seconds() > q.MaxAgeSeconds:
		case idle.Seconds() < cmp.Or(q.MaxIdleSeconds, usualIdle.Seconds()):
			found.Upload, found.UploadAgeSeconds = "bucket/video", age.Seconds()
			return found, nil
		default:
			found.Abandoned++
		}
	}
	return found, nil
}

func (w *uploadingWorld) run(deadline time.Duration) error {
	w.deadline = deadline
	s := &Switch{Host: w, Gate: w, UI: w, Deadline: deadline, Timeout: time.Hour}
	if err := s.Admit(w.t.Context()); err != nil {
		return err
	}
	return s.Run(w.t.Context())
}

func (w *uploadingWorld) saidThatUploadsMayFail() bool {
	return strings.Contains(strings.Join(w.trace, "\n"), "applications keep abandoning")
}

func TestAbandonedUploadsDoNotPostponeTheSwitchForEver(t *testing.T) {
	for _, every := range []time.Duration{time.Second, 4 * time.Second, 15 * time.Second, 50 * time.Second} {
		t.Run(every.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &uploadingWorld{world: newWorld(t, 1), every: every, next: upload{began: time.Now().Add(-5 * time.Second)}}
				began := time.Now()
				err := w.run(DefaultDeadline)
				if took := time.Since(began); err != nil || took > 3*time.Minute {
					w.fatalf("Run() = %v after %v, want nil within 3m", err, took)
				}
				if !w.saidThatUploadsMayFail() {
					w.fatalf("Run() did not say that it waits less for uploads")
				}
			})
		})
	}
}

// Such uploads do not prolong the wait before an attempt, but they outlast its deadline.
func TestUploadsAbandonedBeforeEachHoldDoNotFailEveryAttempt(t *testing.T) {
	for _, deadline := range []time.Duration{DefaultDeadline, 20 * time.Second, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			w := &uploadingWorld{world: newWorld(t, 1), beforeHold: make([]upload, maxAttempts)}
			if err := w.run(deadline); err != nil || !w.saidThatUploadsMayFail() {
				w.fatalf("Run() with a deadline of %v = %v, want nil, after shortening the wait", deadline, err)
			}
		})
	}
}

func TestEarlierAbandonedUploadsAreNoReasonToCutOffAnother(t *testing.T) {
	abandoned := func() []upload { return slices.Repeat([]upload{{began: time.Now().Add(-2 * time.Minute)}}, 3) }
	synctest.Test(t, func(t *testing.T) {
		w := &uploadingWorld{world: newWorld(t, 1), uploads: abandoned()}
		if err := w.run(DefaultDeadline); err != nil || w.saidThatUploadsMayFail() {
			w.fatalf("Run() = %v, want nil, without shortening the wait", err)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		slow := upload{interval: 40 * time.Second, lasts: 100 * time.Second}
		w := &uploadingWorld{world: newWorld(t, 1), uploads: abandoned(), beforeHold: []upload{slow}}
		if err := w.run(DefaultDeadline); err != nil { // Do fails the test if the upload is cut off.
			w.fatalf("Run() = %v, want nil", err)
		}
	})
}

func TestUploadInProgressIsAwaited(t *testing.T) {
	for name, c := range map[string]struct {
		every, interval time.Duration
		abandoned       int
	}{
		"with long pauses":                  {interval: 40 * time.Second},
		"after abandoned uploads":           {interval: 40 * time.Second, abandoned: 3},
		"while others keep being abandoned": {interval: 2 * time.Second, every: 4 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &uploadingWorld{world: newWorld(t, 1), every: c.every, next: upload{began: time.Now()}}
				for range c.abandoned {
					w.uploads = append(w.uploads, upload{began: time.Now().Add(-2 * time.Minute)})
				}
				w.uploads = append(w.uploads, upload{time.Now().Add(-5 * time.Second), c.interval, 2 * maxUploadsWait})
				if err := w.run(DefaultDeadline); err != nil {
					w.fatalf("Run() = %v, want nil", err)
				}
			})
		})
	}
}

func TestEndlessLongUploadsEndTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := upload{time.Now().Add(-5 * time.Second), time.Second, 30 * time.Second}
		w := &uploadingWorld{world: newWorld(t, 1), every: 10 * time.Second, next: first}
		if err := w.run(DefaultDeadline); !strings.Contains(fmt.Sprint(err), "a longer --switch-deadline") {
			w.fatalf("Run() = %v, want the advice to raise the deadline", err)
		}
		if err := w.run(2 * time.Minute); err != nil {
			w.fatalf("Run() with a longer deadline = %v, want nil", err)
		}
	})
}

func TestPartThatEndsDuringALongHoldIsNoticed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		held := time.Now().Add(-5 * time.Second)
		w := &uploadingWorld{world: newWorld(t, 1), uploads: []upload{{began: held.Add(-minIdle)}}}
		w.held, w.lapsesAt = Hold, time.Now().Add(time.Minute)
		s := &Switch{Host: w, idle: minIdle}
		if err := s.checkRevivedUploads(t.Context(), held); err != nil {
			t.Errorf("checkRevivedUploads() = %v for an upload that was idle before the hold, want nil", err)
		}
		w.uploads = []upload{{held.Add(-time.Minute), time.Minute + time.Second, time.Hour}}
		if err := s.checkRevivedUploads(t.Context(), held); err == nil || s.idle != 4*minIdle {
			t.Errorf("checkRevivedUploads() = %v and leaves idle at %v, want an error and %v", err, s.idle, 4*minIdle)
		}
	})
}

func TestPausesAreRespectedUnlessUploadsAreAbandoned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := time.Now()
		w := &uploadingWorld{world: newWorld(t, 1), every: time.Hour, uploads: []upload{
			{began: now.Add(-2 * time.Minute)}, // One abandoned upload is no habit.
			{now.Add(-5 * time.Second), 40 * time.Second, time.Minute},
		}}
		w.next = upload{now.Add(30 * time.Second), 40 * time.Second, 2 * time.Minute}
		if err := w.run(DefaultDeadline); err != nil || w.saidThatUploadsMayFail() {
			w.fatalf("Run() = %v, want nil, without shortening the wait", err)
		}
	})
}

func TestIdleTimeThatWasRaisedIsNotShortenedAgain(t *testing.T) {
	s := &Switch{UI: newWorld(t, 1), Deadline: DefaultDeadline, idle: 4 * minIdle}
	if s.shortenIdle(&client.GateFindings{Abandoned: habitualAbandons}) || s.idle != 4*minIdle {
		t.Errorf("shortenIdle() changed the idle time to %v, want it to stay at %v", s.idle, 4*minIdle)
	}
}
