package leftbehind

import (
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
)

// CodesOf returns the codes of the reason for a setting's outcome.
func CodesOf(v fsm.BucketSetting) reasoncode.Set { return reasoncode.OfSetting(v.Codes, v.Reason) }

// causeOf returns the cause for a setting that was not copied, and any detail that the cause lacks.
func causeOf(v fsm.BucketSetting) (cause, detail string) {
	codes := CodesOf(v)
	for _, row := range []struct { // The first row that matches is used.
		code          reasoncode.Code
		cause, detail string
	}{
		{reasoncode.OnlyDestination, CauseOnlyDestination, "the source has another value"},
		{reasoncode.PublicDestination, CauseOnlyDestination, v.Reason},
		{reasoncode.Addable, CauseBucketExisted, detailMissing},
		{reasoncode.BucketExisted, CauseBucketExisted, ""},
		{reasoncode.OwnerUnknown, CauseBucketExisted, v.Reason},
		{reasoncode.NotRequested, CauseNotRequested, ""},
		{reasoncode.NeedsVersioning, CauseNeedsVersioning, ""},
		{reasoncode.NeedsTags, CauseNeedsTags, ""},
		{reasoncode.NeedsLocks, CauseNeedsLocks, ""},
		{reasoncode.CoversBackups, CauseCoversBackups, ""},
		{reasoncode.CoversRetained, CauseCoversRetained, ""},
		{reasoncode.StopsWrites, CauseStopsWrites, ""},
		{reasoncode.ServersDiffer, CauseServersDiffer, ""},
		{reasoncode.OtherPrefix, CauseOtherPrefix, ""},
		{reasoncode.Unsupported, CauseUnsupported, v.Reason},
		{reasoncode.SourceUnreadable, CauseUnknown, v.Reason},
		{reasoncode.Differs, CauseDiffers, v.Reason},
	} {
		if codes.Has(row.code) {
			return row.cause, row.detail
		}
	}
	return CauseFailed, v.Reason
}
