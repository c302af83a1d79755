package transfer

import (
	"context"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// partless is a destination whose server turns out to take no parts.
type partless struct{ memstore.Multipart }

func (partless) CreateUpload(_ context.Context, key string, _ store.PutOptions) (string, error) {
	return "", &store.Error{Op: "create upload", Key: key, Class: store.Permanent, Err: store.ErrNoParts}
}

// TestWholeWithoutParts: where the server takes no parts, a large object goes whole.
func TestWholeWithoutParts(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	src.Set("large", make([]byte, 5000))
	b := newBench(t, src, partless{memstore.Multipart{Store: dst}})
	b.n.Tuning.BufferedMax, b.n.Tuning.MultipartMin = 100, 1000
	b.pass()
	b.equal(src, dst)
}
