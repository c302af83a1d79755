package transfer

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestNoTimeOutweighsMD5s: the listed MD5 of the source is provisional, the destination's differs, and a recorded time says "equal".
func TestNoTimeOutweighsMD5s(t *testing.T) {
	src, dst := manyObjects(3, 100), memstore.New()
	b := newBench(t, src, dst)
	b.job.Keep.AlwaysMTime = true
	b.pass()
	dst.Mu.Lock()
	altered := dst.Objects["k0001"]
	altered.Data[5] ^= 1
	altered.Sums, altered.ETag = store.Checksums{MD5: "0123456789abcdef"}, "altered"
	dst.Mu.Unlock()
	listed, err := src.List(store.ListOptions{}).Next(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	from := listed[1]
	from.Sums.Provisional = true
	found, err := dst.Stat(t.Context(), "k0001")
	if err != nil {
		t.Fatal(err)
	}
	if v, err := b.n.detachedEnv(b.job, &Task{}, request.NoLease{}).compareObjects(t.Context(), &from, &found); v != compare.Differs || err != nil {
		t.Errorf("verdict %d, %v; want that they differ", v, err)
	}
}
