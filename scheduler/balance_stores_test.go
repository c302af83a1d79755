package scheduler

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// This file simulates the network and the stores for the real engine. Objects have a size, but no content.

const (
	simLatency = 20 * time.Millisecond // of every request
	simBuffer  = 256 << 10             // the bytes that a connection buffers
)

// simSpeed is the speed of a link in bytes per second, which changes once.
type simSpeed struct {
	before, after float64
	changes       time.Duration // since the start of the job
}

// bytesUntil returns the capacity of the link from the start of the job until d.
func (s simSpeed) bytesUntil(d time.Duration) float64 {
	return s.before*min(d, s.changes).Seconds() + s.after*max(0, d-s.changes).Seconds()
}

// simLink is one direction of a node's link. Its streams take turns.
type simLink struct {
	simSpeed
	began  time.Time
	stream float64 // the highest speed of one stream; 0 for no limit
	bytes  atomic.Int64

	mu   sync.Mutex
	free time.Time // when the queued bytes will have passed
}

// pass transfers up to n bytes, and returns how many. It returns early as long as the rest fits into the
// connection's buffer.
func (l *simLink) pass(ctx context.Context, n, rest int64) (int64, error) {
	now, rate := time.Now(), l.before
	if now.Sub(l.began) >= l.changes {
		rate = l.after
	}
	n = min(n, rest, max(32<<10, int64(rate/20)))
	seconds := func(bytes int64, rate float64) time.Duration {
		return time.Duration(float64(bytes) / rate * float64(time.Second))
	}
	l.bytes.Add(n)
	l.mu.Lock()
	if l.free.Before(now) {
		l.free = now
	}
	l.free = l.free.Add(seconds(n, rate))
	wait := l.free.Sub(now) - seconds(min(rest-n, simBuffer), rate)
	l.mu.Unlock()
	if l.stream > 0 {
		wait = max(wait, seconds(n, l.stream))
	}
	return n, simWait(ctx, wait)
}

func simWait(ctx context.Context, d time.Duration) error {
	if d > 0 && !tick.Sleep(ctx, d) {
		return &store.Error{Op: "wait", Class: store.Canceled, Err: context.Cause(ctx)}
	}
	return nil
}

// simBucket is the content of a store.
type simBucket struct {
	mu      sync.Mutex
	objects []store.Object // sorted
	writes  map[string]int
	uploads map[string]map[int]store.Part // by ID, which begins with the key
	created int
}

func (b *simBucket) find(key string) (int, bool) {
	return slices.BinarySearchFunc(b.objects, key, func(o store.Object, key string) int { return strings.Compare(o.Key, key) })
}

func (b *simBucket) write(key string, size int64) store.Object {
	b.mu.Lock()
	defer b.mu.Unlock()
	o := store.Object{Key: key, Size: size, ModTime: time.Now(), ETag: "v1"}
	if i, found := b.find(key); !found {
		b.objects = slices.Insert(b.objects, i, o)
	}
	b.writes[key]++
	return o
}

func newSimBucket() *simBucket {
	return &simBucket{writes: map[string]int{}, uploads: map[string]map[int]store.Part{}}
}

// simStore is a bucket as one node reaches it. It ignores conditions, so that every repeated write counts.
type simStore struct {
	store.Destination
	*simBucket
	down, up *simLink
}

func (simStore) Abilities() store.Capabilities {
	return store.Capabilities{Scheme: "sim", Order: store.OrderBytes, ListsByKeys: true, Pinned: true, MaxKey: 1024}
}

func (simStore) Check(context.Context) (time.Time, error) { return time.Now(), nil }

func (simStore) Close() error { return nil }

func (s simStore) Stat(ctx context.Context, key string) (store.Object, error) {
	err := simWait(ctx, simLatency)
	s.mu.Lock()
	defer s.mu.Unlock()
	if i, found := s.find(key); found {
		return s.objects[i], err
	}
	return store.Object{}, &store.Error{Op: "stat", Key: key, Class: store.NotFound, Err: io.EOF}
}

type simLister struct {
	*simBucket
	opts store.ListOptions
	done bool
}

func (s simStore) List(opts store.ListOptions) store.Lister {
	return &simLister{s.simBucket, opts, false}
}

func (l *simLister) Next(ctx context.Context) ([]store.Object, error) {
	if l.done {
		return nil, io.EOF
	}
	err := simWait(ctx, simLatency)
	l.mu.Lock()
	defer l.mu.Unlock()
	from, _ := l.find(l.opts.From)
	to := min(len(l.objects), from+max(l.opts.First, l.opts.Page))
	if l.opts.First+l.opts.Page == 0 {
		to = min(len(l.objects), from+1000)
	}
	if l.done, l.opts.First = to == len(l.objects), 0; !l.done {
		l.opts.From = l.objects[to].Key
	}
	return slices.Clone(l.objects[from:to]), err
}

func (*simLister) Close() error { return nil }

type simBody struct {
	ctx  context.Context
	link *simLink
	rest int64
}

func (b *simBody) Read(p []byte) (int, error) {
	if b.rest == 0 {
		return 0, io.EOF
	}
	n, err := b.link.pass(b.ctx, int64(len(p)), b.rest)
	b.rest -= n
	return int(n), err
}

func (s simStore) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	o, err := s.Stat(ctx, key)
	if opts.Length < 0 {
		opts.Length = o.Size - opts.Offset
	}
	return io.NopCloser(&simBody{ctx, s.down, opts.Length}), o, err
}

// discarded receives the content of all streams. Nothing is ever written to it.
var discarded = make([]byte, simBuffer)

func (s simStore) receive(ctx context.Context, body store.Body) error {
	for rest, ready := body.Size, int64(len(body.Bytes)); rest > 0; {
		if ready == 0 {
			n, err := body.Reader.Read(discarded)
			if err != nil {
				return err
			}
			ready = int64(n)
		}
		n, err := s.up.pass(ctx, ready, rest)
		if err != nil {
			return err
		}
		rest, ready = rest-n, ready-n
	}
	return simWait(ctx, simLatency)
}

func (s simStore) Put(ctx context.Context, key string, body store.Body, _ store.PutOptions) (store.Object, error) {
	if err := s.receive(ctx, body); err != nil {
		return store.Object{}, err
	}
	return s.write(key, body.Size), nil
}

func (simStore) PartLimits() (smallest, largest int64, limit int) { return 5 << 20, 5 << 30, 10_000 }

func (s simStore) CreateUpload(ctx context.Context, key string, _ store.PutOptions) (string, error) {
	err := simWait(ctx, simLatency)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.created++
	id := fmt.Sprint(key, " ", s.created)
	s.uploads[id] = map[int]store.Part{}
	return id, err
}

func (s simStore) ListUploads(_ context.Context, key string) (all []store.Upload, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id := range s.uploads {
		if strings.HasPrefix(id, key+" ") {
			all = append(all, store.Upload{ID: id})
		}
	}
	return all, nil
}

func (s simStore) UploadPart(ctx context.Context, _, id string, n int, body store.Body) (store.Part, error) {
	if err := s.receive(ctx, body); err != nil {
		return store.Part{}, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.uploads[id][n] = store.Part{Number: n, Size: body.Size, ETag: fmt.Sprint(n)}
	return s.uploads[id][n], nil
}

func (s simStore) ListParts(ctx context.Context, _, id string) ([]store.Part, error) {
	err := simWait(ctx, simLatency)
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.SortedFunc(maps.Values(s.uploads[id]), func(a, b store.Part) int { return a.Number - b.Number }), err
}

// CompleteUpload gives the object the size of the parts that have really arrived.
func (s simStore) CompleteUpload(ctx context.Context, key, id string, _ []store.Part, _ store.PutOptions) (store.Object, error) {
	parts, err := s.ListParts(ctx, key, id)
	size := int64(0)
	for _, p := range parts {
		size += p.Size
	}
	_ = s.AbortUpload(ctx, key, id)
	return s.write(key, size), err
}

func (s simStore) AbortUpload(_ context.Context, _, id string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.uploads, id)
	return nil
}
