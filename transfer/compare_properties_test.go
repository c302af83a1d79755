package transfer

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestHeadersDiffer(t *testing.T) {
	shared := bothStatted
	sceneRows{
		{"newer copy without a recorded time", nil, false},
		{"older copy", theDst.at(-11), true},
		{"stamped copy", given(theDst.at(-10), skewOf(time.Hour)), false},
		{"recorded time", theDst.mtime(-10), false},
		{"other recorded time", theDst.mtime(-11), true},
		{"source without a time", given(theSrc.hasNoTime, theDst.mtime(-11)), false},
		{"truncated time", given(theDst.mtime(-10), theSrc.later(time.Millisecond)), false},
		{"file with the exact time", given(theDst.isFile, theDst.at(-10)), false},
		{"file with a truncated time", given(theDst.isFile, theDst.at(-10), theSrc.later(time.Millisecond)), true},
		{"the recorded time is lost", theSrc.mtime(-11), true},
		{"the time of a file is lost", theSrc.isFile, true},
		{"header", theSrc.hasHeader, true},
		{"user metadata", theSrc.meta("a", "b"), true},
		{"metadata is not preserved", given(theSrc.hasHeader, jobDropsMetadata), false},
		{"a file cannot store headers", given(theSrc.hasHeader, theDst.isFile, theDst.at(-10)), false},
		{"a file has no metadata", given(theSrc.isFile, theDst.mtime(-10), theDst.meta("a", "b")), false},
		{"unknown metadata at the source", theSrc.hasNoMetadata, false},
		{"unknown metadata of the copy", given(theSrc.hasHeader, theDst.hasNoMetadata), false},
	}.check(t, shared, func(s *scene) any { return s.job.headerDiffs(s.src, s.dst) != "" })
}

func TestCompareHeaders(t *testing.T) {
	redirects := func(s *scene) { s.job.Keep.Redirects = true }
	sceneRows{
		{"equal", given(theSrc.hasHeader, theDst.hasHeader), compare.Equal},
		{"missing header", theSrc.hasHeader, compare.Differs},
		{"surplus header", theDst.hasHeader, compare.Differs},
		{"metadata is not preserved",
			given(theDst.hasHeader, jobDropsMetadata, jobMigrates, theSrc.mtime(-11)), compare.Equal},
		{"newer source", theSrc.at(-1), compare.Equal},
		{"metadata that a copy adds", theDst.mtime(-10), compare.Equal},
		{"links", given(theSrc.hasHeader, theSrc.isLink, theDst.isLink), compare.Equal},
		{"link at the destination", given(theSrc.hasHeader, theDst.isLink), compare.Equal},
		{"other size", given(theSrc.hasHeader, theDst.isLonger), compare.Equal},
		{"folders in a migration", given(theSrc.hasHeader, bothFolders, jobMigrates, jobRefreshes), compare.Differs},
		{"deleted copy", given(afterListing, theDst.isMissing), compare.Differs},
		{"stat fails", theDst.fails("stat"), errInScene},
		{"source without metadata", theSrc.hasNoMetadata, compare.Equal},
		{"copy without metadata", theDst.hasNoMetadata, compare.Equal},
		{"mtime metadata", theSrc.mtime(-11), compare.Equal},
		{"mtime metadata in a migration", given(theSrc.mtime(-11), jobMigrates), compare.Differs},
		{"redirect is not preserved", theSrc.hasRedirect, compare.Equal},
		{"missing redirect", given(theSrc.hasRedirect, redirects), compare.Differs},
		{"equal redirect", given(theSrc.hasRedirect, theDst.hasRedirect, redirects), compare.Equal},
		{"encryption is not preserved", theSrc.usesKMS, compare.Equal},
		{"missing encryption", given(theSrc.usesKMS, jobKeepsEncryption), compare.Differs},
		{"equal encryption", given(theSrc.usesKMS, theDst.usesKMS, jobKeepsEncryption), compare.Equal},
		{"the option sse overrides it", given(theSrc.usesKMS, jobKeepsEncryption, dstHasOptionSSE), compare.Equal},
		{"the server cannot store the header", given(theSrc.hasHeader, dstIsLimited), compare.Equal},
		{"concealed at the source", given(theSrc.concealsHeader, theDst.hasHeader), compare.Equal},
		{"concealed in the copy", given(theSrc.hasHeader, theDst.concealsHeader), compare.Equal},
		{"concealed, and the source is newer",
			given(theSrc.hasHeader, theDst.concealsHeader, theSrc.at(-1)), compare.Differs},
	}.check(t, nil, func(s *scene) any { return valueOr(s.compareHeaders(s.ctx, s.src, s.dst, new(contentCheck))) })
}

func TestOmittedHeaders(t *testing.T) {
	shared := bothStatted
	sceneRows{
		{"none", nil, nil},
		{"redirect", theSrc.hasRedirect, properties.RedirectOmitted},
		{"copied redirect", given(theSrc.hasRedirect, theDst.hasRedirect), nil},
		{"encryption", theSrc.usesKMS, properties.EncryptionOmitted},
		{"requested encryption", given(theSrc.usesKMS, jobKeepsEncryption), properties.ReasonMissing},
	}.check(t, shared, func(s *scene) any {
		if lost := s.job.omittedHeaders(s.src, s.dst); len(lost) > 0 {
			return lost[0].Reason
		}
		return nil
	})
}

func TestCompareRequested(t *testing.T) {
	shared := jobRequestsHeader
	sceneRows{
		{"lacks the header", nil, compare.Differs},
		{"has the header", theDst.hasHeader, compare.Equal},
		{"other content is not replaced for a header", theDst.differs, compare.Equal},
		{"deleted", given(afterListing, theDst.isMissing), compare.Absent},
		{"concealed", theDst.concealsHeader, compare.Differs},
		{"concealed in a later pass", given(theDst.concealsHeader, inSecondPass), compare.Equal},
	}.check(t, shared, func(s *scene) any {
		v, _, err := s.compareRequested(s.ctx, s.src, s.dst, new(contentCheck))
		return valueOr(v, err)
	})
}

func TestCompareTouched(t *testing.T) {
	shared := given(theSrc.isFile, theDst.isStatted)
	sceneRows{
		{"equal MD5", nil, compare.Equal},
		{"other MD5", given(theDst.differs, theDst.mtime(-11)), compare.Differs},
		{"no MD5", theDst.hasNoSums, compare.Differs},
		{"MD5 in the metadata", given(theDst.hasNoSums, theDst.meta(store.MD5Key, "x")), compare.Equal},
		{"file at the destination", given(theDst.isFile, theDst.meta(store.MD5Key, "x")), compare.Differs},
		{"link at the source", theSrc.isLink, compare.Differs},
		{"link at the destination", theDst.standsForLink, compare.Differs},
		{"folder at the destination", theDst.isDir, compare.Differs},
		{"denied stat", theDst.hasNoMetadata, compare.Differs},
		{"outdated time", theDst.mtime(-11), errRewrite},
		{"outdated time of an object",
			given(theDst.mtime(-11), theSrc.with(func(o *sceneSide) { o.mem.Caps.ExactModTime = false })), compare.Equal},
		{"a move would lose the time", jobMoves, errRewrite},
		{"requested values", given(theDst.mtime(-11), jobRequestsHeader), compare.Equal},
	}.check(t, shared, func(s *scene) any {
		v, check, err := s.compareTouched(s.ctx, s.src, s.dst)
		if check.rewrite != nil {
			return errRewrite
		}
		return valueOr(v, err)
	})
}
