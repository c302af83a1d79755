package transfer

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestDecideChange(t *testing.T) {
	var sampled bool
	sample := func(*scene) { sampled = true }
	always := given(sample, compareBy("always"))
	sameTick := given(bothFiles, theDst.at(-10), theDst.differs)
	shared := func(*scene) { sampled = false }
	sceneRows{
		{"equal", nil, record.Skipped},
		{"absent", given(theDst.isMissing, jobRefreshes), compare.Absent},
		{"rewritten within one tick", sameTick, compare.Differs},
		{"a sampled key trusts the time", given(sameTick, sample), record.Skipped},
		{"missing", given(sameTick, compareBy("missing")), record.Skipped},
		{"already compared", given(bothFiles, compareBy("checksum"), theDst.gets(1, "open")), record.Skipped},
		{"links", given(bothFiles, theSrc.isLink, theDst.isLink, nothingIsRead), record.Skipped},
		{"new headers", given(theSrc.hasHeader, jobRefreshes), compare.Differs},
		{"new headers without a refresh", theSrc.hasHeader, record.Skipped},
		{"always", compareBy("always"), compare.Differs},
		{"always, sampled", always, record.Skipped},
		{"always, sampled without checksums", given(always, noCommonSum), record.Skipped},
		{"always, sampled link", given(always, theSrc.isLink, theSrc.size(0)), record.Skipped},
		{"always, other checksum", given(always, theDst.differs), compare.Differs},
		{"always, other size", given(always, noCommonSum, theDst.isLonger), compare.Differs},
		{"always, absent", given(always, theDst.isMissing), compare.Absent},
		{"sampled, other time", given(sample, bothFiles), compare.Differs},
	}.check(t, shared, func(s *scene) any {
		it := s.item()
		it.sampled = sampled
		done, err := it.worker.decideChange(s.ctx, it)
		if done == nil {
			return valueOr(it.verdict, err)
		}
		return done.Record.Outcome
	})
}
