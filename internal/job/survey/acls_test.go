package survey

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// aclStore has public objects under the prefix public.
type aclStore struct {
	*memstore.Store
	public string
	err    error
	reads  atomic.Int32
}

func (s *aclStore) Detail(_ context.Context, key string, _ store.Details, m *store.Metadata) ([]store.Loss, error) {
	s.reads.Add(1)
	if s.err == nil && strings.HasPrefix(key, s.public) {
		m.Access = store.AccessPublicRead
	}
	return nil, s.err
}

func TestSampleOfACLs(t *testing.T) {
	large := map[string]int{"app/archive/": 2500, "app/images/": 2, "app/logs/": 2500, "backup/": 1500, "web/": 1}
	for name, c := range map[string]struct {
		folders         map[string]int
		public          string
		err             error
		found, complete bool
		reads           int32
	}{
		"small":              {folders: map[string]int{"": 3}, public: "none", complete: true, reads: 3},
		"private":            {folders: large, public: "none", reads: maxSampled},
		"last folder":        {folders: large, public: "web/", found: true, reads: maxSampled},
		"between large ones": {folders: large, public: "app/images/", found: true, reads: maxSampled},
		"denied":             {folders: map[string]int{"": 20}, err: errDenied, reads: sampleConcurrency},
	} {
		t.Run(name, func(t *testing.T) {
			s := &aclStore{Store: memstore.New(), public: c.public, err: c.err}
			s.Caps.Access, s.Caps.ListsByKeys = true, true
			for folder, n := range c.folders {
				for i := range n {
					s.Set(fmt.Sprint(folder, i), nil)
				}
			}
			once := func(_ context.Context, operation func() error) error { return operation() }
			p := Pair{Source: NewBucket(s, once), Destination: NewBucket(memstore.New(), once)}
			spec := &fsm.Spec{Type: fsm.TypeCopy, Buckets: fsm.BucketsSpec{LateSettings: fsm.LateAtCutover}}
			for pass := range 2 {
				got := p.sampleACLs(t.Context(), spec)
				if (got.Public > 0) != c.found || got.Complete != c.complete {
					t.Errorf("pass %d: sampleACLs() = %+v, want public objects = %t, complete = %t", pass, got, c.found, c.complete)
				}
				p.Previous = &fsm.Survey{ACLs: got}
			}
			if n := s.reads.Load(); n != c.reads {
				t.Errorf("two passes read %d ACLs, want %d", n, c.reads)
			}
		})
	}
}
