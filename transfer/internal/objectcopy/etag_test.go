package objectcopy

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/limit"
)

func TestLostChecksum(t *testing.T) {
	sha256 := func(o *sceneSide) { o.Sums.SHA256 = "x" }
	sha1 := func(o *sceneSide) { o.Sums.SHA1 = "x" }
	shared := given(jobMigrates, theSrc.isS3, theDst.isS3)
	sceneRows{
		{"none", nil, 0},
		{"SHA-256 lost", theSrc.with(sha256), 1},
		{"SHA-256 kept", given(theSrc.with(sha256), theDst.with(sha256)), 0},
		{"SHA-1 lost", theSrc.with(sha1), 1},
		{"SHA-1 kept", given(theSrc.with(sha1), theDst.with(sha1)), 0},
		{"other source", given(theSrc.with(sha1), theSrc.isURL), 0},
		{"other destination", given(theSrc.with(sha1), theDst.isFile), 0},
	}.check(t, shared, func(s *scene) any { return len(s.job.lostChecksum(s.src, s.dst)) })
}

func TestPartsThreshold(t *testing.T) {
	usual := limit.DefaultTuning().MultipartMin
	parts := theSrc.with(func(o *sceneSide) { o.Sums.PartsMD5 = "x-2" })
	shared := theDst.isS3
	sceneRows{
		{"ordinary job", nil, usual},
		{"ordinary job, multipart source", parts, usual},
		{"migration", jobMigrates, int64(maxSinglePut + 1)},
		{"migration, multipart source", given(jobMigrates, parts), int64(1)},
		{"history, multipart source", given(singleVersions, parts), int64(1)},
		{"the ETag is no MD5", given(jobMigrates, theSrc.etag("e")), usual},
		{"no MD5", given(jobMigrates, theSrc.hasNoSums), usual},
		{"own threshold", given(jobMigrates, func(s *scene) { s.job.PartsFrom = usual }), usual},
		{"own part size", given(jobMigrates, func(s *scene) { s.job.PartSize = usual }), usual},
		{"the server has other ETags anyway", given(jobMigrates, dstIsLimited), usual},
	}.check(t, shared, func(s *scene) any { return s.copier().partsThreshold() })
}
