//go:build integration

package transfer

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// batchCounter counts the objects that a real server has deleted in batches.
type batchCounter struct {
	store.Destination
	store.BatchDeleter
	deleted atomic.Int64
}

func (s *batchCounter) DeleteBatch(ctx context.Context, objects []*store.Object) ([]error, error) {
	errs, err := s.BatchDeleter.DeleteBatch(ctx, objects)
	for _, err := range errs {
		if err == nil {
			s.deleted.Add(1)
		}
	}
	return errs, err
}

func TestDeletionsOnMinIO(t *testing.T)     { testDeletionsOn(t, servers.StartMinIO(t), true) }
func TestDeletionsOnVersityGW(t *testing.T) { testDeletionsOn(t, servers.StartVersityGW(t), false) }

func testDeletionsOn(t *testing.T, server *servers.S3Server, batches bool) {
	for _, versioned := range []bool{false, true} {
		t.Run(fmt.Sprint("versioned ", versioned), func(t *testing.T) {
			b := newBucketBench(t, server, false)
			bucket, _, _ := strings.Cut(b.dst.(store.PathBacked).Place(), "/")
			if versioned {
				b.must(account.New(server).SetVersioning(t.Context(), bucket, account.Enabled))
			}
			counter := &batchCounter{Destination: b.dst, BatchDeleter: b.dst.(store.BatchDeleter)}
			b.job.Destination = counter
			now := time.Now()
			b.n.Now = func() time.Time { return now } // No check becomes too old on a busy machine.

			// "tail" and "line\nend" are what a careless server would make of two other keys.
			kept := []string{"line\nend", "tail", "z-back", "z-changed"}
			extra := append(numberedKeys("dir/", 10), `<a b="c">&'+%41`, "tail ", "line\rend", "日本語")
			b.put(b.src, "old", kept[:2]...)
			b.put(b.dst, "old", slices.Concat(kept, extra)...)
			b.job.PassStart = now.Add(time.Hour)
			b.pass()
			b.put(b.src, "old", "z-back")
			b.put(b.dst, "new", "z-changed")
			list := b.toDelete[0]
			if done, err := b.one(&Task{ID: 900, Kind: List, Delete: true, Segment: list, EndLine: list.Lines}); !done || err != nil {
				t.Fatalf("one() = %v, %v; want true, nil", done, err)
			}
			left, err := b.dst.List(store.ListOptions{Page: 100}).Next(t.Context())
			b.must(err)
			if !slices.EqualFunc(left, kept, func(o store.Object, key string) bool { return o.Key == key }) {
				t.Errorf("the destination holds %+v, want %q", left, kept)
			}
			if n := counter.deleted.Load(); n > 0 != batches || b.totals.Deleted != int64(len(extra)) || b.totals.Undeleted != 0 {
				t.Errorf("totals = %+v with %d objects in batches; want %d deleted, and batches = %v", b.totals, n, len(extra), batches)
			}
			if versioned {
				page, err := b.dst.(store.VersionSource).ListVersions(t.Context(), store.VersionQuery{Prefix: "dir/"})
				if err != nil || len(page.Entries) != 20 {
					t.Errorf("ListVersions() = %+v, %v; want one version and one marker for each of 10 keys", page, err)
				}
			}
		})
	}
}
