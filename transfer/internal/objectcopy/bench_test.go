package objectcopy

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/blame"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/internal/uploadstate"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const benchSlots = 4

// copyBench is a node with small sizes, a lease and the options of a job. It copies one object at a time.
type copyBench struct {
	t         testing.TB
	node      *Node
	memory    *limit.BufferPool
	job       *Options
	learned   Learned
	inherited []uploadstate.Upload
	started   time.Time
	committer uploadLog

	mu    sync.Mutex
	lost  error // the result of checking the lease
	slept []time.Duration
}

// newCopyBench returns a bench on which objects from 1,000 bytes on are sent in parts of 100 bytes.
func newCopyBench(t testing.TB, src store.Source, dst store.Destination) *copyBench {
	b := &copyBench{t: t, memory: limit.NewBufferPool(8 << 20)}
	b.node = &Node{
		Tuning: &limit.Tuning{BufferedMax: 64, MultipartMin: 1000, PartSize: 100, PartUnit: 10, PartMin: 50, PartMax: 2560, StreamBuffer: 32},
		Slots:  limit.NewSlots(benchSlots), Meter: new(request.Meter), Log: slog.New(slog.DiscardHandler), Now: time.Now, Sleep: b.sleep,
	}
	b.job = &Options{
		Rules: properties.Rules{Source: src, Destination: dst, Metadata: true},
		JobID: "job", Verify: "checksum", Order: new(listing.Fallback),
	}
	return b
}

func (b *copyBench) sleep(ctx context.Context, d time.Duration) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.slept = append(b.slept, d)
	return ctx.Err()
}

func (b *copyBench) Check() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.lost
}

func (b *copyBench) Stopping() <-chan struct{} { return nil }

// fence takes the lease away.
func (b *copyBench) fence() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lost = fmt.Errorf("deadline passed: %w", limit.ErrFenced)
}

// env returns the environment of a copy under a lease.
func (b *copyBench) env(lease limit.Lease) Env {
	n := b.node
	config := request.Config{
		Now: n.Now, Jitter: func() float64 { return 0.5 }, Sleep: n.Sleep, Log: n.Log, Meter: n.Meter,
		Slots: n.Slots, Memory: b.memory, MinBodies: 1,
	}
	stores := request.Job{
		ID: b.job.JobID, Key: b.job, Writes: true, Blame: new(blame.Tracker),
		Source: request.Side{Store: b.job.Source}, Destination: request.Side{Store: b.job.Destination},
	}
	return Env{
		Options: b.job, Node: n, Learned: &b.learned, Requests: request.NewClient(config, stores, lease), Lease: lease,
		TaskID: 7, Started: b.started, Uploads: &b.committer, Inherited: b.inherited,
	}
}

// copy copies one object, and checks that its slots and memory have been released.
func (b *copyBench) copy(ctx context.Context, src store.Object, dst *store.Object) Result {
	b.t.Helper()
	slots := b.node.Slots
	if err := slots.Acquire(ctx, b.job.JobID); err != nil {
		b.t.Fatal(err)
	}
	res := copyObject(ctx, b.env(b), src, dst)
	slots.Release(b.job.JobID)
	if slots.InUse() != 0 {
		b.t.Fatal("slots were not given back")
	}
	if b.memory.InUse() != 0 || b.memory.Waiting() != 0 {
		b.t.Fatal("memory was not given back")
	}
	return res
}

// copyObject copies one object. The caller holds a slot.
func copyObject(ctx context.Context, env Env, src store.Object, dst *store.Object) Result {
	res, _ := Copy(ctx, env, Request{Source: &src, Existing: dst})
	return res
}

// uploadLog records the uploads that a copy committed.
type uploadLog struct {
	mu    sync.Mutex
	log   []string
	open  map[string]uploadstate.Upload
	plans []uploadstate.Upload
	err   error
}

func (l *uploadLog) commit(what string, u uploadstate.Upload) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil {
		return l.err
	}
	if l.open == nil {
		l.open = map[string]uploadstate.Upload{}
	}
	l.log = append(l.log, what)
	switch what {
	case "close":
		delete(l.open, u.Key)
	case "plan":
		l.plans = append(l.plans, u)
		l.open[u.Key] = u
	default:
		l.open[u.Key] = u
	}
	return nil
}

func (l *uploadLog) PlanUpload(_ context.Context, u uploadstate.Upload) error {
	return l.commit("plan", u)
}

func (l *uploadLog) OpenUpload(_ context.Context, u uploadstate.Upload) error {
	return l.commit("open", u)
}

func (l *uploadLog) CloseUpload(_ context.Context, key string) error {
	return l.commit("close", uploadstate.Upload{Key: key})
}

// left is the uploads that stay committed, as the next owner's task would bring them along.
func (l *uploadLog) left() []uploadstate.Upload {
	l.mu.Lock()
	defer l.mu.Unlock()
	var out []uploadstate.Upload
	for _, u := range l.open {
		out = append(out, u)
	}
	return out
}

// content returns size bytes that are the same for the same seed.
func content(size int, seed uint64) []byte {
	r := rand.New(rand.NewPCG(seed, 1))
	p := make([]byte, size)
	for i := range p {
		p[i] = byte(r.Uint32())
	}
	return p
}

// copied fails the test unless the object arrived equal and nothing is left behind.
func (b *copyBench) copied(res Result, src, dst *memstore.Store, key string) {
	b.t.Helper()
	if res.Outcome != record.Copied || res.Err != nil {
		b.t.Fatalf("outcome %s, error %v", res.Outcome, res.Err)
	}
	if !bytes.Equal(src.Data(key), dst.Data(key)) {
		b.t.Fatalf("content of %q differs", key)
	}
	b.clean(src, dst)
}

// clean fails the test if anything is left behind.
func (b *copyBench) clean(stores ...*memstore.Store) {
	b.t.Helper()
	for _, s := range stores {
		if left := s.Leftovers(); left != "" {
			b.t.Fatalf("left behind: %s", left)
		}
	}
	if left := b.committer.left(); len(left) > 0 {
		b.t.Fatalf("committed uploads left: %+v", left)
	}
}

// way is one pair of stores and so one way to copy.
type way struct {
	name     string
	src, dst *memstore.Store
	from     store.Source
	to       store.Destination
}

// ways returns fresh stores for every way there is.
func ways() []way {
	mem := func(name string, dst *memstore.Store, to store.Destination) way {
		s := memstore.New()
		return way{name, s, dst, s, to}
	}
	plain, parts, ranged, copier := memstore.New(), memstore.New(), memstore.NewDisk(), memstore.New()
	fromDisk, toParts := memstore.NewDisk(), memstore.New()
	disk1, disk2 := memstore.NewDisk(), memstore.NewDisk()
	return []way{
		mem("plain", plain, plain),
		mem("parts", parts, memstore.Multipart{Store: parts}),
		mem("disk", ranged.Store, ranged),
		mem("server-side", copier, memstore.Copier{Multipart: memstore.Multipart{Store: copier}, Limit: 500}),
		{"disk to parts", fromDisk.Store, toParts, fromDisk, memstore.Multipart{Store: toParts}},
		{"disk to disk", disk1.Store, disk2.Store, disk1, disk2},
	}
}

// sizes are the edges of every way.
func sizes() []int {
	s := []int{0, 1, 31, 32, 33, 63, 64, 65, 100, 499, 500, 501, 999, 1000, 1001, 1099, 1100, 1101, 2500, 5000}
	slices.Sort(s)
	return s
}

type testStore interface {
	store.Destination
	Mem() *memstore.Store
}
