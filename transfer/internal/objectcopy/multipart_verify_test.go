package objectcopy

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// sceneUploader is a destination that wants certain checksums.
type sceneUploader struct {
	memstore.Multipart
	kinds store.SumKinds
}

func (u sceneUploader) WantSums() store.SumKinds { return u.kinds }

func dstWants(kinds store.SumKinds) uploadFact {
	return func(m *multipart) {
		to := sceneUploader{m.uploader.(memstore.Multipart), kinds}
		m.uploader, m.Options.Destination = to, to
	}
}

func TestNeedsWholeSum(t *testing.T) {
	wholeMax := func(n int64) uploadFact { return func(m *multipart) { m.Node.Tuning.WholeMax = n } }
	uploadRows{
		{"MD5", nil, nil, true},
		{"SHA-256", srcReports(store.Checksums{SHA256: "sum"}), nil, true},
		{"SHA-1", srcReports(store.Checksums{SHA1: "sum"}), nil, true},
		{"no checksum", theSrc.hasNoSums, nil, false},
		{"also CRC64NVME", srcReports(store.Checksums{MD5: "sum", CRC64NVME: "sum"}), nil, false},
		{"also CRC64ECMA", srcReports(store.Checksums{MD5: "sum", CRC64ECMA: "sum"}), nil, false},
		{"also CRC32C", srcReports(store.Checksums{MD5: "sum", CRC32C: "sum"}), nil, false},
		{"also CRC32", srcReports(store.Checksums{MD5: "sum", CRC32: "sum"}), nil, false},
		{"also QETag", srcReports(store.Checksums{MD5: "sum", QETag: "sum"}), nil, false},
		{"by size", verifyBy("size"), nil, false},
		{"server-side", nil, partsAreCopied, false},
		{"too large", nil, wholeMax(3), false},
		{"no limit", nil, wholeMax(0), true},
	}.check(t, nil, wholeMax(4), func(m *multipart) any { return m.needsWholeSum() })
}

func TestMayOmitSum(t *testing.T) {
	allowed := dstWants(store.SumKinds{MD5: true, ReplacesParts: true})
	hasFailed := func(m *multipart) {
		allowed(m)
		m.Learned.noteUnannouncedFailure(m.Node.Now())
	}
	uploadRows{
		{"allowed", nil, allowed, true},
		{"by size", verifyBy("size"), allowed, false},
		{"no MD5", nil, dstWants(store.SumKinds{ReplacesParts: true}), false},
		{"parts are final", nil, dstWants(store.SumKinds{MD5: true}), false},
		{"required", nil, dstWants(store.SumKinds{MD5: true, ReplacesParts: true, Announced: true}), false},
		{"has just failed", nil, hasFailed, false},
		{"a replacement", hasOldCopy, allowed, false},
	}.check(t, theDst.isMissing, nil, func(m *multipart) any { return m.part(0, m.Requests).mayOmitSum() })
}

func hasOldCopy(s *scene) { s.sides[theDst].missing = false }

func TestStreamsAsSafely(t *testing.T) {
	returned := func(sums store.Checksums) uploadFact {
		return func(m *multipart) { m.Learned.partsReturned.Observe(sums, sums) }
	}
	uploadRows{
		{"no checksum was returned", nil, nil, false},
		{"an MD5 was", nil, returned(store.Checksums{MD5: "sum"}), true},
		{"a CRC was", nil, returned(store.Checksums{CRC32C: "sum"}), true},
		{"by size", verifyBy("size"), nil, true},
		{"hashed in order", verifyBy("size"), partsInOrder, false},
		{"checksum required", verifyBy("size"), dstWants(store.SumKinds{Announced: true}), false},
		{"replacement by a file", given(hasOldCopy, theSrc.isFile), returned(store.Checksums{CRC32C: "sum"}), false},
	}.check(t, theDst.isMissing, nil, func(m *multipart) any { return m.part(0, m.Requests).streamsAsSafely() })
}

func TestCheckPartResponse(t *testing.T) {
	same, other := store.Checksums{MD5: "md5"}, store.Checksums{MD5: "other"}
	for _, row := range []struct {
		name, verify string
		returned     store.Checksums
		needsMD5     bool
		want         any // the checksum that verified the part, or an error class
		learns       bool
	}{
		{"equal", "checksum", same, false, "md5", true},
		{"different", "checksum", other, false, store.Mismatch, false},
		{"different, by size", "size", other, false, "md5", false},
		{"no checksum", "checksum", store.Checksums{}, false, "", false},
		{"the needed MD5", "checksum", same, true, "md5", true},
		{"lacks the needed MD5", "checksum", store.Checksums{}, true, store.Permanent, false},
	} {
		m := newScene(t, verifyBy(row.verify)).upload()
		sender := m.part(0, m.Requests)
		sender.needsMD5 = row.needsMD5
		err := sender.checkResponse(store.Part{Number: 1, Sums: row.returned}, same)
		if got := valueOr(m.provenBy[0], err); !isWanted(got, row.want) {
			t.Errorf("%s: checkResponse() = %v, want %v", row.name, got, row.want)
		}
		if accepted := m.parts[0].Number != 0; accepted != (err == nil) {
			t.Errorf("%s: checkResponse() = %v, but accepted = %t", row.name, err, accepted)
		}
		if got := m.returned.MD5(); got != row.learns {
			t.Errorf("%s: returned.MD5() = %t, want %t", row.name, got, row.learns)
		}
	}
}

func TestConfirmCopiedParts(t *testing.T) {
	copied := func(data string) uploadFact { return func(m *multipart) { m.res.Sums = memstore.Sums([]byte(data)) } }
	changed := given(afterListing, theSrc.isLonger)
	uploadRows{
		{"equal", theSrc.gets(0, "stat"), copied("data"), "md5"},
		{"different", nil, copied("DATA"), store.Mismatch},
		{"different, by size", given(verifyBy("size"), changed), copied("DATA"), store.Changed},
		{"no checksum", nil, nil, ""},
		{"no checksum, changed", changed, nil, store.Changed},
		{"no checksum, new key", given(theDst.isMissing, theSrc.gets(0, "stat")), nil, ""},
	}.check(t, nil, nil, func(m *multipart) any {
		err := m.confirmCopiedParts(t.Context())
		return valueOr(m.copiedProof, err)
	})
}

func TestFindCompleted(t *testing.T) {
	rewritten := given(afterListing, theDst.at(1))
	sceneRows{
		{"the response was lost", rewritten, int64(4)},
		{"the old object has the same content", nil, errUploadGone},
		{"no object", theDst.isMissing, errUploadGone},
		{"another object", given(rewritten, theDst.differs), errUploadGone},
		{"stat fails", theDst.fails("stat"), errInScene},
	}.check(t, nil, func(s *scene) any {
		dst, err := s.upload().findCompleted(s.ctx, errorOfClass(store.NotFound))
		return valueOr(dst.Size, err)
	})
}

func TestVerifyByParts(t *testing.T) {
	etag := func(etag string) sceneFact { return theDst.with(func(o *sceneSide) { o.Sums.PartsMD5 = etag }) }
	corrupt := given(theDst.isCorrupt, etag("other-2"))
	for _, row := range (uploadRows{
		{"the expected ETag", given(etag("sent-2"), nothingIsRead), nil, "md5"},
		{"no multipart ETag", nothingIsRead, nil, "md5"},
		{"by size", verifyBy("size"), nil, ""},
		{"already verified", corrupt, func(m *multipart) { m.res.SentChecked = "crc32c" }, "crc32c"},
		{"a part is unverified", corrupt, func(m *multipart) { m.provenBy[0] = "" }, ""},
		{"other ETag, intact", etag("other-2"), nil, "md5"},
		{"other ETag, corrupt", corrupt, nil, store.Mismatch},
		{"ETags are known to be opaque", corrupt, func(m *multipart) { m.Learned.noteOpaquePartETag() }, "md5"},
		{"archived", given(corrupt, theDst.returns("open", errorOfClass(store.Archived))), nil, "md5"},
		{"reading is denied", given(corrupt, theDst.denies("open")), nil, "md5"},
		{"reading fails", given(corrupt, theDst.fails("open")), nil, errInScene},
	}) {
		sceneRows{{row.name, row.fact, row.want}}.check(t, nil, func(s *scene) any {
			sent := func(m *multipart) { m.provenBy, m.res.Sums.PartsMD5 = []string{"md5", "md5"}, "sent-2" }
			m := s.upload(partsHold("data"), sent, row.upload)
			err := m.verifyByParts(s.ctx, *s.dst)
			if damaged := m.verifier.damaged != nil; damaged != (store.ClassOf(err) == store.Mismatch) {
				t.Errorf("%s: verifyByParts() = %v, but damaged = %t", row.name, err, damaged)
			}
			return valueOr(m.res.SentChecked, err)
		})
	}
}

func TestNeedsNewUpload(t *testing.T) {
	for failure, want := range map[error]bool{
		nil:                          false,
		errInScene:                   false,
		errorOfClass(store.Mismatch): true,
		errUploadGone:                true,
		store.ErrUploadConflict:      true,
	} {
		if got := needsNewUpload(failure); got != want {
			t.Errorf("needsNewUpload(%v) = %t, want %t", failure, got, want)
		}
	}
}
