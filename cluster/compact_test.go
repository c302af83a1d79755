package cluster

import (
	"slices"
	"testing"
)

func TestCompactTakesASnapshotOnlyOfALongLog(t *testing.T) {
	dir := &Dir{Path: t.TempDir()}
	n := start(t, Config{Dir: dir.Raft(), Machine: &recorder{}})
	lead(t, n)
	compact := func(entries, want int) {
		t.Helper()
		apply(t, n, slices.Repeat([]string{"entry"}, entries)...)
		if err := n.Compact(t.Context(), dir); err != nil {
			t.Fatalf("Compact() = %v, want nil", err)
		}
		if got := len(storedSnapshots(dir.Raft())); got != want {
			t.Errorf("%d snapshots after %d more entries, want %d", got, entries, want)
		}
	}
	compact(2, 0)
	compact(maxReplayedEntries, 1)
	compact(2, 1)
}
