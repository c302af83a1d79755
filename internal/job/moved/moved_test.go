package moved

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

type memorySpool map[[32]byte][]byte

func (s memorySpool) Put(_ context.Context, data []byte) ([32]byte, error) {
	s[sha256.Sum256(data)] = data
	return sha256.Sum256(data), nil
}

func (s memorySpool) Get(_ context.Context, name [32]byte) ([]byte, error) { return s[name], nil }

// pages lists objects seven at a time.
type pages struct {
	store.Lister
	rest []store.Object
}

func (p *pages) Next(context.Context) (page []store.Object, err error) {
	if len(p.rest) == 0 {
		return nil, io.EOF
	}
	n := min(7, len(p.rest))
	page, p.rest = p.rest[:n], p.rest[n:]
	return page, nil
}

// TestListingShowsTheLatestObjectOfEachKey uses sizes to tell where an object comes from.
func TestListingShowsTheLatestObjectOfEachKey(t *testing.T) {
	for seed, presentOneIn := range []int{1, 3, 500, 1 << 30} {
		random := rand.New(rand.NewPCG(uint64(seed), 0)) //nolint:gosec // not a secret
		var records []record.Record
		var present []store.Object
		want := map[string]int64{}
		for i := range 3 * blockObjects {
			key := fmt.Sprintf("k%04d", i)
			for size := range random.Int64N(3) { // The newest record comes first.
				records = append(records, record.Record{Key: key, Outcome: record.Moved, Size: size + 1, At: time.Unix(100-size, 0)})
				want[key] = 1
			}
			records = append(records, record.Record{Key: key, Outcome: record.Unmoved, Size: 9, At: time.Unix(200, 0)})
			if random.IntN(presentOneIn) == 0 {
				present, want[key] = append(present, store.Object{Key: key, Size: 5}), 5
			}
		}
		spool := memorySpool{}
		data, _ := record.Encode(records)
		name, _ := spool.Put(t.Context(), data)
		at := &fsm.Destination{At: fsm.Location{Path: []byte("to/")}}
		mover := Mover{fsm.Writer{
			Moves:        true,
			MovedRecords: fsm.MovedRecords{Moved: []fsm.Segment{{Name: name[:], Lines: int64(len(records))}}},
		}, at}
		set, err := Accounting{Spool: spool}.load(t.Context(), &fsm.Ends{Destination: at.At}, []Mover{mover}, toVerify)
		if err != nil {
			t.Fatal(err)
		}
		keys := slices.Sorted(maps.Keys(want))
		for l := (&lister{Lister: &pages{rest: present}, source: &source{moved: set}}); ; {
			page, err := l.Next(t.Context())
			if errors.Is(err, io.EOF) {
				break
			}
			for _, o := range page {
				if len(keys) == 0 || o.Key != keys[0] || o.Size != want[o.Key] {
					t.Fatalf("seed %d: listed %s with size %d, want %q with its latest size", seed, o.Key, o.Size, keys[:min(1, len(keys))])
				}
				keys = keys[1:]
			}
		}
		if len(keys) > 0 {
			t.Errorf("seed %d: the listing ended before %s", seed, keys[0])
		}
	}
}

func TestUnsettledObjectsAreProtected(t *testing.T) {
	records := []record.Record{
		{Key: "copied", Outcome: record.Copied}, {Key: "skipped", Outcome: record.Skipped}, {Key: "moved", Outcome: record.Moved},
		{Key: "reused", Outcome: record.Unmoved, How: record.HowOnlyCopy},
		{Key: "unmoved", Outcome: record.Unmoved}, {Key: "failed", Outcome: record.Failed},
	}
	spool := memorySpool{}
	data, _ := record.Encode(records)
	name, _ := spool.Put(t.Context(), data)
	ends := &fsm.Ends{Destination: fsm.Location{Path: []byte("to/")}}
	w := fsm.Writer{Moves: true, MovedRecords: fsm.MovedRecords{Unsettled: []fsm.Segment{{Name: name[:], Lines: int64(len(records))}}}}
	all := []*fsm.Destination{{At: ends.Destination, Writers: []fsm.Writer{w}}}
	movers := Movers(all, &ends.Destination, func(w fsm.Writer) fsm.Writer { return w })
	work := &transfer.Job{Type: transfer.TypeCopy}
	if err := (Accounting{Spool: spool, Job: &fsm.Job{}}).Account(t.Context(), work, ends, movers); err != nil || work.OnlyCopy == nil {
		t.Fatalf("Account() = %v, want it to set OnlyCopy", err)
	}
	for i, r := range records {
		if got, want := work.OnlyCopy(&store.Object{Key: r.Key}), i < 4; got != want {
			t.Errorf("OnlyCopy(%s) = %v, want %v", r.Key, got, want)
		}
	}
}
