package transfer

import (
	"testing"
	"time"
)

func TestLacksHeaderEvidence(t *testing.T) {
	shared := jobMigrates
	sceneRows{
		{"first pass", nil, true},
		{"follower", jobFollows, false},
		{"protected", cutoverAt(-1), false},
		{"exact stamp", exactStamp, false},
		{"later pass without a ledger", inSecondPass, false},
		{"not in the ledger", given(inSecondPass, ledgerIs(sceneLedger{})), true},
		{"in the ledger", ledgerIs(sceneLedger{headers: true}), false},
	}.check(t, shared, func(s *scene) any { return s.lacksHeaderEvidence(s.src, s.dst) })
}

func TestAuditFindsOtherHeaders(t *testing.T) {
	event := func(s *scene) { s.task.Changes = &Changes{} }
	shared := given(jobMigrates, jobRefreshes, theSrc.hasHeader, singleVersions)
	sceneRows{
		{"missing header", nil, 1},
		{"equal headers", theDst.hasHeader, 0},
		{"missing mtime too", theSrc.mtime(-11), 2},
		{"equal mtime", given(theSrc.mtime(-11), theDst.mtime(-11)), 1},
		{"added mtime", theDst.mtime(-11), 1},
		{"no migration", given(func(s *scene) { s.job.Same.Wanted = false }, versionIDs("v", "v")), 0},
		{"no refresh", func(s *scene) { s.job.Keep.Refresh = false }, 0},
		{"metadata is not preserved", jobDropsMetadata, 0},
		{"source without metadata", theSrc.hasNoMetadata, 0},
		{"copy without metadata", theDst.hasNoMetadata, 0},
		{"stat fails", theDst.fails("stat"), errInScene},
		{"exact time", given(exactStamp, versionIDs("v", "v")), 0},
		{"equal whole seconds", theDst.at(-10), 1},
		{"other fraction", theSrc.later(time.Millisecond), 1},
		{"compared earlier", inSecondPass, 0},
		{"rewritten in place", given(inSecondPass, versionIDs("v", "v")), 1},
		{"null versions", given(inSecondPass, versionIDs("null", "null")), 0},
		{"event for a null source", given(inSecondPass, event, versionIDs("null", "d")), 1},
		{"event for a null copy", given(inSecondPass, event, versionIDs("s", "null")), 1},
		{"event for an immutable version", given(inSecondPass, event), 0},
		{"rewritten folder", given(inSecondPass, theSrc.at(-1), keyIs("k/"), versionIDs("null", "null")), 1},
		{"version of a folder", given(inSecondPass, theSrc.at(-1), keyIs("k/")), 0},
		{"null version that is no folder", given(inSecondPass, theSrc.at(-1), versionIDs("null", "null")), 0},
		{"own copy", entryIsOwn, 0},
		{"copy of another job", entriesAre(sceneEntries{other: true}), 1},
		{"own copy of an earlier write", given(entryIsOwn, theSrc.at(-8)), 1},
		{"the server cannot store it", dstIsLimited, 0},
	}.check(t, shared, func(s *scene) any {
		e, src, dst := s.versionPair()
		lost, err := e.Audit(s.ctx, src, dst)
		return valueOr(len(lost), err)
	})
}

func TestAuditRemembersTheCurrentVersion(t *testing.T) {
	shared := given(jobMigrates, jobRefreshes, theSrc.hasHeader, singleVersions)
	sceneRows{
		{"one request for two audits", theDst.gets(1, "stat"), 1},
	}.check(t, shared, func(s *scene) any {
		e, src, dst := s.versionPair()
		if _, err := e.Audit(s.ctx, src, dst); err != nil {
			return err
		}
		lost, err := e.Audit(s.ctx, src, dst)
		return valueOr(len(lost), err)
	})
}
