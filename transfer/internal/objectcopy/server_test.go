package objectcopy

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestConfirmBeforeServerCopy(t *testing.T) {
	shared := theSrc.isCorrupt
	sceneRows{
		{"corrupt source", nil, store.Mismatch},
		{"intact source", theSrc.holds("data"), nil},
		{"nothing is replaced", theDst.isMissing, nil},
		{"verify: size", verifyBy("size"), nil},
		{"empty", given(theSrc.holds(""), theSrc.gets(0, "stat")), nil},
		{"no checksum", given(theSrc.hasNoSums, nothingIsRead), nil},
		{"the listed ETag is no MD5",
			given(afterListing, theSrc.with(func(o *sceneSide) { o.Sums = store.Checksums{} })), nil},
		{"no ETag of the store is one", theDst.isCorrupt, nil},
		{"too large to read", given(theSrc.size(maxConfirmRead+1), nothingIsRead), nil},
	}.check(t, shared, func(s *scene) any { return serverCopier{copier: s.copier()}.confirmBeforeServerCopy(s.ctx) })
}
