package history

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/seeds"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func ignore(*record.Entry) {}

func TestReplayAppendsWhatIsMissing(t *testing.T) {
	for _, c := range []struct {
		name, src, dst string
		old            [2]int // how many entries of each side were written before all others
		seen           bool   // a pass ended between the old entries and the others
		want           string // the first letter of each entry's state
		newer          bool   // that result hides a newer entry, and so needs permission
	}{
		{name: "empty destination", src: "a-b", want: "ccc"},
		{name: "equal contents", src: "aaa", dst: "aa", want: "ppc"},
		{name: "expired versions", src: "bc", dst: "a-b", want: "sspc"},
		{name: "expired up to a marker", src: "-c", dst: "a-b-c", want: "ssspp"},
		{name: "only the marker remains", src: "-", dst: "ab-", want: "ssp"},
		{name: "only a new marker remains", src: "-", dst: "a", old: [2]int{0, 1}, want: "sc"},
		{name: "all copied versions expired", src: "c", dst: "ab", old: [2]int{0, 2}, want: "ssc"},
		{name: "version deleted in the middle", src: "ac", dst: "abc", want: "psp"},
		{name: "omitted markers", src: "-a--b", dst: "a-b", want: "oppop"},
		{name: "replaced null version", src: "aM", dst: "an", old: [2]int{1, 2}, want: "psc"},
		{name: "replaced only version", src: "M", dst: "N", old: [2]int{0, 1}, want: "sc"},
		{name: "replaced null version that kept its ID", src: "aM", dst: "Na", old: [2]int{1, 2}, want: "spc"},
		{name: "replacement already copied", src: "aM", dst: "anm", old: [2]int{1, 2}, want: "psp"},
		{name: "null version with its earlier content", src: "A", dst: "ab", old: [2]int{0, 2}, want: "ssc"},
		{name: "expired version with equal content", src: "a", dst: "aba", old: [2]int{0, 2}, want: "ssp"},
		{name: "rollback", src: "a-bx", dst: "a-b", old: [2]int{0, 3}, want: "pppc"},
		{name: "rewritten since the last pass", src: "a", dst: "a", old: [2]int{0, 1}, seen: true, want: "sc"},
		{name: "ordinary copy", src: "abc", dst: "c", want: "sccc"},
		{name: "duplicate version", src: "ab", dst: "aab", want: "psp"},
		{name: "duplicate marker", src: "a-b", dst: "a--b", want: "ppsp"},
		{name: "missing marker", src: "a-b", dst: "ab", want: "pscc"},
		{name: "missing version", src: "abc", dst: "ac", want: "pscc"},

		{name: "foreign version", src: "ab", dst: "x", want: "scc", newer: true},
		{name: "current version deleted at the source", src: "a", dst: "ab", want: "ssc", newer: true},
		{name: "late duplicate", src: "ab", dst: "aba", want: "pssc", newer: true},
		{name: "marker removed at the source", src: "a", dst: "a-", want: "ssc", newer: true},
	} {
		m := newModel(c.src, c.dst)
		m.src.old, m.dst.old = c.old[0], c.old[1]
		if c.seen {
			m.seen = m.src.start.Add(-time.Hour)
		}
		if c.newer {
			if err := m.replay(t.Context(), ignore); !errors.As(err, new(*Difference)) || string(m.dst.entries) != c.dst {
				t.Errorf("%s: replay without permission left %q and returned %v, want %q and a difference", c.name, m.dst.entries, err, c.dst)
			}
			m.hides = true
		}
		got := ""
		err := m.replay(t.Context(), func(e *record.Entry) { got += string(e.State[0]) })
		if got != c.want || err != nil {
			t.Errorf("%s: replay of %q onto %q = %q, %v; want %q", c.name, c.src, c.dst, got, err, c.want)
		}
	}
}

func TestFailedWritesNeverAddADuplicate(t *testing.T) {
	seed := seeds.For(t)
	random := rand.New(rand.NewPCG(seed, 0))
	timeout := &store.Error{Class: store.Transient, Err: errors.New("timeout")}
	for range 300 {
		m := newModel("", "")
		for range 1 + random.IntN(12) {
			m.src.entries = append(m.src.entries, "aab-"[random.IntN(4)])
		}
		m.dst.fault = func() (bool, error) {
			err := []error{nil, nil, timeout, limit.ErrFenced}[random.IntN(4)]
			return err == nil || random.IntN(2) == 0, err
		}
		for {
			err := m.replay(t.Context(), ignore)
			src, dst := string(m.src.entries), string(m.dst.entries)
			if !strings.HasPrefix(src, dst) || err == nil && src != dst || errors.As(err, new(*Difference)) {
				t.Fatalf("replay of %q left %q and returned %v", src, dst, err)
			}
			if err == nil {
				break
			}
		}
	}
}

func TestCorruptCopyIsRemoved(t *testing.T) {
	m := newModel("ab", "a")
	m.corrupt = 6
	if err := m.replay(t.Context(), ignore); store.ClassOf(err) != store.Mismatch || string(m.dst.entries) != "a" {
		t.Errorf("replay with only corrupt copies left %q and returned %v, want \"a\" and a mismatch", m.dst.entries, err)
	}
	if err := m.replay(t.Context(), ignore); err != nil || string(m.dst.entries) != "ab" {
		t.Errorf("replay with one corrupt copy left %q and returned %v, want \"ab\"", m.dst.entries, err)
	}
}

type anyID struct{ store.VersionStamper }

func (anyID) ValidVersionID(string) bool { return true }

func TestStampsKeepTheOrderAndNeverReuseAnID(t *testing.T) {
	var end tail
	end.take("c")
	var previous time.Time
	for _, c := range []struct {
		id, stored, wantID string
		millis, wantMillis int64
	}{
		{"null", "null", "null", 10, 10},
		{"a", "a", "a", 10, 10},
		{"null", "x", "", 10, 10},
		{"b", "y", "b", 5, 11},
		{"c", "z", "", 20, 20},
	} {
		stamp := end.stamp(&store.Version{ID: c.id, Object: store.Object{ModTime: time.UnixMilli(c.millis)}}, anyID{})
		if stamp.ID != c.wantID || stamp.Time.UnixMilli() != c.wantMillis || !stamp.Time.After(previous) {
			t.Errorf("stamp for %+v = %+v, want it after %v", c, stamp, previous)
		}
		previous = stamp.Time
		end.add(&record.Entry{State: record.EntryCopied, SourceID: c.id, DestinationID: c.stored, DestinationTime: stamp.Time})
	}
}
