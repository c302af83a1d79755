//go:build integration

package bos

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/test/fakes/bos"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/storetest"
)

func TestConformance(t *testing.T) {
	for name, c := range map[string]struct{ path, token, multiAZ string }{
		"bucket": {"", "", "false"}, "prefix": {"some folder/ü+%/", "", "false"}, "session": {"a b/", "token-of/a session+", "false"}, "several zones": {"z/", "", "true"},
	} {
		t.Run(name, func(t *testing.T) {
			server, at := newPlaceWith(t, bos.Options{Token: c.token, MultiAZ: c.multiAZ == "true"})
			var n atomic.Int64
			storetest.Run(t, func(t *testing.T) storetest.Harness {
				own := at
				own.bucket = fmt.Sprintf("bucket-%d", n.Add(1))
				server.NewBucket(own.bucket)
				return storetest.Harness{
					NewStore: func(role store.Role) store.Destination {
						return openWith(t, own.config(c.path, role, "multi_az", c.multiAZ))
					},
					ChecksSums: true,
				}
			})
		})
	}
}
