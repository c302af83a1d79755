package history

import (
	"testing"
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
