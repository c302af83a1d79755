package survey

import (
	"context"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// tiersLifetime is how long the buckets of a job share one response.
const tiersLifetime = time.Minute

// TierCache lets the buckets of a job share the list of the source server's storage tiers. It is safe
// for concurrent use. The zero value is ready to use, and a nil *TierCache caches nothing.
type TierCache struct{ reads sync.Map }

// tierReader returns the names of a server's tiers.
type tierReader = func() ([]string, error)

// read returns the result of read, or a recent one for the same key.
func (c *TierCache) read(key string, read tierReader) ([]string, error) {
	if c == nil {
		return read()
	}
	shared, found := c.reads.LoadOrStore(key, sync.OnceValues(read))
	if !found {
		time.AfterFunc(tiersLifetime, func() { c.reads.Delete(key) })
	}
	return shared.(tierReader)()
}

// tiers asks a MinIO server for its storage tiers (ListTierHandler in https://github.com/minio/minio), and
// returns the first names. key identifies the job and the server.
func (b *Bucket) tiers(ctx context.Context, key string) (fact fsm.Fact, names []string) {
	fact = b.ask(func() (_ bool, err error) {
		names, err = b.Tiers.read(key, func() (names []string, err error) {
			var tiers []struct{ Name string }
			err = callAdmin(ctx, b.store, store.AdminRequest{Path: "tier"}, &tiers)
			for _, tier := range tiers[:min(len(tiers), fsm.MaxTiers)] {
				names = append(names, clip.Fit(tier.Name, maxWord, "…"))
			}
			return names, err
		})
		return len(names) > 0, err
	})
	return fact, names
}
