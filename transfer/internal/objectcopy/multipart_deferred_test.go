package objectcopy

import (
	"bytes"
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// replacingStore allows parts to be sent again, and counts how they arrive.
type replacingStore struct {
	memstore.Multipart
	kinds store.SumKinds
	// onBare, if set, changes the response for a part that arrived without an MD5.
	onBare             func(store.Part) (store.Part, error)
	announced, bare    atomic.Int64 // parts with and without an MD5
	buffered, streamed atomic.Int64 // parts sent from memory and from a reader
}

func newReplacingStore() *replacingStore {
	return &replacingStore{Multipart: memstore.Multipart{Store: md5Destination.create()}, kinds: store.SumKinds{MD5: true, ReplacesParts: true}}
}

func (s *replacingStore) WantSums() store.SumKinds { return s.kinds }

func (s *replacingStore) UploadPart(ctx context.Context, key, id string, n int, body store.Body) (store.Part, error) {
	part, err := s.Multipart.UploadPart(ctx, key, id, n, body)
	if body.Bytes != nil {
		s.buffered.Add(1)
	} else {
		s.streamed.Add(1)
	}
	if body.Sums.MD5 != "" {
		s.announced.Add(1)
		return part, err
	}
	s.bare.Add(1)
	if err == nil && s.onBare != nil {
		return s.onBare(part)
	}
	return part, err
}

// copyFrom copies an object from memory, four parts at a time, and checks the copy and its proof.
func (s *replacingStore) copyFrom(t *testing.T, from sourceKind) (parts int64) {
	t.Helper()
	src := from.create(t)
	b := newCopyBench(t, src, s)
	inMemory(b)
	res := b.copy(t.Context(), src.Listed("k"), nil)
	if res.Outcome != record.Copied || res.SourceChecked != from.proof || res.SentChecked == "" || !bytes.Equal(s.Data("k"), src.Data("k")) {
		t.Fatalf("copy() = %+v, want an intact copy with both sides checked, the source by %s", res, from.proof)
	}
	return int64(res.Parts)
}

func TestCorruptPartWithADeferredMD5IsReplaced(t *testing.T) {
	for _, from := range []sourceKind{etagSource, etagCRC32Source, md5Source} {
		t.Run(from.name, func(t *testing.T) {
			to := newReplacingStore()
			to.Fail(memstore.Fault{Op: "part", Nth: 12, Flip: true})
			parts := to.copyFrom(t, from)
			if bare, all := to.bare.Load(), to.bare.Load()+to.announced.Load(); bare < 8 || all != parts+1 {
				t.Errorf("sent %d parts, %d of them without an MD5; want %d and at least 8", all, bare, parts+1)
			}
		})
	}
}

func TestMD5IsNotDeferredWhereItIsNeeded(t *testing.T) {
	for name, tc := range map[string]struct {
		from  sourceKind
		kinds store.SumKinds
	}{
		"parts cannot be replaced": {etagSource, store.SumKinds{MD5: true}},
		"a checksum is required":   {etagSource, store.SumKinds{MD5: true, ReplacesParts: true, Announced: true}},
		"the source has a CRC":     {etagCRCSource, store.SumKinds{MD5: true, ReplacesParts: true}},
	} {
		to := newReplacingStore()
		to.kinds = tc.kinds
		to.copyFrom(t, tc.from)
		if n := to.bare.Load(); n != 0 {
			t.Errorf("%s: sent %d parts without an MD5, want none", name, n)
		}
	}
}

func TestUnverifiedPartsAreSentAgainWithTheirMD5(t *testing.T) {
	for name, tc := range map[string]struct {
		sums store.Checksums
		err  error
	}{
		"no MD5":    {},
		"wrong MD5": {sums: memstore.Sums(nil)},
		"rejected":  {err: memstore.Error("part", "k", store.Permanent, "bad request")},
		"failed":    {err: memstore.Error("part", "k", store.Transient, "internal error")},
		"throttled": {err: memstore.Error("part", "k", store.Throttled, "slow down")},
		"denied":    {err: memstore.Error("part", "k", store.Auth, "denied by policy")},
	} {
		to := newReplacingStore()
		to.onBare = func(p store.Part) (store.Part, error) {
			p.Sums = tc.sums
			return p, tc.err
		}
		parts := to.copyFrom(t, etagSource)
		if to.bare.Load() == 0 || to.announced.Load() != parts {
			t.Errorf("%s: sent %d parts without an MD5 and %d with one, want some and %d", name, to.bare.Load(), to.announced.Load(), parts)
		}
	}
}

func TestMD5IsDeferredAgainAfterTheAnnouncePeriod(t *testing.T) {
	src, to := etagSource.create(t), newReplacingStore()
	var spoiled atomic.Bool
	to.onBare = func(p store.Part) (store.Part, error) {
		if !spoiled.Swap(true) {
			p.Sums = memstore.Sums(nil)
		}
		return p, nil
	}
	b := newCopyBench(t, src, to)
	inMemory(b)
	start := time.Now()
	for _, tc := range []struct {
		after    time.Duration
		deferred bool
	}{{0, true}, {announcePeriod - time.Second, false}, {announcePeriod, true}} {
		b.node.Now = func() time.Time { return start.Add(tc.after) }
		res := b.copy(t.Context(), src.Listed("k"), nil)
		if deferred := to.bare.Swap(0) > 0; res.Outcome != record.Copied || deferred != tc.deferred {
			t.Errorf("after %v: copy() = %s, %v with deferred MD5s: %v; want copied and %v", tc.after, res.Outcome, res.Err, deferred, tc.deferred)
		}
	}
}
