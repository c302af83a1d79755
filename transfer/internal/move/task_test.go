package move

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// newTask returns a task that knows the unanswered writes of the scene's nominee.
func (s *scene) newTask(t *testing.T) *Task {
	t.Helper()
	var segments [][]byte
	for _, late := range s.nominee.unanswered {
		segment, err := record.Encode([]record.Record{*late})
		if err != nil {
			t.Fatal(err)
		}
		segments = append(segments, segment)
	}
	s.nominee.unanswered = nil
	task, err := s.NewTask(s, segments)
	if err != nil {
		t.Fatal(err)
	}
	return task
}

// checkPrepared is like checkMoves, but runs a whole task, in which 50 more keys would follow.
func checkPrepared(t *testing.T, base step, cases []moveCase) {
	t.Helper()
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			s, got := newScene(base, c.change), aborted
			if s.newTask(t).Prepare(t.Context(), s.nominee, 50) == nil {
				got = outcomeOf(s.handle(t.Context()))
			}
			s.Marker.Remove()
			if !strings.Contains(got, c.want) {
				t.Errorf("the task's result is %q, want %q", got, c.want)
			}
			s.wantCalls(t, c.calls)
		})
	}
}

func TestPrepare(t *testing.T) {
	const unlisted = "dst.list=0"
	lateAt := func(key string) step {
		return all(lateWrite, func(s *scene) { s.nominee.unanswered[0].Key, s.nominee.unanswered[0].Outcome = key, record.Failed })
	}
	checkPrepared(t, ordinary, []moveCase{
		{"listed", ordinary, moved, "dst.list=1 dst.stat=0"},
		{"only the next key is listed", func(s *scene) { s.dst.Key = "z" }, errNoCopy.text, ""},
		{"to be proven", skipped, moved, unlisted},
		{"handed off", handoff, moved, unlisted},
		{"changed keys", follower, moved, unlisted},
		{"a disk", toDisk, moved, unlisted},
		{"an unordered bucket", func(s *scene) { s.to.able.Order = store.OrderNone }, moved, unlisted},
		{"a late write", lateAt(testKey), "got no response", ""},
		{"an intent", lateAt(intentsOf(testKey)), "got no response", ""},
		{"a late write of another key", lateAt("other"), moved, ""},
	})
	checkPrepared(t, intoSource, []moveCase{
		{"nested", fact("shared"), errSameObject.text, ""},
		{"nested, with one object", all(fact("shared"), single), moved, ""},
		{"visibly nested", all(fact("shared"), fact("visible")), moved, ""},
		{"the probe fails", failing("probe", errPermanent), "injected", ""},
		{"the probe is canceled", failing("probe", context.Canceled), aborted, unlisted},
	})
}

func TestListingIsRenewedWhileThatPays(t *testing.T) {
	for name, c := range map[string]struct {
		key          string
		age          time.Duration
		credit, left int
		calls        string
	}{
		"in the page":         {testKey, 5 * time.Second, 0, 50, "dst.list=0"},
		"in an aging page":    {testKey, 6 * time.Second, 0, 50, "dst.list=1"},
		"after the page":      {"z", 0, 0, 50, "dst.list=1"},
		"pages have not paid": {"z", 0, -1, 50, "dst.list=0"},
		"few keys are left":   {"z", 0, 0, minPageUses - 1, "dst.list=0"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(func(s *scene) { s.record.Key = c.key })
			task := s.newTask(t)
			task.page, task.read, task.credit = []store.Object{*s.dst}, s.now.Add(-c.age), c.credit
			if err := task.Prepare(t.Context(), s.nominee, c.left); err != nil || !s.nominee.listedAt.Equal(task.read) {
				t.Errorf("Prepare() = %v and dates the entry %v, want the time of the listing", err, s.nominee.listedAt)
			}
			s.wantCalls(t, c.calls)
		})
	}
}
