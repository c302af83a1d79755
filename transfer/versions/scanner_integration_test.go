//go:build integration

package versions_test

import (
	"context"
	"runtime"
	"strconv"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// longKey is a bucket with one key, whose n versions are generated on demand.
type longKey struct {
	model
	n    int
	peak int64 // the largest live heap seen during a request, in bytes
}

func (l *longKey) ListVersions(_ context.Context, q store.VersionQuery) (page store.VersionPage, _ error) {
	l.requests++
	if l.requests%200 == 0 {
		l.peak = max(l.peak, liveHeap())
	}
	if q.KeyMarker != "" && q.IDMarker == "" {
		return page, nil
	}
	start, _ := strconv.Atoi(q.IDMarker)
	page.Entries = make([]store.Version, min(q.Max, l.n-start))
	for i := range page.Entries {
		page.Entries[i] = numbered(start + i)
	}
	page.Truncated, page.NextKey, page.NextID = start+q.Max < l.n, "k", strconv.Itoa(start+q.Max)
	return page, nil
}

func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestHeavyMillionVersionsNeedLittleMemory(t *testing.T) {
	bucket, before := &longKey{n: 1_000_000}, liveHeap()
	scanner := versions.NewScanner(bucket, versions.Options{})
	defer scanner.Close()
	h, err := scanner.Next(t.Context())
	must(t, err)
	next := bucket.n
	for v, err := range h.Oldest(t.Context()) {
		if err != nil || v.ID != strconv.Itoa(next) {
			t.Fatalf("Oldest yields %q, %v; want version %d", v.ID, err, next)
		}
		next--
	}
	if grown := bucket.peak - before; next != 0 || grown > 4<<20 || bucket.requests > 2100 {
		t.Errorf("%d versions were left out, with %d bytes and %d requests; want 0, with at most 4 MiB and 2100",
			next, grown, bucket.requests)
	}
}
