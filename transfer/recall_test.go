package transfer

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestOldTimesNeedTheRecord(t *testing.T) {
	// The copy is that of another file, whose time is in its metadata.
	shared := given(inSecondPass, theSrc.isFile, theDst.differs, theDst.mtime(-11))
	sceneRows{
		{"as recorded", given(recordShows(Unchanged), theDst.gets(0, "stat")), record.Skipped},
		{"rolled back", recordShows(Altered), record.Copied},
		{"not seen by the previous pass", recordShows(Unrecorded), record.Copied},
		{"the record is lost, but the time matches", given(recordShows(Unrecorded), theDst.mtime(-10)), record.Skipped},
	}.check(t, shared, func(s *scene) any { return s.outcome() })
}

func TestAReplacedSourceIsComparedByContent(t *testing.T) {
	// Both versions of the source have the time of the file, whose ctime is later than their uploads.
	shared := given(inSecondPass, theDst.isFile, theDst.at(-10), theDst.ctime(-2), recordShows(SourceReplaced))
	sceneRows{
		{"other content", theDst.differs, record.Copied},
		{"the same content", nil, record.Skipped},
		{"only chmod", given(recordShows(Altered), nothingIsRead), record.Skipped},
	}.check(t, shared, func(s *scene) any { return s.outcome() })
}

func TestAnUnreadableCopyIsNotJudgedByOldTimes(t *testing.T) {
	sceneRows{
		{"as recorded", recordShows(Unchanged), compare.Equal},
		{"first seen", recordShows(Unrecorded), compare.Equal},
		{"rolled back", recordShows(Altered), compare.Differs},
		{"an older version", recordShows(SourceReplaced), compare.Differs},
	}.check(t, noCommonSum, func(s *scene) any {
		v, _, _, err := s.compareDenied(s.ctx, s.src, s.dst, errDeniedInScene)
		return valueOr(v, err)
	})
}
