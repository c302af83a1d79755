package fsm

import (
	"reflect"
	"slices"
	"testing"
)

// preserving returns a bench whose job preserves hard links, deletes, and has just started its scan.
func preserving(t *testing.T) *bench {
	t.Helper()
	b := newBench(t)
	c := submit("j")
	c.Spec, c.Limits.Delete = []byte(`{"preserve":{"hard_links":true}}`), DeleteLimits{Apply: true, Max: 10, Percent: 10}
	b.must(RaiseLevel{Level: 1}, RaiseLevel{Level: 2}, c, StartPass{Job: "j", Nonce: testNonce, Pass: 1, At: 200, Clock: 200})
	return b
}

// soleTask returns the job's one task, which must be of the given kind.
func (b *bench) soleTask(kind TaskKind) *Task {
	b.tb.Helper()
	tasks := slices.Collect(b.m.state.TasksOf("j"))
	if len(tasks) != 1 || tasks[0].Kind != kind {
		b.tb.Fatalf("tasks = %+v, want one %s task", tasks, kind)
	}
	return tasks[0]
}

// completeSoleTask ends the job's one task, and asks for the end of the pass.
func (b *bench) completeSoleTask(kind TaskKind, end AdvanceTask, retryAt int64) {
	b.tb.Helper()
	task := b.soleTask(kind)
	end.Task, end.Epoch, end.ToLine, end.Done = task.ID, b.lease(task.ID), task.EndLine, true
	b.must(end, FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 300, RetryAt: retryAt})
}

func (b *bench) wantEnd(want JobState) {
	b.tb.Helper()
	if j := b.job("j"); j.State != want {
		b.tb.Fatalf("the job is %s (%s), want %s", j.State, j.Reason, want)
	}
}

func TestFinishTaskFollowsTheDeletions(t *testing.T) {
	b := preserving(t)
	b.completeSoleTask(ScanTask, AdvanceTask{Counts: Counts{Listed: 90, Skipped: 90, Held: 90, Extra: 2, ToDelete: 2}, ToDelete: segment('d', 2)}, 0)
	b.completeSoleTask(ListTask, AdvanceTask{Counts: Counts{Deleted: 2}}, 0)
	if b.job("j").MayStillDelete() {
		t.Error("MayStillDelete() = true after the deletions, want false")
	}
	b.completeSoleTask(FinishTask, AdvanceTask{}, 0)
	b.wantEnd(Succeeded)
}

func TestFinishTaskFollowsEveryRetry(t *testing.T) {
	b := preserving(t)
	counts := Counts{Listed: 91, Skipped: 90, Held: 90, Failed: 1, Extra: 2, ToDelete: 2}
	b.completeSoleTask(ScanTask, AdvanceTask{Counts: counts, Failed: segment('f', 1), ToDelete: segment('d', 2)}, 400)
	b.wantEnd(Failed) // The automatic retry comes first.

	b.must(RetryJob{Job: "j", Nonce: testNonce, At: 400, Auto: true})
	b.completeSoleTask(ListTask, AdvanceTask{Failed: segment('g', 1)}, 0)
	if !b.job("j").MayStillDelete() {
		t.Error("MayStillDelete() = false while a failure holds back the deletions, want true")
	}
	b.completeSoleTask(FinishTask, AdvanceTask{}, 0)
	b.wantEnd(Failed)

	b.must(RetryJob{Job: "j", Nonce: testNonce, At: 500})
	b.completeSoleTask(ListTask, AdvanceTask{Counts: Counts{Failed: -1, Copied: 1}}, 0)
	b.completeSoleTask(ListTask, AdvanceTask{Counts: Counts{Deleted: 2}}, 0)
	b.completeSoleTask(FinishTask, AdvanceTask{}, 0)
	b.wantEnd(Succeeded)
}

func TestAbandonedFinishTaskFailsThePassUntilItIsRetried(t *testing.T) {
	b := preserving(t)
	b.completeSoleTask(ScanTask, AdvanceTask{Counts: Counts{Listed: 1, Skipped: 1}}, 0)
	id, finish := b.soleTask(FinishTask).ID, FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 300}
	b.must(FailTask{Task: id, Epoch: b.lease(id), GiveUp: true, Class: "transient", Reason: "I/O error"}, finish)
	b.wantEnd(Failed)
	if backlog := b.m.state.backlog(b.job("j"), true); len(backlog) != 0 {
		t.Errorf("backlog = %+v, want none, because every key is settled", backlog)
	}
	b.must(RetryJob{Job: "j", Nonce: testNonce, At: 400}, finish)
	b.completeSoleTask(FinishTask, AdvanceTask{}, 0)
	b.wantEnd(Succeeded)
}

func TestFinishTaskKeepsItsLatestNotes(t *testing.T) {
	b := preserving(t)
	for level := 3; level <= 6; level++ {
		b.must(RaiseLevel{Level: level})
	}
	b.completeSoleTask(ScanTask, AdvanceTask{Counts: Counts{Listed: 1, Skipped: 1}}, 0)
	id := b.soleTask(FinishTask).ID
	epoch, notes := b.lease(id), segment('n', 2)
	b.must(
		AdvanceTask{Task: id, Epoch: epoch, To: []byte("a"), Notes: segment('m', 1)},
		AdvanceTask{Task: id, Epoch: epoch, From: []byte("a"), To: []byte("b"), Notes: notes},
	)
	task, kept := b.soleTask(FinishTask), slices.Collect(b.m.state.Segments())
	if string(task.From) != "b" || !reflect.DeepEqual(b.job("j").FinishNotes, notes) || !reflect.DeepEqual(kept, []Segment{*notes}) {
		t.Errorf("the task is %+v, and the state refers to %+v; want the second bound, and only its notes", task, kept)
	}
	b.must(
		AdvanceTask{Task: id, Epoch: epoch, From: []byte("b"), Done: true},
		FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 300},
	)
	b.wantEnd(Succeeded)
}

func TestRecordsToFinish(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Job)
		want   bool
	}{
		"migration":                {func(*Job) {}, true},
		"no check":                 {func(j *Job) { j.Spec = []byte(`{}`) }, false},
		"lost task":                {func(j *Job) { j.TasksLost = 1 }, false},
		"omitted directory":        {func(j *Job) { j.Counts.EmptyDirs = 1 }, false},
		"beside a follower":        {func(j *Job) { j.Watch = &Watch{} }, false},
		"the last pass of a watch": {func(j *Job) { j.Watch, j.InAttempt = &Watch{}, true }, true},
	} {
		j := &Job{Spec: []byte(`{"migration":{"check":true}}`), Audit: []Segment{*segment('a', 1)}}
		c.change(j)
		if got := j.RecordsToFinish(); (got != nil) != c.want {
			t.Errorf("%s: RecordsToFinish() = %v, want the records: %t", name, got, c.want)
		}
	}
}
