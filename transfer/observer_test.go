package transfer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// heard notes what an Observer is told.
type heard struct {
	mu       sync.Mutex
	requests map[string]int // endpoint, operation and class
	retries  map[store.Class]int
	read     map[string]int
	wrote    map[string]int
}

func newHeard() *heard {
	return &heard{requests: map[string]int{}, retries: map[store.Class]int{}, read: map[string]int{}, wrote: map[string]int{}}
}

func (h *heard) Requested(endpoint, operation string, class store.Class, _ time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.requests[fmt.Sprintf("%s %s %s", endpoint, operation, class)]++
}

func (h *heard) Retried(class store.Class) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.retries[class]++
}

func (h *heard) Read(endpoint string, bytes int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.read[endpoint] += bytes
}

func (h *heard) Wrote(endpoint string, bytes int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.wrote[endpoint] += bytes
}

// TestWatcher: whoever watches hears of every request of a task, by endpoint and class, of each further attempt, and of bytes.
func TestWatcher(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	src.Set("a", []byte("hello"))
	src.Set("b", []byte("world!"))
	dst.Fail(memstore.Fault{Op: "put", Times: 2, Err: memstore.Error("put", "a", store.Throttled, "planned")})
	b := newBench(t, src, dst)
	b.job.SourceEndpoint, b.job.DestinationEndpoint = "mem://a", "mem://b"
	h := newHeard()
	b.n.Watcher = h
	b.pass()
	for request, want := range map[string]int{"mem://b put ": 2, "mem://b put throttled": 2, "mem://a get ": 2} {
		if h.requests[request] != want {
			t.Errorf("%q %d times, want %d: %v", request, h.requests[request], want, h.requests)
		}
	}
	if h.requests["mem://a list "] == 0 || h.requests["mem://b list "] == 0 {
		t.Errorf("no listings: %v", h.requests)
	}
	for request := range h.requests {
		if request[0] == ' ' {
			t.Errorf("%q is of no endpoint", request)
		}
	}
	if h.retries[store.Throttled] != 2 || len(h.retries) != 1 {
		t.Errorf("retries = %v, want only 2 throttled", h.retries)
	}
	if h.read["mem://a"] != 11 || h.wrote["mem://b"] < 11 || len(h.read)+len(h.wrote) != 2 {
		t.Errorf("read %v, wrote %v", h.read, h.wrote)
	}
	if jobs := b.n.hub.Jobs(); len(jobs) != 0 {
		t.Errorf("jobs remembered after the task: %v, want none", jobs)
	}
}

// TestWatcherBlamesTheRightSide: a source that breaks off in the middle of a stream is no failure of the destination.
func TestWatcherBlamesTheRightSide(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	src.Set("a", make([]byte, 100_000))
	src.Fail(memstore.Fault{Op: "open", Body: true, At: 50_000, Err: memstore.Error("read", "a", store.Transient, "planned")})
	b := newBench(t, src, dst)
	b.n.Tuning.BufferedMax = 10
	b.job.SourceEndpoint, b.job.DestinationEndpoint = "mem://a", "mem://b"
	h := newHeard()
	b.n.Watcher = h
	b.pass()
	if h.requests["mem://b put transient"] != 0 || h.requests["mem://b put canceled"] != 1 || h.requests["mem://b put "] != 1 || h.retries[store.Transient] != 1 {
		t.Errorf("requests = %v, retries = %v; want 1 canceled put, 1 successful put, no transient put and 1 transient retry", h.requests, h.retries)
	}
}

// TestObservedClasses: the end of a listing is no failure, and a lost lease is none of the store's.
func TestObservedClasses(t *testing.T) {
	h := newHeard()
	s := memstore.New()
	n := &Engine{Now: time.Now, Watcher: h, Slots: limit.NewSlots(1), Memory: limit.NewBufferPool(0)}
	job := &Job{Stores: Stores{Source: s, SourceEndpoint: "mem"}}
	var c request.Client
	for range 2 { // by two tasks
		var release func()
		c, release = n.openClient(job, request.NoLease{})
		defer release()
	}
	for _, err := range []error{nil, io.EOF, fmt.Errorf("stop: %w", ErrFenced), &store.Error{Class: store.NotFound}} {
		got := listing.SingleKey(c.Source(), "k").Call(t.Context(), request.OpStat, func(context.Context) error { return err })
		if !errors.Is(got, err) {
			t.Errorf("Call() = %v, want it to wrap %v", got, err)
		}
	}
	want := map[string]int{"mem stat ": 2, "mem stat canceled": 1, "mem stat not found": 1}
	if !maps.Equal(h.requests, want) {
		t.Errorf("%v, want %v", h.requests, want)
	}
}
