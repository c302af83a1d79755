package gatecheck

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
)

// openUploads is a bucket's uploads. The parts of one without an entry in idle cannot be listed.
type openUploads struct {
	uploads []s3.OpenUpload
	idle    map[string]time.Duration // by key
}

func (o openUploads) OpenUploads(context.Context) ([]s3.OpenUpload, error) {
	return slices.Clone(o.uploads), nil
}

func (o openUploads) UploadIdle(_ context.Context, u s3.OpenUpload) (time.Duration, error) {
	idle, listed := o.idle[u.Key]
	if !listed {
		return 0, &store.Error{Class: store.Permanent}
	}
	return idle, nil
}

func TestOldestActiveUpload(t *testing.T) {
	const s = time.Second
	bucket := openUploads{
		uploads: []s3.OpenUpload{
			{Key: "busy", Age: 10 * s}, {Key: "ancient", Age: time.Hour}, {Key: "paused", Age: 30 * s},
			{Key: "abandoned", Age: 70 * s}, {Key: "encrypted", Age: 8 * s},
		},
		idle: map[string]time.Duration{"busy": 2 * s, "ancient": time.Hour, "paused": 20 * s, "abandoned": 65 * s},
	}
	for _, c := range []struct {
		query     client.GateQuery
		want      string
		abandoned int
	}{
		{client.GateQuery{}, "paused", 1},
		{client.GateQuery{MaxIdleSeconds: 3}, "busy", 2},
		{client.GateQuery{MaxIdleSeconds: 1}, "encrypted", 3},
		{client.GateQuery{MaxAgeSeconds: 15}, "busy", 0},
	} {
		oldest, abandoned, err := searchOf(c.query).oldestActive(t.Context(), bucket)
		if err != nil || oldest == nil {
			t.Fatalf("oldestActive(%+v) = %v, %v, want an upload", c.query, oldest, err)
		}
		if oldest.Key != c.want || abandoned != c.abandoned {
			t.Errorf("oldestActive(%+v) = %s, %d, want %s, %d", c.query, oldest.Key, abandoned, c.want, c.abandoned)
		}
	}
}
