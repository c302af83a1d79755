package notices

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestNoticeHasWhatADirectorySkipped(t *testing.T) {
	watching(t, func(t *testing.T, b *watcherBench) {
		s := b.submitCopy("file:///from/")
		n := &fsm.Notice{Job: "j", Nonce: jobNonce, Counts: fsm.Counts{Filtered: 2, EmptyDirs: 1}}
		if got := s.notice(t.Context(), n).Job; got.SkippedEntries != 2 || !got.SkippedEmptyDirs {
			t.Errorf("notice() has SkippedEntries %d and SkippedEmptyDirs %t, want 2 and true",
				got.SkippedEntries, got.SkippedEmptyDirs)
		}
	})
}
