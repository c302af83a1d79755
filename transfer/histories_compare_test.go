package transfer

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/history"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestCompareVersions(t *testing.T) {
	opaque := given(noCommonSum, theDst.differs)
	shared := singleVersions
	sceneRows{
		{"equal checksums", theDst.gets(0, "stat"), "md5"},
		{"other size", given(theDst.isLonger, theDst.gets(0, "stat")), compare.Differs},
		{"other checksum despite the time", given(theDst.differs, theDst.mtime(-10)), compare.Differs},
		{"a copy job ignores verify: size", given(theDst.differs, verifyBy("size")), compare.Differs},
		{"rejected by a check", given(theDst.isCorrupt, rejectedByCheck, ledgerHasProof), compare.Differs},
		{"no evidence", opaque, compare.Differs},
		{"recorded time", given(opaque, theDst.mtime(-10)), history.ByTime},
		{"other recorded time", given(opaque, theDst.mtime(-11)), compare.Differs},
		{"recorded time after a takeover", given(opaque, theDst.mtime(-10), inTakeover), compare.Differs},
		{"recorded time in a migration", given(opaque, theDst.mtime(-10), jobIsChecked), compare.Differs},
		{"proven", given(opaque, ledgerHasProof), "earlier"},
		{"not in the ledger", given(opaque, ledgerIs(sceneLedger{})), compare.Differs},
		{"proven, with verify: size", given(opaque, ledgerHasProof, verifyBy("size")), "earlier"},
		{"proven, in a check", given(opaque, ledgerHasProof, jobVerifies), "earlier"},
		{"proven, but reread", given(opaque, ledgerHasProof, jobVerifies, verifyBy("reread")), compare.Differs},
		{"proven, but values are requested", given(opaque, ledgerHasProof, jobRequestsHeader), compare.Differs},
		{"proven, but the source is new", given(opaque, ledgerHasProof, afterListing, theSrc.at(1)), compare.Differs},
		{"proven, but the copy is new", given(opaque, ledgerHasProof, afterListing, theDst.at(1)), compare.Differs},
		{"the copy was not listed",
			given(opaque, ledgerHasProof, afterListing, func(s *scene) { s.dst = nil }), compare.Differs},
		{"check of checksums", jobVerifies, "md5"},
		{"check of sizes", given(opaque, jobVerifies, verifyBy("size")), "size"},
		{"check of every byte", given(theDst.isCorrupt, jobVerifies, verifyBy("reread")), compare.Differs},
		{"unreadable", given(opaque, theDst.fails("open")), errInScene},
		{"unreadable in a check", given(opaque, theDst.fails("open"), jobVerifies), compare.Differs},
		{"unreadable after a check", given(theDst.fails("open"), rejectedByCheck), compare.Differs},
		{"unreadable source", given(opaque, theSrc.fails("stat"), jobVerifies), errInScene},
		{"lacks the customer key",
			given(noCommonSum, dstServerIs(sceneServer{policy: store.WritePolicy{CustomerKey: true}})), compare.Differs},
	}.check(t, shared, func(s *scene) any {
		e, src, dst := s.versionPair()
		by, difference, err := e.Compare(s.ctx, src, dst, false)
		if difference != "" {
			return compare.Differs
		}
		return valueOr(by, err)
	})
}

func TestCompareVersionsStrictly(t *testing.T) {
	shared := given(singleVersions, noCommonSum, theDst.differs)
	sceneRows{
		{"recorded time", theDst.mtime(-10), compare.Differs},
		{"proven", ledgerHasProof, compare.Differs},
		{"equal content", theSrc.differs, record.CheckReadBoth.With("md5")},
		{"unreadable after a check", given(theDst.fails("open"), rejectedByCheck), errInScene},
	}.check(t, shared, func(s *scene) any {
		e, src, dst := s.versionPair()
		by, difference, err := e.Compare(s.ctx, src, dst, true)
		if difference != "" {
			return compare.Differs
		}
		return valueOr(by, err)
	})
}

func TestErrorsOfVersions(t *testing.T) {
	for _, c := range []struct {
		err              error
		damaged, missing bool
	}{
		{err: nil},
		{err: errorOfClass(store.Transient), damaged: true},
		{err: errorOfClass(store.Mismatch), damaged: true},
		{err: errorOfClass(store.Permanent), damaged: true},
		{err: errorOfClass(store.NotFound), missing: true},
		{err: errorOfClass(store.Auth)},
		{err: sourceErr(errorOfClass(store.NotFound))},
		{err: ErrFenced},
	} {
		if got := suggestsDamage(c.err); got != c.damaged {
			t.Errorf("suggestsDamage(%v) = %t, want %t", c.err, got, c.damaged)
		}
		if got := isMissingCopy(c.err); got != c.missing {
			t.Errorf("isMissingCopy(%v) = %t, want %t", c.err, got, c.missing)
		}
	}
}
