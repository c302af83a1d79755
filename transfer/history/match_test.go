package history

import (
	"strings"
	"testing"
	"time"
)

func TestMatches(t *testing.T) {
	sameIDs := given(both("a", "a"), theDst.id("s0"), both("b", "b"))
	seen := func(n int) sceneFact { return func(s *scene) { s.Seen = hour(n) } }
	sceneRows{
		{"newer copy with other metadata", given(both("a", "a"), theDst.hasHeader), "p"},
		{"original", given(both("a", "a"), theDst.isOld), "p"},
		{"older, with other metadata", given(both("a", "a"), theDst.isOld, theDst.hasHeader), "sc"},
		{"older, with other content", given(both("a", "x"), theDst.isOld), "sc"},
		{"older, with the same ID", given(both("a", "a"), theDst.isOld, theDst.hasHeader, theDst.id("s0")), "p"},
		{"older folder", given(both("a", "a"), theDst.isOld, theDst.hasHeader, isFolder), "p"},
		{"a marker is no empty version", both("a-", "a0"), "psc"},
		{"other size needs no request", given(both("a", "0"), unreadable), "sc"},
		{"nor does a marker", given(both("-", "-"), unreadable), "p"},
		{"unreadable", given(both("a", "a"), unreadable), errInScene},
		{"newer with a new ID", sameIDs, "pp"},
		{"older with a new ID", given(sameIDs, theDst.isOld), "psc"},
		{"original of a null version", given(sameIDs, theDst.isOld, theSrc.isNull), "pp"},
		{"rewritten since the last pass", given(both("a", "a"), theDst.isOld, seen(-1)), "sc"},
		{"seen by the last pass", given(both("a", "a"), theDst.isOld, seen(2)), "p"},
		{"a superseded copy is better", given(both("a", "aa"), theDst.hasHeader), "ssc"},
		{"it is no better", given(both("a", "aa"), theSrc.hasHeader), "sp"},
		{"both are right", both("a", "aa"), "sp"},
		{"the current one has the ID", given(both("ba", "baa"), theDst.hasHeader, theDst.id("s1")), "psp"},
		{"null is no common ID", given(both("a", "a"), theSrc.isNull, theDst.isNull, theDst.isOld, theDst.hasHeader), "sc"},
		{"unreadable metadata", given(both("a", "aa"), func(s *scene) { s.metadataErr = errInScene }), errInScene},
		{"the first superseded copy counts",
			given(both("a", "aa"), theDst.hasHeader, theDst.has("a"), theDst.hasHeader), "sssc"},
		{"other content is no superseded copy", given(both("ab", "axb"), theDst.hasHeader), "psp"},
	}.check(t, nil, func(s *scene) any { return s.states() })
}

func TestDamagedCopyIsNamed(t *testing.T) {
	sceneRows{
		{"equal", both("a", "a"), false},
		{"another version", both("a", "x"), false},
		{"same ID", given(both("a", "x"), theDst.id("s0")), true},
		{"same ETag", given(both("a", "a"), theDst.isDamaged), true},
		{"no checksum", given(both("a", "x"), theDst.isEncrypted), true},
	}.check(t, nil, func(s *scene) any {
		_, err := s.aligned()
		return valueOr(strings.Contains(s.mismatch, "where the source has"), err)
	})
}

func TestLead(t *testing.T) {
	shared := given(both("a", "a"), theDst.isOld)
	sceneRows{
		{"older", nil, true},
		{"older than a whole second", theSrc.at(hour(0)), true},
		{"perhaps truncated", theDst.at(hour(0)), false},
		{"no time", theDst.at(time.Time{}), false},
		{"slow clock", skewOf(-24 * time.Hour), false},
		{"superseded null version", theSrc.isNull, true},
		{"redated null version", given(theSrc.isNull, theSrc.at(hour(0))), false},
		{"redated null marker", given(theSrc.has("-"), theSrc.isNull), false},
		{"current null marker",
			given(theSrc.has("-"), theSrc.isNull, func(s *scene) { s.sides[theSrc].last().Latest = true }), true},
	}.check(t, shared, func(s *scene) any {
		return (&aligner{Replay: &s.Replay}).lead(s.sides[theDst].last(), s.sides[theSrc].last()) > 0
	})
}

func TestWrittenAfter(t *testing.T) {
	sceneRows{
		{"equal clocks", nil, true},
		{"within the noise", skewOf(clockNoise), true},
		{"the destination's clock is ahead", skewOf(time.Minute), false},
	}.check(t, given(theDst.has("a"), theDst.at(hour(0).Add(time.Second))), func(s *scene) any {
		return s.writtenAfter(s.sides[theDst].last(), hour(0))
	})
}
