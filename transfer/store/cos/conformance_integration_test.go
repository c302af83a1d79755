//go:build integration

package cos

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/test/fakes/cos"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/storetest"
)

func TestConformance(t *testing.T) {
	for name, c := range map[string]struct {
		folder string
		kind   cos.Kind
		zones  string
	}{
		"bucket": {}, "prefix": {folder: "some folder/ü+%/"}, "several zones": {folder: "z/", kind: cos.Kind{ManyZones: true}, zones: "true"},
	} {
		t.Run(name, func(t *testing.T) {
			server, at := newPlace(t)
			var n atomic.Int64
			storetest.Run(t, func(t *testing.T) storetest.Harness {
				own := at
				own.bucket = fmt.Sprintf("bucket%d-1250000000", n.Add(1))
				server.NewBucketOf(own.bucket, c.kind)
				return storetest.Harness{
					NewStore: func(role store.Role) store.Destination {
						return openWith(t, own.config(c.folder, role, "multi_az", c.zones))
					},
					ChecksSums: true,
					Refuses: func(key string) string {
						if err := checkKey(c.folder + key); err != nil {
							return err.Error()
						}
						return ""
					},
				}
			})
		})
	}
}
