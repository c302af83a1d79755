package history

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestAlign(t *testing.T) {
	sceneRows{
		{"an ID beats content", given(both("ab", "aa"), theDst.id("s0")), "spc"},
		{"an ETag beats content", given(both("ab", "a"), theDst.isEncrypted, theDst.has("a")), "spc"},
		{"metadata decides between ETags", given(both("ab", "a"), theDst.hasHeader, theDst.has("a")), "spc"},
		{"a single ETag needs no metadata",
			given(both("ab", "a"), theDst.isEncrypted, theDst.has("a"), theDst.hasHeader), "spc"},
		{"only content", given(both("ab", "xa"), theDst.isEncrypted), "spc"},
		{"omitted marker", both("a--b", "a-b"), "ppop"},
		{"a server that keeps IDs omits none", given(both("a", "a"), theDst.id("s0"), both("--b", "-b")), "ppscc"},
		{"the current marker is needed", both("a--", "a-b"), "ppsc"},
		{"check, entries are missing", given(both("ab", "a"), verifies), &Difference{Missing: true}},
		{"check, diverged", given(both("ab", "ax"), verifies), different},
		{"check, optional marker", given(both("a--", "a-"), verifies), "ppo"},
		{"an expired marker before a surplus version", both("-b", "-xb"), "ssop"},
		{"a marker with the ID is no copy", given(both("ab", "-"), theDst.id("s0"), theDst.has("a")), "spc"},
		{"a damaged copy is not the first", given(both("-ab", "-a"), theDst.isDamaged, theDst.has("-a")), "ssppc"},
		{"a version after a marker is needed", both("a-bc", "a-c"), "ppscc"},
		{"the current copy lacks a header", given(both("a", "a"), audits), "sc"},
		{"an older copy lacks one", given(both("a-", "a-"), audits), "p!p"},
		{"a superseded copy is better", given(both("a", "aa"), theDst.hasHeader), "ssc"},
		{"the first superseded copy counts",
			given(both("a", "aa"), theDst.hasHeader, theDst.has("a"), theDst.hasHeader), "sssc"},
		{"other content is no superseded copy", given(both("ab", "axb"), theDst.hasHeader), "psp"},
		{"a marker that hides a version is needed", both("a-b", "ab"), "pscc"},
		{"unreadable", given(both("a", "a"), unreadable), errInScene},
		{"unreadable after a common ID", given(both("a", "a"), theDst.id("s0"), both("b", "b"), unreadable), errInScene},
		{"only markers at the source", both("-", "a-"), "sp"},
		{"check, a marker is missing", given(both("a-", "a"), verifies), &Difference{Missing: true}},
	}.check(t, nil, func(s *scene) any { return s.states() })
}

func TestAlignComparesEachPairOnce(t *testing.T) {
	sceneRows{
		{"one version", both("a", "a"), 1},
		{"two versions", both("ab", "ab"), 2},
		{"markers", both("a-", "a--"), 1},
	}.check(t, nil, func(s *scene) any {
		_, err := s.aligned()
		return valueOr(s.comparisons, err)
	})
}

func TestPendingEntries(t *testing.T) {
	sceneRows{
		{"none", both("a", "a"), Pending{}},
		{"none of a folder", given(isFolder, both("0", "0"), theDst.isNull), Pending{}},
		{"marker", both("a-", "a"), Pending{Markers: 1}},
		{"a stale marker", both("a", "a-"), Pending{Versions: 1, Bytes: 1, Stale: true}},
		{"beside a surplus version", both("ab", "ax-"), Pending{Versions: 1, Bytes: 1}},
		{"folder in its state", given(isFolder, both("00", "0"), theDst.isNull), Pending{Versions: 1, Optional: true}},
		{"folder with stale headers", given(isFolder, both("0", "0"), theDst.isNull, audits), Pending{Versions: 1}},
		{"new folder", given(isFolder, both("0", "")), Pending{Versions: 1}},
		{"deleted folder", given(isFolder, both("0-", "0"), theDst.isNull), Pending{Markers: 1}},
		{"folder deleted on both sides", given(isFolder, both("0-", "-")), Pending{Versions: 1, Markers: 1, Optional: true}},
		{"folder with versions", given(isFolder, both("000", "00"), theDst.isNull), Pending{Versions: 1}},
		{"folder with content", given(isFolder, both("ab", "a"), theDst.isNull), Pending{Versions: 1, Bytes: 1}},
		{"empty object", given(both("00", "0"), theDst.isNull), Pending{Versions: 1}},
	}.check(t, nil, func(s *scene) any { return valueOr(s.aligned()) })
}

func TestCheckOfThePresentEntries(t *testing.T) {
	sceneRows{
		{"a version", both("a", "a"), "md5"},
		{"a marker", both("a-", "a-"), ""},
	}.check(t, nil, func(s *scene) any {
		_, err := s.aligned()
		if err != nil {
			return err
		}
		var newest string
		err = s.log.update(s.ctx, func(r *record.Record) error {
			newest = r.Sent
			return nil
		})
		return valueOr(newest, err)
	})
}

func TestMismatchNamesTheDamagedCopy(t *testing.T) {
	sceneRows{
		{"another version", both("a", "x"), false},
		{"a damaged copy", given(both("a", "a"), theDst.isDamaged), true},
	}.check(t, nil, func(s *scene) any {
		_, err := s.aligned()
		return valueOr(strings.Contains(s.mismatch, "where the source has"), err)
	})
}

// The result of seek decides which lock and tags a version is compared with.
func TestSeek(t *testing.T) {
	listed := new(store.Listed)
	second := func(s *scene) { s.sides[theSrc].entries[1].Listed = listed }
	sceneRows{
		{"the second version", nil, true},
		{"an unknown ID", func(s *scene) { s.sides[theSrc].entries[1].ID = "other" }, false},
	}.check(t, given(both("abc", ""), second), func(s *scene) any {
		_, err := s.aligned()
		c := newCursor(s.ctx, s.src)
		defer c.close()
		return valueOr(c.seek("s1") == listed, err)
	})
}
