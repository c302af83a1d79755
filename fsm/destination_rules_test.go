package fsm

import (
	"slices"
	"strings"
	"testing"
)

func TestOverlapsAndSameStorage(t *testing.T) {
	var a, b Location
	given := func(s *scene) {
		a = Location{Server: "file", Path: []byte("/a/"), Machine: "m"}
		b = a
	}
	call := func(s *scene) [2]bool { return [2]bool{a.Overlaps(&b), a.sameStorage(&b)} }
	checkRule(t, given, call, []ruleCase[[2]bool]{
		{"equal", nil, [2]bool{true, true}},
		{"below", func(s *scene) { b.Path = []byte("/a/b/") }, [2]bool{true, true}},
		{"above", func(s *scene) { b.Path = []byte("/") }, [2]bool{true, true}},
		{"beside", func(s *scene) { b.Path = []byte("/ab/") }, [2]bool{false, true}},
		{"another server", func(s *scene) { b.Server = "s3" }, [2]bool{}},
		{"another machine", func(s *scene) { b.Machine = "n" }, [2]bool{}},
		{"the first is on a network", func(s *scene) { a.Machine = "" }, [2]bool{true, false}},
		{"the second is on a network", func(s *scene) { b.Machine = "" }, [2]bool{true, false}},
		{"another mount", func(s *scene) { b.View = "v" }, [2]bool{true, false}},
		{"another node", func(s *scene) { b.Node = "n" }, [2]bool{true, true}},
		{"another volume", func(s *scene) { b.Volume = "v" }, [2]bool{true, true}},
		{"a cloned machine", func(s *scene) { b.Node, b.Volume = "n", "v" }, [2]bool{true, false}},
	})
}

func TestCheckEnds(t *testing.T) {
	long := strings.Repeat("x", 2*maxKey+1)
	call := func(s *scene) error { return sentinel(s.job.Ends.At(s.level).check()) }
	checkRule(t, nil, call, []ruleCase[error]{
		{"valid", func(s *scene) { s.job.Ends.Moved = []Move{{}} }, nil},
		{"none", func(s *scene) { s.job.Ends, s.level = nil, 4 }, nil},
		{"many moves", func(s *scene) { s.job.Ends.Moved = make([]Move, MaxMoves+1) }, ErrInvalid},
		{"a long move", func(s *scene) { s.job.Ends.Moved = []Move{{To: []byte(long)}} }, ErrInvalid},
		{"a long inode", func(s *scene) { s.job.Ends.Inode = long }, ErrInvalid},
		{"a long source inode", func(s *scene) { s.job.Ends.SourceInode = long }, ErrInvalid},
		{"level 4 has no source inode", func(s *scene) { s.job.Ends.SourceInode, s.level = long, 4 }, nil},
		{"a long path", func(s *scene) { s.job.Ends.Source = onS3(long) }, ErrInvalid},
		{"a long server", func(s *scene) { s.job.Ends.Destination.Server = long }, ErrInvalid},
	})
}

func TestRestrictsAndMatters(t *testing.T) {
	restricts, informs, neither := [2]bool{true, true}, [2]bool{false, true}, [2]bool{}
	given := func(s *scene) { s.entry.Disowned = true }
	call := func(s *scene) [2]bool { return [2]bool{s.entry.Restricts(), s.entry.Matters()} }
	checkRule(t, given, call, []ruleCase[[2]bool]{
		{"disowned", nil, neither},
		{"owned", func(s *scene) { s.entry.Disowned = false }, restricts},
		{"a cutover", func(s *scene) { s.entry.Protected = 1 }, restricts},
		{"an attempt", func(s *scene) { s.entry.Attempted = 1 }, restricts},
		{"pending deletions", func(s *scene) { s.entry.Brought = 1 }, restricts},
		{"a finding", func(s *scene) { s.entry.Found = &Finding{} }, restricts},
		{"nothing moved", func(s *scene) { s.entry.Moves = true }, neither},
		{"moving", func(s *scene) { s.entry.Moves, s.entry.Moving = true, true }, restricts},
		{"moved", func(s *scene) { s.entry.Moves, s.entry.Moved = true, segmentsNamed("m") }, restricts},
		{"perhaps moved", func(s *scene) { s.entry.Moves, s.entry.Unsettled = true, segmentsNamed("m") }, restricts},
		{"a released move", func(s *scene) { s.entry.Moving, s.entry.Moved = true, segmentsNamed("m") }, neither},
		{"a bucket", func(s *scene) { s.entry.Bucket = &Bucket{} }, informs},
		{"a migration's last write", func(s *scene) { s.entry.Wrote = 1 }, informs},
		{"sightings", func(s *scene) { s.entry.Sightings = segmentsNamed("s") }, informs},
	})
}

func TestUpdateWriterRenewsGuards(t *testing.T) {
	var now Writer
	given := func(s *scene) { now = *s.entry }
	call := func(s *scene) bool {
		s.updateWriter(s.other, func(w *Writer) { *w = now })
		return s.stored().Guard != nil
	}
	checkRule(t, given, call, []ruleCase[bool]{
		{"the baseline", func(s *scene) { now.Brought = 1 }, false},
		{"the source", func(s *scene) { now.Source = onS3("x/") }, true},
		{"the mount", func(s *scene) { now.Source.View = "v" }, true},
		{"removal", func(s *scene) { now.Left = 1 }, true},
		{"a cutover", func(s *scene) { now.Protected = 300 }, true},
		{"an attempt", func(s *scene) { now.Attempted = 1 }, true},
		{"a release", func(s *scene) { now.Released = pathsOf("a") }, true},
		{"a wave", func(s *scene) { now.Only = pathsOf("a/") }, true},
		{"a move", func(s *scene) { now.Moves = true }, true},
		{"a released move", func(s *scene) { now.ReleasedMoves = pathsOf("a") }, true},
		{"the end of an activity", func(s *scene) { s.entry.Activity = MoveBusy }, true},
		{"a verify job has no entry", func(s *scene) { now.Moves, s.other.Type = true, TypeVerify }, false},
		{"a follower has no entry", func(s *scene) { now.Moves, s.other.Owner = true, "x" }, false},
	})
}

func TestCompleteFilled(t *testing.T) {
	given := func(s *scene) { s.own.Protected, s.job.Counts.Copied, s.job.Audit = 50, 1, segmentsNamed("a") }
	call := func(s *scene) string { return namesOf(s.Complete(*s.own).Filled) }
	checkRule(t, given, call, []ruleCase[string]{
		{"copied after the switch", nil, "a"},
		{"no switch", func(s *scene) { s.own.Protected = 0 }, ""},
		{"before the switch", func(s *scene) { s.own.Protected = 300 }, ""},
		{"nothing copied", func(s *scene) { s.job.Counts.Copied = 0 }, ""},
		{"level 3", func(s *scene) { s.level = 3 }, ""},
		{"a former job with the same ID", func(s *scene) { s.own.Left = 1 }, ""},
		{"an unknown job", func(s *scene) { s.own.Job = "x" }, ""},
	})
}

func TestCompleteHoldsMoved(t *testing.T) {
	given := func(s *scene) { s.own.Moves, s.job.Limits.Move, s.job.State = true, true, Running }
	call := func(s *scene) bool {
		w := s.Complete(*s.own)
		return w.HoldsMoved()
	}
	checkRule(t, given, call, []ruleCase[bool]{
		{"in a pass", nil, true},
		{"now a copy", func(s *scene) { s.job.Limits.Move = false }, false},
		{"before the first pass", func(s *scene) { s.job.Pass = 0 }, false},
		{"ended with nothing moved", func(s *scene) { s.job.State = Succeeded }, false},
		{"ended with a moved object", func(s *scene) {
			s.moved()
			s.job.State, s.job.Moved = Succeeded, segmentsNamed("m")
		}, true},
		{"paused between passes", func(s *scene) { s.job.State, s.job.Held = Paused, &Held{} }, false},
		{"watching", func(s *scene) { s.watch() }, true},
	})
}

func TestEntryOutlivesItsJob(t *testing.T) {
	given := func(s *scene) { s.own.Moves, s.own.Activity, s.job.Limits.Move = true, MoveBusy, true }
	call := func(s *scene) bool {
		s.leave(s.job, true)
		return s.entryOf("j", "to/").Activity == MoveStopped
	}
	checkRule(t, given, call, []ruleCase[bool]{
		{"nothing moved", nil, false},
		{"removed during a pass", func(s *scene) { s.job.State = Running }, true},
		{"the same at level 3", func(s *scene) { s.job.State, s.level = Running, 3 }, false},
		{"removed while it waits for events", func(s *scene) { s.watch() }, false},
		{"pending deletions", func(s *scene) { s.job.Limits.Delete.Brought = 1 }, true},
		{"sightings", func(s *scene) { s.job.Sightings = segmentsNamed("s") }, true},
	})
}

func TestUnlocated(t *testing.T) {
	given := func(s *scene) { s.job.Ends = nil }
	call := func(s *scene) int { return len(s.Unlocated()) }
	checkRule(t, given, call, []ruleCase[int]{
		{"has run", nil, 1},
		{"has not run", func(s *scene) { s.job.Pass = 0 }, 0},
		{"restarted", func(s *scene) { s.job.Pass, s.job.Incarnation = 0, 1 }, 1},
		{"a verify job", func(s *scene) { s.job.Type = TypeVerify }, 0},
		{"a parent", func(s *scene) { s.job.Buckets = &Buckets{} }, 0},
	})
}

func TestInheritedAndRemainingBaseline(t *testing.T) {
	given := func(s *scene) { s.job.Ends, s.entry.Source, s.entry.Brought = nil, s.own.Source, 7 }
	call := func(s *scene) [2]int64 {
		s.locate(s.job, endsAt("from/", "to/"))
		return [2]int64{s.stored().Limits.Delete.Brought, s.entryOf("o", "to/").Brought}
	}
	checkRule(t, given, call, []ruleCase[[2]int64]{
		{"a current job", nil, [2]int64{7, 7}},
		{"a removed job", func(s *scene) { s.entry.Left = 1 }, [2]int64{7, 0}},
		{"another source", func(s *scene) { s.entry.Source = onS3("x/") }, [2]int64{0, 7}},
		{"a larger value of its own", func(s *scene) { s.job.Limits.Delete.Brought = 9 }, [2]int64{9, 7}},
		{"a verify job", func(s *scene) { s.job.Type = TypeVerify }, [2]int64{0, 7}},
		{"a later pass", func(s *scene) { s.job.Ends = endsAt("from/", "to/") }, [2]int64{0, 7}},
		{"an edited destination", func(s *scene) { s.job.Ends = endsAt("from/", "x/") }, [2]int64{7, 7}},
	})
}

func TestLocateFollowsAMovedDirectory(t *testing.T) {
	var ends Ends
	given := func(s *scene) {
		s.record.At, s.entry.Protected = onServer("file", "/old/"), 300
		s.job.Ends, ends = nil, Ends{Source: s.own.Source, Destination: onServer("file", "/new/")}
	}
	call := func(s *scene) bool {
		s.locate(s.job, &ends)
		return s.stored().Guard.ProtectedSince() != 0
	}
	checkRule(t, given, call, []ruleCase[bool]{
		{"an unrelated directory", nil, false},
		{"found by its inode", func(s *scene) {
			ends.Moved = []Move{{From: []byte("/old/"), To: []byte("/new/")}}
		}, true},
		{"the job's path leads there now", func(s *scene) { s.job.Ends = &Ends{Destination: s.record.At} }, true},
	})
}

func TestGuardAgainstAFormerJobWithTheSameID(t *testing.T) {
	given := func(s *scene) { s.entry.Job, s.entry.Left = "j", 1 }
	call := func(s *scene) string { return s.restrictions() }
	checkRule(t, given, call, []ruleCase[string]{
		{"expired", nil, "shared"},
		{"removed", func(s *scene) { s.entry.Disowned = true }, ""},
	})
}

func TestRoomToLeave(t *testing.T) {
	given := func(s *scene) {
		s.record.Writers = append(slices.Repeat([]Writer{{Left: 1}}, MaxFormerWriters), *s.own)
		s.own = &s.record.Writers[MaxFormerWriters]
	}
	call := func(s *scene) bool { return s.roomToLeave(s.job, true) }
	checkRule(t, given, call, []ruleCase[bool]{
		{"nothing to keep", nil, true},
		{"a cutover", func(s *scene) { s.own.Protected = 1 }, false},
		{"another job's cutover", func(s *scene) { s.own.Protected, s.own.Job = 1, "o" }, true},
		{"an interrupted move", func(s *scene) {
			s.own.Moves, s.job.Limits.Move, s.job.State = true, true, Running
		}, false},
		{"one place is free", func(s *scene) { s.own.Protected, s.record.Writers[0].Left = 1, 0 }, true},
	})
}
