//go:build integration

package oss

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/storetest"
)

func TestConformance(t *testing.T) {
	for name, c := range map[string]struct{ path, signature, order string }{
		"bucket": {"", "v4", ""}, "prefix": {"some folder/ü+%/", "v4", "bytes"}, "signature V1": {"a b/", "v1", ""},
		"listings sorted here": {"c/", "v4", "none"},
	} {
		t.Run(name, func(t *testing.T) {
			server, at := newPlace(t)
			var n atomic.Int64
			storetest.Run(t, func(t *testing.T) storetest.Harness {
				own := at
				own.bucket = fmt.Sprintf("bucket-%d", n.Add(1))
				server.NewBucket(own.bucket)
				at := func(role store.Role) store.Destination {
					return openWith(t, own.config(c.path, role, "signature", c.signature, "list_order", c.order))
				}
				return storetest.Harness{NewStore: at, ChecksSums: true}
			})
		})
	}
}
