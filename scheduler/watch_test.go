package scheduler

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/change"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/follow"
)

var deleteFreely = fsm.DeleteLimits{Apply: true, Max: 1 << 30, Percent: 100}

func TestWatchFollowsChangesWithOnePass(t *testing.T) {
	watchedBubble(t, fsm.WatchMinIO, deleteFreely, func(t *testing.T, w *watchedStores) {
		for i := range 100 { // from before the subscription until after the first pass
			w.put(i * 7 % watchedKeys)
			w.remove(i * 11 % watchedKeys)
			after(200 * time.Millisecond)
		}
		w.awaitSync()
		w.changeLeader(time.Second)
		w.put(1)
		after(5 * time.Second)
		w.awaitSync()
		if job := w.job("w"); job.Pass != 1 || job.State != fsm.Waiting || job.Watch.Queue.Keys != 0 {
			t.Errorf("the job is %s after pass %d with %+v, want waiting after pass 1 with no keys", job.State, job.Pass, job.Watch.Queue)
		}
		after(2 * time.Minute)
		idle := w.log.machine.Hash()
		after(time.Minute)
		if followers := w.job("w").Watch.Followers; len(followers) > 0 || w.log.machine.Hash() != idle {
			t.Errorf("an idle job writes to the log, or keeps the followers %q", followers)
		}
	})
}

func TestHeavyWatchSurvivesFaults(t *testing.T) {
	for seed := range uint64(12) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			watchedBubble(t, fsm.WatchMinIO, deleteFreely, func(t *testing.T, w *watchedStores) {
				rnd := rand.New(rand.NewPCG(seed, 1))
				for range 600 {
					after(time.Duration(rnd.IntN(300)) * time.Millisecond)
					w.put(rnd.IntN(watchedKeys))
					w.remove(rnd.IntN(watchedKeys))
					w.injectFault(rnd)
				}
				for _, n := range w.nodes {
					n.wire.set(func(w *wire) { w.cut, w.lost = false, 0 })
				}
				w.step(fsm.StepStopped, false)
				w.awaitStage(fsm.CutoverReady)
				if keys := w.differing(); len(keys) > 0 {
					t.Errorf("it is safe to switch, but the keys %v differ", keys)
				}
			})
		})
	}
}

func (w *watchedStores) injectFault(rnd *rand.Rand) {
	i := rnd.IntN(len(w.nodes))
	switch n := w.nodes[i]; rnd.IntN(150) {
	case 0:
		n.wire.set(func(w *wire) { w.cut = !w.cut })
	case 1:
		n.wire.set(func(w *wire) { w.lost += 3 })
	case 2:
		n.end(w.t)
		w.nodes[i] = w.node(n.name, 4, w)
	case 3:
		w.changeLeader(time.Duration(1+rnd.IntN(5)) * time.Second)
	case 4:
		w.cutStreams()
	case 5:
		w.must(fsm.PauseJob{Job: "w", Nonce: nonceOf("w"), Class: fsm.OperatorClass})
		after(time.Second)
		w.must(fsm.ContinueJob{Job: "w", Nonce: nonceOf("w")})
	}
}

func TestHeavyWatchIsNotStarvedByHotOrFailingKeys(t *testing.T) {
	watchedBubble(t, fsm.WatchMinIO, deleteFreely, func(t *testing.T, w *watchedStores) {
		w.awaitSync()
		w.locked(func() { w.failing[string(key(1))] = true })
		w.put(1)
		for round := range 100 {
			cold := 2 + round%40
			w.put(cold)
			for range 40 {
				w.put(0)
				after(50 * time.Millisecond)
			}
			if slices.Contains(w.differing(), cold) {
				t.Fatalf("key %d was not copied within 2s", cold)
			}
		}
		after(3 * time.Second)
		job := w.job("w")
		q, lag := job.Watch.Queue, time.Since(time.Unix(0, job.Watch.OldestChange()))
		if job.InSync() || q.Keys != 1 || q.Failing != 1 || !strings.Contains(q.Problem, "wrong checksum") || lag < 200*time.Second {
			t.Errorf("queue = %+v with lag %v, want one key that has failed from the start", q, lag)
		}
		if len(job.Watch.Batches) != 1 || len(job.ChangeRecords) > 40 {
			t.Errorf("the state has %d batches and %d segments of records, want 1 and at most 40", len(job.Watch.Batches), len(job.ChangeRecords))
		}
		w.locked(func() { clear(w.failing) })
		w.awaitSync()
	})
}

func TestWatchCountsDeletionsOverTime(t *testing.T) {
	watchedBubble(t, fsm.WatchMinIO, fsm.DeleteLimits{Apply: true, Max: 100, Percent: 10}, func(t *testing.T, w *watchedStores) {
		w.awaitSync()
		for i := range 7 {
			w.remove(i)
			after(20 * time.Second)
		}
		w.changeLeader(time.Second)
		w.put(20)
		after(10 * time.Second)
		q := w.job("w").Watch.Queue
		if got := w.differing(); !slices.Equal(got, []int{4, 5, 6}) || q.Held != 3 || !strings.Contains(q.Problem, "delete.max_share") {
			t.Errorf("keys %v differ with the queue %+v, want 4, 5 and 6 on hold", got, q)
		}
		limits := w.job("w").Limits
		limits.Delete = deleteFreely
		w.must(fsm.SetJobLimits{Job: "w", Nonce: nonceOf("w"), Spec: []byte(`{"version":1,"edited":1}`), Limits: limits})
		w.awaitSync()
	})
}

func TestDeletionsByAPassAreNoLongerHeld(t *testing.T) {
	watchedBubble(t, fsm.WatchMinIO, fsm.DeleteLimits{Apply: true, Max: 1, Percent: 100}, func(t *testing.T, w *watchedStores) {
		w.awaitSync()
		for i := range 5 {
			w.remove(i)
		}
		w.eventually("deletions are held", func() bool { return w.job("w").Watch.Queue.Held >= 4 })
		w.must(fsm.PlanPass{Job: "w", Nonce: nonceOf("w"), Pass: 1, Now: true})
		after(20 * time.Second)
		if q := w.job("w").Watch.Queue; len(w.differing()) > 0 || q.Held != 0 {
			t.Errorf("after a pass, keys %v differ with the queue %+v, want none and nothing held", w.differing(), q)
		}
	})
}

func TestHeavyWatchCollapsesAFloodIntoAPass(t *testing.T) {
	watchedBubble(t, fsm.WatchMinIO, deleteFreely, func(t *testing.T, w *watchedStores) {
		w.awaitSync()
		w.must(fsm.PauseJob{Job: "w", Nonce: nonceOf("w"), Class: fsm.OperatorClass})
		submit := func(from, n int) {
			var s follow.Submission
			for i := range n {
				s.Changes = append(s.Changes, change.Change{Key: fmt.Sprint("flood", from+i)})
			}
			if err := w.leader.SubmitChanges(t.Context(), w.job("w"), s); err != nil {
				t.Fatal(err)
			}
		}
		w.put(3)
		for i := range 2 * fsm.MaxChangeBatches {
			submit(i, 1)
			after(10 * time.Millisecond)
		}
		if watch := w.job("w").Watch; watch.Gap != nil || watch.Queue.Keys != 2*fsm.MaxChangeBatches+1 {
			t.Fatalf("after many small batches, gap = %+v and queue = %+v, want all keys queued", watch.Gap, watch.Queue)
		}
		for from := 1 << 20; w.job("w").Watch.Gap == nil; from += change.MaxBatch {
			submit(from, change.MaxBatch)
			if n := w.job("w").Watch.Queue.Keys; n > follow.MaxQueueKeys+change.MaxBatch {
				t.Fatalf("%d keys are queued", n)
			}
		}
		w.eventually("the queue is discarded", func() bool { return len(w.job("w").Watch.Batches) == 0 })
		w.must(fsm.ContinueJob{Job: "w", Nonce: nonceOf("w")})
		w.awaitSync()
		if pass := w.job("w").Pass; pass != 2 {
			t.Errorf("the job ran %d passes, want 2", pass)
		}
	})
}

func TestWebhookGetsAPassAfterALeaderChange(t *testing.T) {
	watchedBubble(t, fsm.WatchWebhook, deleteFreely, func(_ *testing.T, w *watchedStores) {
		w.awaitSync()
		w.locked(func() { w.src[string(key(5))] = -1 })
		w.changeLeader(time.Second)
		after(2 * time.Second)
		w.awaitSync()
	})
}

func TestCutoverWaitsForAStalledSubscription(t *testing.T) {
	watchedBubble(t, fsm.WatchMinIO, deleteFreely, func(t *testing.T, w *watchedStores) {
		w.awaitSync()
		w.locked(func() { w.stalled = true })
		w.put(5)
		w.step(fsm.StepStopped, false)
		after(30 * time.Second)
		if stage := w.job("w").Cutover().Stage; stage != fsm.CutoverDraining {
			t.Fatalf("the cutover is %s although the subscription hangs", stage)
		}
		w.cutStreams()
		w.locked(func() { w.stalled = false })
		w.awaitStage(fsm.CutoverReady)
		if keys := w.differing(); len(keys) > 0 {
			t.Errorf("it is safe to switch, but the keys %v differ", keys)
		}
	})
}

func TestCutoverFindsALostEvent(t *testing.T) {
	for _, c := range []struct {
		kind              string
		strict, foundLate bool
	}{{fsm.WatchMinIO, false, true}, {fsm.WatchMinIO, true, false}, {"", false, false}, {"", true, false}} {
		watchedBubble(t, c.kind, deleteFreely, func(t *testing.T, w *watchedStores) {
			after(90 * time.Second)
			if job := w.job("w"); job.InSync() != (c.kind != "") || (job.Pass == 2) != (c.kind == "") {
				t.Errorf("%+v: InSync = %v after pass %d", c, job.InSync(), job.Pass)
			}
			w.locked(func() { w.src[string(key(5))] = -1 })
			w.step(fsm.StepStopped, c.strict)
			w.awaitStage(fsm.CutoverReady)
			if missed := len(w.differing()) > 0; missed != c.foundLate {
				t.Errorf("%+v: the keys %v differ at the switch", c, w.differing())
			}
			w.step(fsm.StepSwitched, false)
			w.changeLeader(time.Second)
			w.awaitStage(fsm.CutoverDone)
			job := w.job("w")
			if job.State != fsm.Succeeded || job.Scheduled() || len(w.differing()) > 0 || (job.ProtectSince == 0) != c.strict {
				t.Errorf("%+v: the job is %s, protected since %d, and the keys %v differ", c, job.State, job.ProtectSince, w.differing())
			}
		})
	}
}

func TestWatchKeepsTheOldKeyOfAFailingRename(t *testing.T) {
	watchedBubble(t, fsm.WatchMinIO, deleteFreely, func(t *testing.T, w *watchedStores) {
		w.awaitSync()
		w.locked(func() { w.failing[string(key(2))] = true })
		w.remove(1)
		w.put(2)
		after(10 * time.Second)
		w.changeLeader(time.Second)
		after(10 * time.Second)
		if got := w.differing(); !slices.Equal(got, []int{1, 2}) {
			t.Errorf("the keys %v differ, want 1 to be kept while 2 fails", got)
		}
		w.locked(func() { clear(w.failing) })
		w.awaitSync()
	})
}
