//go:build integration

package uss

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/storetest"
)

func TestConformance(t *testing.T) {
	for name, path := range map[string]string{"service": "", "prefix": "some folder/ü+%/"} {
		t.Run(name, func(t *testing.T) {
			server, at := newPlace(t)
			var n atomic.Int64
			storetest.Run(t, func(t *testing.T) storetest.Harness {
				own := at
				own.bucket = fmt.Sprintf("service-%d", n.Add(1))
				server.NewBucket(own.bucket)
				return storetest.Harness{
					NewStore: func(role store.Role) store.Destination {
						return openWith(t, own.config(path, role))
					},
					ChecksSums: true, KeepsUploads: true,
				}
			})
		})
	}
}
