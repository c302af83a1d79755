package render

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
)

func TestTerminalResultBeginsWithWhatHappened(t *testing.T) {
	type counts = fsm.Counts
	const copying, checking = fsm.TypeCopy, fsm.TypeVerify
	for _, c := range []struct {
		kind   string
		state  fsm.JobState
		counts counts
		lost   int64
		want   string
	}{
		{copying, fsm.Succeeded, counts{Copied: 5}, 0, "5 copied (0 B) in 0s\n"},
		{copying, fsm.Succeeded, counts{Skipped: 5, Deleted: 1}, 0, "5 skipped (already there), 1 deleted in 0s\n"},
		{copying, fsm.Succeeded, counts{Copied: 4, Vanished: 1}, 0, "4 copied (0 B), 1 vanished in 0s, but 1 of 5 objects was not found"},
		{copying, fsm.Succeeded, counts{Filtered: 1, Kept: 1}, 0, "1 filtered in 0s, but 1 object differs"},
		{copying, fsm.Succeeded, counts{}, 0, "nothing matched: the source has no objects\n"},
		{copying, fsm.Succeeded, counts{Filtered: 2}, 0, "nothing matched: all 2 objects were filtered\n2 filtered"},
		{copying, fsm.Failed, counts{Copied: 4, Failed: 1}, 0, "4 copied (0 B), 1 failed in 0s\n"},
		{copying, fsm.Failed, counts{Copied: 4}, 0, "4 copied (0 B) in 0s, but the reason\n"},
		{copying, fsm.Failed, counts{Copied: 4}, 1, "0 objects failed and 1 key range was abandoned\n4 copied"},
		{copying, fsm.Paused, counts{Copied: 4}, 0, "4 copied (0 B) in 0s, but the job is paused: the reason\n"},
		{checking, fsm.Succeeded, counts{Skipped: 5}, 0, "no differences: 5 objects match"},
		{checking, fsm.Succeeded, counts{Skipped: 5, Extra: 1}, 0, "5 matching, 1 only at the destination in 0s\n"},
		{checking, fsm.Failed, counts{Skipped: 5, Failed: 1}, 1, "1 not verified because of errors, 1 key range abandoned\n"},
	} {
		r := NewReport(&fsm.Job{ID: "j", Pass: 1, Type: c.kind, State: c.state, Counts: c.counts, TasksLost: c.lost, Reason: "the reason"})
		r.Summary = &audit.Summary{}
		for brief, want := range map[bool]string{true: c.want, false: "j: pass 1 "} {
			var out strings.Builder
			r.Brief = brief
			if err := r.Write(&out); err != nil || !strings.HasPrefix(out.String(), want) {
				t.Errorf("Write() with Brief %v = %q, %v, want the prefix %q", brief, &out, err, want)
			}
		}
	}
}

func TestPausedResultBeginsWithTheCause(t *testing.T) {
	for _, c := range []struct {
		class  string
		counts fsm.Counts
		want   string
	}{
		{"auth", fsm.Counts{}, "access was denied, so the job is paused\n"},
		{"auth", fsm.Counts{Copied: 4}, "4 copied (0 B) in 0s, but access was denied, so the job is paused\n"},
		{"full", fsm.Counts{}, "the destination is full or read-only, so the job is paused\n"},
		{fsm.StopAfterClass, fsm.Counts{Copied: 4}, "4 copied (0 B) in 0s, but a stop_after limit was reached, so"},
		{"failures", fsm.Counts{Failed: 4}, "4 failed in 0s, but the job is paused\n"},
	} {
		// A local command omits the reason, because its final error gives it.
		j := &fsm.Job{ID: "j", Pass: 1, Type: fsm.TypeCopy, State: fsm.Paused, Class: c.class, Counts: c.counts}
		r := NewReport(j)
		r.Summary = &audit.Summary{}
		for brief, want := range map[bool]string{true: c.want, false: "j: pass 1 is paused\n"} {
			var out strings.Builder
			r.Brief = brief
			if err := r.Write(&out); err != nil || !strings.HasPrefix(out.String(), want) {
				t.Errorf("Write() with Brief %v = %q, %v, want the prefix %q", brief, &out, err, want)
			}
		}
	}
}
