package oss

import (
	"context"
	"net/http"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Put implements store.Destination. Of the condition, only absence can be asked for.
func (s *Store) Put(ctx context.Context, key string, body store.Body, opts store.PutOptions) (store.Object, error) {
	return s.PutWith(ctx, key, body, opts, wire.PutDialect{
		Meta: setMeta, Condition: setCondition, Send: s.Calls.SendWithMD5,
		Sums: func(h http.Header) store.Checksums { return s.sumsOf(h, typeNormal) },
	})
}

func setCondition(h http.Header, c store.Condition) {
	if c.Absent {
		h["X-Oss-Forbid-Overwrite"] = []string{"true"}
	}
}
