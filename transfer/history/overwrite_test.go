package history

import (
	"testing"
)

func TestKeysWithoutVersions(t *testing.T) {
	flat := onWrite(keepsOnlyLatest, nil)
	exists := func(s *scene) { s.sides[theDst].exists = true }
	excluded := given(dstExcludesKey, func(s *scene) { s.Stores.SourceExcludes = s.Stores.DestinationExcludes })
	sceneRows{
		{"new folder", given(isFolder, both("0", ""), flat), "c"},
		{"the root is a folder", given(verifies, func(s *scene) { s.key = "" }, both("00", "0"), theDst.isNull), "po"},
		{"the folder exists", given(verifies, isFolder, both("00", "0"), theDst.isNull), "po"},
		{"deleted folder", given(isFolder, both("0-", "0"), theDst.isNull, flat), "oo"},
		{"deleted on both sides", given(verifies, isFolder, both("0-", "-"), exists), "soo"},
		{"created again below a marker", given(verifies, isFolder, both("0", "-"), exists), "so"},
		{"the server keeps versions of folders", given(isFolder, both("00", "0")), "pc"},
		{"folder with content", given(isFolder, both("ab", "a"), theDst.isNull), "pc"},
		{"empty object", given(both("00", "0"), theDst.isNull), "pc"},
		{"check, the empty object is outdated", given(verifies, both("00", "0"), theDst.isNull), &Difference{Missing: true}},
		{"check, the folder's content is", given(verifies, isFolder, both("ab", "a"), theDst.isNull), &Difference{Missing: true}},
		{"check, its versions are", given(verifies, isFolder, both("00", "0")), &Difference{Missing: true}},
		{"check, the folder is missing", given(verifies, isFolder, both("0", "")), &Difference{Missing: true}},
		{"check, the folder remains", given(verifies, isFolder, both("0-", "0"), theDst.isNull), &Difference{Missing: true}},
		{"check, deleted below a marker", given(verifies, isFolder, both("0-", "-")), "soo"},
		{"excluded in both buckets", given(excluded, both("b", "a"), theDst.isNull, flat), "c"},
		{"the write is lost", given(excluded, both("b", "a"), theDst.isNull, onWrite(dropsEntry, nil)), different},
	}.check(t, nil, func(s *scene) any { return s.states() })
}
