package fsm

import (
	"errors"
	"strings"
	"testing"
)

func TestMayAssign(t *testing.T) {
	var node string
	given := func(s *scene) {
		s.job.State, node = Running, "n"
		s.task(s.job, Task{Kind: RangeTask})
	}
	call := func(s *scene) bool { return s.mayAssign(s.tasks[1], node) }
	checkRule(t, given, call, []ruleCase[bool]{
		{"pending", nil, true},
		{"gone", func(s *scene) { delete(s.tasks, 1) }, false},
		{"leased", func(s *scene) { s.tasks[1].Node, s.tasks[1].Epoch = "m", 7 }, false},
		{"no node", func(s *scene) { node = "" }, false},
		{"a long name", func(s *scene) { node = strings.Repeat("n", maxName+1) }, false},
		{"paused", func(s *scene) { s.job.State = Paused }, false},
		{"a change has the key", func(s *scene) {
			s.watch()
			s.job.State = Running
			s.task(s.follower(), Task{Changes: &Changes{}})
		}, false},
	})
}

func TestLeasedTask(t *testing.T) {
	var epoch uint64
	given := func(s *scene) { epoch = s.task(s.job, Task{Node: "n", Epoch: 7}).Epoch }
	call := func(s *scene) error {
		_, err := s.leasedTask(1, epoch)
		return err
	}
	checkRule(t, given, call, []ruleCase[error]{
		{"the holder", nil, nil},
		{"an earlier holder", func(s *scene) { epoch = 6 }, ErrStaleEpoch},
		{"a later epoch", func(s *scene) { epoch = 8 }, ErrStaleEpoch},
		{"no lease", func(s *scene) { s.release(s.tasks[1]); epoch = 0 }, ErrStaleEpoch},
		{"gone", func(s *scene) { delete(s.tasks, 1) }, ErrNoTask},
	})
}

func TestWaitsForChanges(t *testing.T) {
	var task, change *Task
	given := func(s *scene) {
		s.watch()
		task = s.task(s.job, Task{Kind: RangeTask, From: []byte("c"), To: []byte("f")})
		change = s.task(s.follower(), Task{Changes: &Changes{}})
	}
	call := func(s *scene) bool { return s.WaitsForChanges(task) }
	checkRule(t, given, call, []ruleCase[bool]{
		{"a range", nil, true},
		{"a list", func(s *scene) { task.Kind, task.Segment = ListTask, &Segment{} }, true},
		{"finishing", func(s *scene) { task.Kind = FinishTask }, true},
		{"a scan", func(s *scene) { task.Kind = ScanTask }, false},
		{"a move", func(s *scene) { task.Kind, task.Segment, task.Move = ListTask, &Segment{}, true }, false},
		{"the change has avoided the task's keys", func(s *scene) { change.Changes.After = 1 }, false},
		{"lower keys", func(s *scene) { change.Changes.Keys.To = []byte("c") }, false},
		{"higher keys", func(s *scene) { change.Changes.Keys.From = []byte("f") }, false},
		{"the follower only moves", func(s *scene) { change.Changes = nil }, false},
	})
}

func TestCheckBounds(t *testing.T) {
	for _, c := range []struct {
		name         string
		from, to     byte // the task has the keys, or the lines, from 3 to 6
		done, repeat bool
		err          error
	}{
		{name: "a part", from: 3, to: 4},
		{name: "up to the end", from: 3, to: 6},
		{name: "done", from: 3, to: 6, done: true},
		{name: "done too early", from: 3, to: 5, done: true, err: ErrBadRange},
		{name: "no progress", from: 3, to: 3, err: ErrBadRange},
		{name: "beyond the end", from: 3, to: 7, err: ErrBadRange},
		{name: "resent", from: 2, to: 3, repeat: true},
		{name: "resent as done", from: 2, to: 3, done: true, err: ErrStaleFrom},
		{name: "overlaps counted keys", from: 2, to: 4, err: ErrStaleFrom},
		{name: "backward", from: 4, to: 3, err: ErrStaleFrom},
	} {
		byKey := &Task{Kind: RangeTask, From: []byte{3}, To: []byte{6}}
		byLine := &Task{Kind: ListTask, Line: 3, EndLine: 6}
		for task, advance := range map[*Task]*AdvanceTask{
			byKey:  {From: []byte{c.from}, To: []byte{c.to}, Done: c.done},
			byLine: {FromLine: int64(c.from), ToLine: int64(c.to), Done: c.done},
		} {
			if repeat, err := checkBounds(task, advance); repeat != c.repeat || !errors.Is(err, c.err) {
				t.Errorf("%s: checkBounds(%s) = %t, %v; want %t, %v", c.name, task.Kind, repeat, err, c.repeat, c.err)
			}
		}
	}
	for length, want := range map[int]error{maxKey: nil, maxKey + 1: ErrBadRange} {
		if _, err := checkBounds(&Task{Kind: ScanTask}, &AdvanceTask{To: make([]byte, length)}); !errors.Is(err, want) {
			t.Errorf("checkBounds(a key of %d bytes) = %v, want %v", length, err, want)
		}
	}
}
