package scheduler

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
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

func TestPollingContinuesWhileAnObjectFails(t *testing.T) {
	watchedBubble(t, "", deleteFreely, func(t *testing.T, w *watchedStores) {
		w.locked(func() { w.failing[string(key(2))] = true })
		w.put(2)
		for range 8 {
			w.put(3)
			after(fsm.DefaultWatchInterval + 10*time.Second)
			if got := w.differing(); !slices.Equal(got, []int{2}) {
				t.Fatalf("the keys %v differ after pass %d, want only the failing key 2", got, w.job("w").Pass)
			}
		}
	})
}
