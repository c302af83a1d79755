package objectcopy

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// unansweredSource is a source whose reads end only when they are canceled.
type unansweredSource struct{ store.Source }

func (unansweredSource) Open(ctx context.Context, _ string, _ store.OpenOptions) (io.ReadCloser, store.Object, error) {
	<-ctx.Done()
	return nil, store.Object{}, ctx.Err()
}

func TestEarlyReadServesOnlyTheListedUpload(t *testing.T) {
	at := time.Unix(1000, 0)
	scanned := store.Object{Key: "a", ETag: "1", Size: 4, ModTime: at}
	for name, c := range map[string]struct {
		listed       store.Object
		age          time.Duration
		taken, stays bool
	}{
		"unchanged":      {listed: scanned, age: maxEarlyAge, taken: true},
		"too old":        {listed: scanned, age: maxEarlyAge + 1},
		"another key":    {listed: store.Object{Key: "b", ETag: "1", Size: 4, ModTime: at}, stays: true},
		"another ETag":   {listed: store.Object{Key: "a", ETag: "2", Size: 4, ModTime: at}},
		"another size":   {listed: store.Object{Key: "a", ETag: "1", Size: 5, ModTime: at}},
		"uploaded again": {listed: store.Object{Key: "a", ETag: "1", Size: 4, ModTime: at.Add(time.Second)}},
	} {
		r := &EarlyRead{src: &scanned, began: at}
		r.pending.Store(request.Plain(unansweredSource{}).Source().StartOpen(t.Context(), "a", store.OpenOptions{}))
		taken := r.take(&c.listed, func() time.Time { return at.Add(c.age) }) != nil
		stays := r.take(&scanned, func() time.Time { return at }) != nil
		if taken != c.taken || stays != c.stays {
			t.Errorf("%s: take returned a request: %v, then %v, want %v, then %v", name, taken, stays, c.taken, c.stays)
		}
	}
}
