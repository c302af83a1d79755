package transfer

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestLacksProof(t *testing.T) {
	sum := func(o *sceneSide) { o.Sums.MD5 = "x" }
	weakened := given(jobKeepsNewer, verifyBy("size"), func(s *scene) { s.job.Accounted = hour(-5) })
	shared := noCommonSum
	sceneRows{
		{"ordinary job", nil, false},
		{"migration", jobIsChecked, true},
		{"proven", given(jobIsChecked, ledgerHasProof), false},
		{"common checksum", given(jobIsChecked, theSrc.with(sum), theDst.with(sum)), false},
		{"empty", given(jobIsChecked, theSrc.holds("")), false},
		{"link at the source", given(jobIsChecked, theSrc.isLink), false},
		{"link at the destination", given(jobIsChecked, theDst.isLink), false},
		{"weaker verify", weakened, true},
		{"found equal before", given(weakened, authorIs(AuthorEqual)), false},
		{"not weakened", given(weakened, verifyBy("checksum")), false},
		{"compare: size", given(weakened, compareBy("size")), false},
		{"update", given(weakened, jobUpdates), false},
		{"first pass", given(jobKeepsNewer, verifyBy("size")), false},
	}.check(t, shared, func(s *scene) any { return s.lacksProof(s.src, s.dst) })
}

func TestLedgerLookups(t *testing.T) {
	shared := ledgerIs(sceneLedger{proven: true, outdated: true})
	sceneRows{
		{"both", nil, [2]bool{true, true}},
		{"neither", ledgerIs(sceneLedger{}), [2]bool{}},
		{"absent", theDst.isMissing, [2]bool{}},
		{"link", theDst.isLink, [2]bool{}},
	}.check(t, shared, func(s *scene) any {
		return [2]bool{s.provenEarlier(s.src, s.dst), s.changedSinceRecorded(s.src, s.dst)}
	})
}

func TestVersionsRecordMarksHistories(t *testing.T) {
	sceneRows{
		{"objects", nil, false},
		{"histories", singleVersions, true},
	}.check(t, nil, func(s *scene) any { return s.job.versionsRecord(s.src, s.dst).History != nil })
}

func TestCompareAndProve(t *testing.T) {
	timed := given(noCommonSum, theDst.mtime(-10))
	shared := theDst.isStatted
	sceneRows{
		{"equal checksums", theSrc.gets(0, "stat"), compare.Equal},
		{"equal checksums, other size", theDst.size(5), compare.Differs},
		{"other time", given(noCommonSum, nothingIsRead), compare.Differs},
		{"equal content", timed, compare.Equal},
		{"other content", given(timed, theDst.differs), compare.Differs},
		{"read only once", given(noCommonSum, theDst.usesKMS, theDst.gets(1, "open")), compare.Equal},
		{"source has grown", given(timed, ledgerHasProof, afterListing, theSrc.isLonger), compare.Differs},
		{"proven", given(timed, ledgerHasProof, nothingIsRead), compare.Equal},
		{"unreadable, equal time", given(timed, theDst.fails("open")), compare.Equal},
		{"unreadable, no other evidence", given(noCommonSum, theDst.usesKMS, theDst.fails("open")), compare.Differs},
		{"fenced", given(timed, theDst.returns("open", ErrFenced)), ErrFenced},
	}.check(t, shared, func(s *scene) any {
		v, _, err := s.compareAndProve(s.ctx, s.src, s.dst)
		return valueOr(v, err)
	})
}

func TestAddResultReportsUnreadRecords(t *testing.T) {
	shared := ledgerIs(sceneLedger{incomplete: true})
	sceneRows{
		{"incomplete", nil, true},
		{"complete", ledgerHasProof, false},
		{"incomplete for an earlier key", given(ledgerHasProof, inRetry), true},
		{"no ledger", func(s *scene) { s.job.Ledger = nil }, false},
		{"skipped by a follower", jobFollows, false},
		{"copied by a follower", given(jobFollows, theDst.isMissing), true},
		{"deletion", func(s *scene) { s.task.Delete = true }, false},
		{"verify job", jobVerifies, false},
	}.check(t, shared, func(s *scene) any {
		b := newBatch("", 0, hour(0))
		b.unread = s.task.Retry
		outcome := record.Skipped
		if s.dst == nil {
			outcome = record.Copied
		}
		s.addResult(b, s.settle(s.src, outcome, ""))
		return b.unread
	})
}
