package fsm

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestDeferredKeysGetANewTask(t *testing.T) {
	b := listed(t)
	b.must(RaiseLevel{Level: 7})
	b.must(AdvanceTask{Task: 2, Epoch: b.lease(2), ToLine: 10, Done: true, Counts: Counts{Failed: 10}, Failed: segment('f', 10)},
		FinishPass{Job: "j", Nonce: testNonce, Pass: 1}, RetryJob{Job: "j", Nonce: testNonce, At: 1})
	b.must(ReleaseTasks{Tasks: []TaskEpoch{{3, b.lease(3)}}})
	advance := AdvanceTask{Task: 3, Epoch: b.lease(3), ToLine: 10, Done: true, Deferred: segment('d', 11), At: 77}
	b.refuses(advance, ErrInvalid)
	advance.Deferred, advance.Counts = segment('d', 4), Counts{Copied: 6, Failed: -6}
	b.must(advance)
	want := &Task{ID: 4, Job: "j", Kind: ListTask, Segment: segment('d', 4), EndLine: 4, Retry: true, Grants: 1, NotBefore: 77}
	if d := cmp.Diff(want, b.soleTask(ListTask)); d != "" {
		t.Errorf("the new task mismatch (-want +got):\n%s", d)
	}
}

func TestOnlyListTasksDefer(t *testing.T) {
	b := running(t)
	b.must(RaiseLevel{Level: 7})
	b.refuses(AdvanceTask{Task: 1, Epoch: b.lease(1), Done: true, Deferred: segment('d', 1)}, ErrInvalid)
}
