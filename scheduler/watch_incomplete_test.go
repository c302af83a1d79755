package scheduler

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

// recordingBubble runs a test with a job that is in sync, and whose passes keep records.
func recordingBubble(t *testing.T, kind string, test func(*testing.T, *watchedStores)) {
	t.Helper()
	watchedBubble(t, kind, deleteFreely, func(t *testing.T, w *watchedStores) {
		w.locked(func() { w.keepsRecords = true })
		w.awaitSync()
		after(10 * time.Second)
		test(t, w)
	})
}

// runPass runs a pass that no gap has asked for, and waits until the leader has examined it.
func (w *watchedStores) runPass() {
	w.t.Helper()
	w.must(fsm.PlanPass{Job: "w", Nonce: nonceOf("w"), Pass: w.job("w").Pass, Now: true})
	after(50 * time.Second)
}

func (w *watchedStores) wantIncomplete(want bool) {
	w.t.Helper()
	if job := w.job("w"); job.Watch.Feed.Incomplete() != want || job.InSync() == want {
		w.t.Fatalf("the feed is %+v and InSync() = %t, want incomplete: %t", job.Watch.Feed, job.InSync(), want)
	}
}

func (w *watchedStores) wantEqual(when string) {
	w.t.Helper()
	if keys := w.differing(); len(keys) > 0 {
		w.t.Fatalf("%s, the keys %v differ", when, keys)
	}
}

func TestUnreportedChangeEndsTheRelianceOnEvents(t *testing.T) {
	for _, kind := range []string{fsm.WatchMinIO, fsm.WatchWebhook, fsm.WatchFiles} {
		recordingBubble(t, kind, func(t *testing.T, w *watchedStores) {
			w.putSilently(5)
			w.runPass()
			w.wantIncomplete(true)
			if detail := w.job("w").Watch.Feed.Detail; !strings.Contains(detail, string(key(5))) {
				t.Errorf("%s: the feed's detail is %q, want it to name the key", kind, detail)
			}

			w.cutStreams()
			w.changeLeader(time.Second)
			after(time.Minute)
			w.wantIncomplete(true)
			w.putSilently(6)
			after(fsm.DefaultWatchInterval + 20*time.Second)
			w.wantEqual("after a regular pass")

			pass := w.job("w").Pass
			w.eventually("another pass has ended", func() bool { return w.job("w").Pass > pass && w.job("w").Rests() })
			w.put(7)
			after(5 * time.Second)
			w.wantEqual("after an event")

			w.putSilently(8)
			w.step(fsm.StepStopped, false)
			w.awaitStage(fsm.CutoverReady)
			w.wantEqual("when it is safe to switch")
		})
	}
}

// removeForGood deletes a key with an event, and runs passes until the leader has forgotten that.
func (w *watchedStores) removeForGood(i int) {
	w.remove(i)
	w.awaitSync()
	w.runPass()
	w.runPass()
}

func TestUnreportedChangeWithoutARecentTime(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*watchedStores)
		verb   string
	}{
		"old replica": {func(w *watchedStores) {
			w.removeForGood(5)
			w.replicate(5)
		}, "copied"},
		"deletion of a copied key": {func(w *watchedStores) { w.removeSilently(5) }, "deleted"},
		"deletion of an equal key": {func(w *watchedStores) {
			w.runPass()
			w.removeSilently(5)
		}, "deleted"},
	} {
		t.Run(name, func(t *testing.T) {
			recordingBubble(t, fsm.WatchMinIO, func(t *testing.T, w *watchedStores) {
				c.change(w)
				w.runPass()
				w.wantIncomplete(true)
				want := fmt.Sprintf("%s %q", c.verb, key(5))
				if detail := w.job("w").Watch.Feed.Detail; !strings.Contains(detail, want) {
					t.Errorf("the feed's detail is %q, want it to contain %s", detail, want)
				}
				w.removeSilently(6)
				w.step(fsm.StepStopped, false)
				w.awaitStage(fsm.CutoverReady)
				w.wantEqual("when it is safe to switch")
			})
		})
	}
}

func TestExplainedCopiesKeepTheRelianceOnEvents(t *testing.T) {
	loseCopy := func(w *watchedStores) { w.locked(func() { delete(w.dst, string(key(5))) }) }
	for name, cause := range map[string]func(*watchedStores){
		"old copy deleted": loseCopy,
		"new copy deleted": func(w *watchedStores) {
			w.put(5)
			after(5 * time.Second)
			loseCopy(w)
		},
		"change from before the previous pass": func(w *watchedStores) {
			w.put(5)
			after(5 * time.Second)
			for range 3 {
				w.runPass()
			}
			loseCopy(w)
		},
		"change during the previous pass": func(w *watchedStores) {
			w.must(fsm.PlanPass{Job: "w", Nonce: nonceOf("w"), Pass: 1, Now: true})
			after(3 * time.Second)
			w.put(5)
			after(time.Minute)
			loseCopy(w)
		},
		"file from the future": func(w *watchedStores) {
			w.locked(func() { w.written[string(key(5))] = time.Now().Add(time.Hour) })
			loseCopy(w)
		},
		"object added at the destination": func(w *watchedStores) {
			w.removeForGood(5)
			w.locked(func() { w.dst[string(key(5))] = 1 })
		},
		"deleted copy restored at the destination": func(w *watchedStores) {
			w.remove(5)
			w.awaitSync()
			w.locked(func() { w.dst[string(key(5))] = 1 })
		},
		"copy of a new key deleted": func(w *watchedStores) {
			w.removeForGood(5)
			w.put(5)
			w.awaitSync()
			loseCopy(w)
		},
		"object leaves and enters a filter": func(w *watchedStores) {
			w.locked(func() { w.filtered[string(key(5))] = true })
			w.runPass()
			w.runPass()
			w.locked(func() { clear(w.filtered) })
		},
		"edit that lists more keys": func(w *watchedStores) {
			w.locked(func() { w.unlisted[string(key(5))] = true })
			loseCopy(w)
			w.runPass()
			w.locked(func() { clear(w.unlisted) })
			job := w.job("w")
			base := job.SpecHash()
			w.must(fsm.EditJob{
				Job: "w", Nonce: job.Nonce, Base: base[:], Spec: []byte(`{"version":1,"compare":"size"}`),
				Kind: fsm.TypeCopy, Limits: job.Limits, Scope: fsm.EditLive,
			})
			after(time.Minute)
		},
		"records of the previous pass lost": func(w *watchedStores) {
			lost := w.job("w").Audit
			loseCopy(w)
			w.must(fsm.PlanPass{Job: "w", Nonce: nonceOf("w"), Pass: 1, Now: true})
			w.eventually("the pass has begun", func() bool { return w.job("w").Pass == 2 })
			w.spool.mu.Lock()
			for _, segment := range lost {
				delete(w.spool.segments, [32]byte(segment.Name))
			}
			w.spool.mu.Unlock()
			after(time.Minute)
		},
		"broken stream": func(w *watchedStores) {
			w.cutStreams()
			w.putSilently(5)
			after(time.Minute)
		},
		"reported gap": func(w *watchedStores) {
			w.putSilently(5)
			w.eachStream(func(sink change.Sink) { sink.Gap("overflow") })
			after(time.Minute)
		},
		"gap during the previous pass": func(w *watchedStores) {
			w.must(fsm.PlanPass{Job: "w", Nonce: nonceOf("w"), Pass: 1, Now: true})
			w.eventually("the pass has begun", func() bool { return w.job("w").Pass == 2 })
			after(1500 * time.Millisecond)
			w.putSilently(5)
			w.eachStream(func(sink change.Sink) { sink.Gap("overflow") })
			w.eventually("the pass has ended", func() bool { return w.job("w").Rests() })
			loseCopy(w)
			after(time.Minute)
		},
		"reported to the previous leader": func(w *watchedStores) {
			w.put(5)
			after(5 * time.Second)
			w.changeLeader(time.Second)
			after(5 * time.Second)
			loseCopy(w)
		},
		"late event": func(w *watchedStores) {
			w.putSilently(5)
			w.must(fsm.PlanPass{Job: "w", Nonce: nonceOf("w"), Pass: 1, Now: true})
			w.eventually("the pass has ended", func() bool { return w.job("w").Pass == 2 && w.job("w").Rests() })
			after(2 * time.Second)
			w.eachStream(func(sink change.Sink) { _ = sink.Add(w.t.Context(), change.Change{Key: string(key(5))}) })
			after(time.Minute)
		},
	} {
		t.Run(name, func(t *testing.T) {
			recordingBubble(t, fsm.WatchMinIO, func(t *testing.T, w *watchedStores) {
				cause(w)
				w.runPass()
				w.wantIncomplete(false)
				w.wantEqual("after the pass")
				pass := w.job("w").Pass
				after(5 * time.Minute)
				if now := w.job("w").Pass; now != pass {
					t.Errorf("the job ran %d more passes, want 0", now-pass)
				}
			})
		})
	}
}

// The cutover begins before the leader has concluded that the pass has found an unreported change.
func TestCutoverWaitsForTheFindingsOfAPass(t *testing.T) {
	recordingBubble(t, fsm.WatchSQS, func(t *testing.T, w *watchedStores) {
		w.putSilently(5)
		w.runPass()
		w.wantIncomplete(false) // A queue may take minutes.
		w.step(fsm.StepStopped, false)
		w.awaitStage(fsm.CutoverReady)
		if job := w.job("w"); job.Started < job.Cutover().Stopped {
			t.Errorf("it is safe to switch after pass %d, want another pass after writes have stopped", job.Pass)
		}
	})
}

func TestGateWaitsForTheFindingsOfAPass(t *testing.T) {
	for _, silent := range []bool{false, true} {
		recordingBubble(t, fsm.WatchMinIO, func(t *testing.T, w *watchedStores) {
			step := func(step fsm.GateStep) {
				w.must(fsm.StepGate{Job: "w", Nonce: nonceOf("w"), Step: step, Gate: fsm.Gate{Attempt: "1"}})
			}
			if silent {
				w.putSilently(5)
			}
			step(fsm.GateCompare)
			w.eventually("the comparison has ended", func() bool { return w.job("w").Watch.Gap == nil })
			step(fsm.GatePrepare)
			w.eventually("the switch is prepared", func() bool { return w.job("w").Prepared() })
			step(fsm.GateHeld)
			after(8 * time.Second)
			if job := w.job("w"); (job.Cutover().Drained == 0) != silent || job.Watch.Feed.Incomplete() != silent {
				t.Errorf("unreported change: %t: the cutover is %+v with the feed %+v", silent, job.Cutover(), job.Watch.Feed)
			}
		})
	}
}

func TestCutoverAsksTheFeedToCheckItsSource(t *testing.T) {
	for _, incomplete := range []bool{false, true} {
		watchedBubble(t, fsm.WatchMinIO, deleteFreely, func(t *testing.T, w *watchedStores) {
			w.awaitSync()
			checks := 0
			w.eachStream(func(sink change.Sink) {
				go func(checker change.Checker) {
					for done := checker.AwaitCheck(t.Context(), time.Minute); done != nil; done = checker.AwaitCheck(t.Context(), time.Minute) {
						tick.Sleep(t.Context(), 20*time.Second)
						w.locked(func() { checks++ })
						if incomplete {
							checker.Incomplete(fsm.WatchMinIO, "replicas")
						}
						done("")
					}
				}(sink.(change.Checker))
			})
			after(5 * time.Second)
			w.step(fsm.StepStopped, false)
			w.awaitStage(fsm.CutoverReady)
			job := w.job("w")
			w.locked(func() {
				if checks != 1 || (job.Pass > 1) != incomplete {
					t.Errorf("incomplete: %t: it is safe to switch after %d checks and pass %d", incomplete, checks, job.Pass)
				}
			})
		})
	}
}

func TestCutoverComparesIfTheFeedHasADoubt(t *testing.T) {
	doubt := func(t *testing.T, checker change.Checker) {
		for t.Context().Err() == nil {
			if done := checker.AwaitCheck(t.Context(), time.Minute); done != nil {
				done("replicas are possible")
			}
		}
	}
	watchedBubble(t, fsm.WatchMinIO, deleteFreely, func(t *testing.T, w *watchedStores) {
		for i := range 2 { // An aborted cutover proves nothing about the next.
			w.awaitSync()
			w.eachStream(func(sink change.Sink) { go doubt(t, sink.(change.Checker)) })
			after(time.Minute)
			w.wantIncomplete(false)
			w.removeSilently(5 + i)
			before := w.job("w").Pass
			w.step(fsm.StepStopped, false)
			w.awaitStage(fsm.CutoverReady)
			w.wantEqual("when it is safe to switch")
			if got := w.job("w").Pass - before; got != 1 {
				t.Errorf("the cutover ran %d passes, want 1", got)
			}
			w.step(fsm.StepAbort, false)
		}
	})
}
