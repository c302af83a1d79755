package cos

import (
	"context"
	"net/http"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Put implements store.Destination. Of the condition, only absence can be asked for.
func (s *Store) Put(ctx context.Context, key string, body store.Body, opts store.PutOptions) (store.Object, error) {
	return s.PutWith(ctx, key, body, opts, wire.PutDialect{
		Meta: s.setMeta, Condition: setCondition, Send: s.Calls.SendWithMD5, Sums: s.sumsOf,
	})
}

func setCondition(h http.Header, c store.Condition) {
	if c.Absent {
		h["X-Cos-Forbid-Overwrite"] = []string{"true"}
	}
}
