package fsm

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

// urlPass runs a pass of a URL list that ends with the given advance.
func urlPass(t *testing.T, limits JobLimits, end AdvanceTask, retryAt int64) *bench {
	b := newBench(t)
	b.must(RaiseLevel{Level: 7})
	job := submit("j")
	job.Spec, job.Limits = json.RawMessage(`{"source":{"url":"urllist:/l"}}`), limits
	b.must(job, StartPass{Job: "j", Nonce: testNonce, Pass: 1, At: 200})
	end.Task, end.Epoch, end.Done, end.Audit = 1, b.lease(1), true, segment('a', 1)
	b.must(end)
	if b.job("j").State == Running {
		b.must(FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 300, RetryAt: retryAt})
	}
	return b
}

func TestRetryRequestsOnlyTheDeadLinks(t *testing.T) {
	for name, c := range map[string]struct {
		required bool
		copied   int64
		state    JobState
		reason   string
	}{
		"required":     {true, 1, Failed, "set filter.keys_required=false"},
		"accepted":     {false, 1, Succeeded, ""},
		"nothing else": {false, 0, Failed, "none of the 5"},
	} {
		t.Run(name, func(t *testing.T) {
			counts := Counts{Listed: 5 + c.copied, Copied: c.copied, Vanished: 5, DeadLinks: 5}
			limits := JobLimits{KeysRequired: c.required, MaxFailures: 1}
			b := urlPass(t, limits, AdvanceTask{Counts: counts, DeadLinks: segment('d', 5)}, 0)
			if j := b.job("j"); j.State != c.state || !strings.Contains(j.Reason, c.reason) {
				t.Fatalf("the job is %s (%s), want %s (%s)", j.State, j.Reason, c.state, c.reason)
			}
			b.must(RetryJob{Job: "j", Nonce: testNonce, At: 400})
			if task := b.task(2); task.Kind != ListTask || task.EndLine != 5 || b.job("j").Unfinished != 1 {
				t.Fatalf("the retry has the task %+v, want only one for the 5 dead links", task)
			}
			b.endTask(2, Counts{Copied: 5, Vanished: -5, DeadLinks: -5})
			b.must(FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 500})
			if j := b.job("j"); !j.Verdict().Proven() || j.CanRetry() {
				t.Errorf("after all links came back, the job is %+v, want it proven with nothing to retry", j)
			}
		})
	}
}

func TestAutomaticRetryLeavesDeadLinks(t *testing.T) {
	b := urlPass(t, JobLimits{KeysRequired: true}, AdvanceTask{
		Counts: Counts{Listed: 6, Failed: 1, Vanished: 5, DeadLinks: 5}, Classes: map[string]int64{"transient": 1},
		Failed: segment('f', 1), DeadLinks: segment('d', 5),
	}, 350)
	b.must(RetryJob{Job: "j", Nonce: testNonce, At: 400, Auto: true})
	if j := b.job("j"); j.Unfinished != 1 || b.task(2).EndLine != 1 || len(j.DeadLinks) != 1 {
		t.Errorf("the job is %+v, want one task for the failed key, and the dead links kept", j)
	}
}

// A pass that began below level 7 has dead links that no segment lists.
func TestRetryScansForUnlistedDeadLinks(t *testing.T) {
	counts := Counts{Listed: 4, Copied: 1, Vanished: 3, DeadLinks: 2}
	b := urlPass(t, JobLimits{KeysRequired: true}, AdvanceTask{Counts: counts, DeadLinks: segment('d', 2)}, 0)
	b.must(RetryJob{Job: "j", Nonce: testNonce, At: 400})
	if j := b.job("j"); j.Unfinished != 1 || b.task(2).Kind != ScanTask || j.DeadLinks != nil {
		t.Errorf("the job is %+v, want only a new scan", j)
	}
}

func TestInvalidLinesDoNotPauseAJob(t *testing.T) {
	for class, want := range map[string]JobState{InvalidLineClass: Failed, "permanent": Paused} {
		b := urlPass(t, JobLimits{MaxFailures: 1}, AdvanceTask{
			Counts: Counts{Listed: 5, Failed: 5}, Classes: map[string]int64{class: 5}, Failed: segment('f', 5),
		}, 0)
		if got := b.job("j").State; got != want {
			t.Errorf("after 5 failures of the class %s, the job is %s, want %s", class, got, want)
		}
	}
}

func TestRequiredKeysSelectNothing(t *testing.T) {
	if spec := (Spec{Filter: FilterSpec{KeysRequired: true}}); spec.SelectsPart() {
		t.Error("SelectsPart() = true for a job with only filter.keys_required, want false")
	}
}

func TestDeadLinksKeepTheirSegments(t *testing.T) {
	dead := segment('d', 5)
	b := urlPass(t, JobLimits{}, AdvanceTask{Counts: Counts{Listed: 5, Vanished: 5, DeadLinks: 5}, DeadLinks: dead}, 0)
	for seg := range b.m.state.Segments() {
		if bytes.Equal(seg.Name, dead.Name) {
			return
		}
	}
	t.Error("Segments() lacks the list of dead links, so the spool would discard it")
}
