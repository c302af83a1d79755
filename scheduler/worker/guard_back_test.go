package worker

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestShowsLack(t *testing.T) {
	switched := time.Unix(1_700_000_000, 0)
	before, after := switched.Add(-time.Minute), switched.Add(time.Minute)
	for _, c := range []struct {
		name, id          string
		recorded, written time.Time
		offset            time.Duration
		want              bool
	}{
		{"before the switch", "v", before, before, 0, true},
		{"recorded after it", "v", switched.Add(time.Millisecond), before, 0, false},
		{"written after it", "v", before, after, 0, false},
		{"the store's clock is ahead", "v", before, after, time.Hour, true},
		{"the same null version", store.NullVersion, before, before, 0, true},
		{"another null version", store.NullVersion, before, switched, 0, false},
	} {
		k := filledKey{at: c.recorded.UnixNano(), stored: before.UnixNano()}
		v := &store.Version{ID: c.id, Object: store.Object{ModTime: c.written}}
		if got := (&switchRecords{offset: c.offset}).showsLack(k, v, c.written, switched.UnixNano()); got != c.want {
			t.Errorf("%s: showsLack = %t, want %t", c.name, got, c.want)
		}
	}
}
