package jobservice

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"sort"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const manyKeys = 1_000_000

// hugeStore lists manyKeys generated keys.
type hugeStore struct {
	store.Destination
	key     func(int) string // must be ascending
	stallAt int              // the index at which a listing blocks until it is canceled
	listed  atomic.Int64
}

func (s *hugeStore) List(opts store.ListOptions) store.Lister {
	return &hugeLister{s, sort.Search(manyKeys, func(i int) bool { return s.key(i) >= opts.From }), cmp.Or(opts.Page, 1000)}
}

type hugeLister struct {
	store      *hugeStore
	next, size int
}

func (l *hugeLister) Close() error { return nil }

func (l *hugeLister) Next(ctx context.Context) (page []store.Object, err error) {
	if l.next == manyKeys {
		return nil, io.EOF
	}
	if l.next >= l.store.stallAt {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	for ; l.next < manyKeys && len(page) < l.size; l.next++ {
		page = append(page, store.Object{Key: l.store.key(l.next), Size: 1})
	}
	l.store.listed.Add(int64(len(page)))
	return page, nil
}

// serviceWith returns a service in which every local source is s.
func serviceWith(t *testing.T, s *hugeStore) *Service {
	env := testEnv()
	env.Own = &store.Guard{}
	files := env.Stores["file"]
	open := files.Open
	files.Open = func(ctx context.Context, cfg store.Config) (store.Destination, error) {
		opened, err := open(ctx, cfg)
		if cfg.Role != store.RoleSource {
			return opened, err
		}
		s.Destination = opened
		return s, err
	}
	env.Stores = store.Registry{"file": files}
	return &Service{Env: env, Machine: machineAt(t, fsm.MaxLevel)}
}

func TestBrowsePagesThroughAMillionKeys(t *testing.T) {
	for _, perDirectory := range []int{1, 7, 200, 4000, manyKeys} {
		s := &hugeStore{stallAt: manyKeys, key: func(i int) string { return fmt.Sprintf("%07d/%07d", i/perDirectory, i) }}
		if perDirectory == 1 {
			s.key = func(i int) string { return fmt.Sprintf("%07d", i) }
		}
		svc, request := serviceWith(t, s), client.Browse{Location: t.TempDir()}
		for seen := 0; seen < 300; {
			d, err := svc.Browse(t.Context(), request)
			if listed := s.listed.Swap(0); err != nil || listed > 21_000 || len(d.Entries) == 0 {
				t.Fatalf("%d per directory: Browse() = %v, %v after %d keys; want entries after at most 21,000", perDirectory, d, err, listed)
			}
			for _, e := range d.Entries {
				if want := fmt.Sprintf("%07d", seen); strings.TrimSuffix(e.Key, "/") != want {
					t.Fatalf("%d per directory: entry = %q, want %q", perDirectory, e.Key, want)
				}
				seen++
			}
			if last := seen == manyKeys/perDirectory; last != (d.Next == "") {
				t.Fatalf("%d per directory: Next = %q after %d entries, want none only at the end", perDirectory, d.Next, seen)
			} else if last {
				break
			}
			request.Continue = d.Next
		}
	}
}

func TestPlanIsPartialWhenTimeRunsOut(t *testing.T) {
	svc := serviceWith(t, &hugeStore{stallAt: 2000, key: func(i int) string { return fmt.Sprintf("%07d", i) }})
	request := client.PlanRequest{Job: map[string]any{"source.url": t.TempDir(), "destination.url": t.TempDir()}}
	for limit := 100 * time.Millisecond; limit < time.Minute; limit *= 4 {
		p, _, err := svc.planUntil(t.Context(), request, time.Now().Add(limit))
		if err != nil || !p.Partial {
			t.Fatalf("planUntil() = %+v, %v; want a partial plan", p, err)
		}
		if p.Copy.Objects > 0 {
			return
		}
	}
	t.Error("the plan has no objects, want those that were listed in time")
}
