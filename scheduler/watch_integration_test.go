//go:build integration

package scheduler

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/scheduler/follow"
)

func TestHeavyWatchSurvivesFaults(t *testing.T) {
	for seed := range uint64(12) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			watchedBubble(t, fsm.WatchMinIO, deleteFreely, func(t *testing.T, w *watchedStores) {
				rnd := rand.New(rand.NewPCG(seed, 1))
				w.locked(func() { w.keepsRecords = seed%2 == 1 })
				for range 600 {
					after(time.Duration(rnd.IntN(300)) * time.Millisecond)
					w.put(rnd.IntN(watchedKeys))
					w.remove(rnd.IntN(watchedKeys))
					w.injectFault(rnd)
					if feed := w.job("w").Watch.Feed; feed.Incomplete() {
						t.Fatalf("the feed is %+v, although every lost event has opened a gap", feed)
					}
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
