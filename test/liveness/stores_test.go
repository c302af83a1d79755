//go:build integration

package liveness

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	appjob "github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// The stores are four servers and a network file system that all nodes have mounted.
var servers = []string{"s1", "s2", "s3", "s4"}

const (
	mount = "mount"

	responseTimeout = time.Minute // as in package wire
	throttledRate   = 20          // the requests per second that a throttling server accepts
)

// zeros is the content of all objects.
var zeros = make([]byte, 2<<20)

// stores holds what the stores have in common. Their buckets belong to the jobs.
type stores struct {
	clock   *clock
	latency time.Duration // of every request
	jobs    sync.Map      // *job by ID
	active  atomic.Pointer[faultSet]

	mu       sync.Mutex
	second   int64          // the Unix time that accepted refers to
	accepted map[string]int // requests by throttling server
}

// faultSet is an immutable list of faults.
type faultSet struct {
	faults   []*fault
	replaced chan struct{} // closed when another set becomes active
}

func newStores(clock *clock, latency time.Duration) *stores {
	s := &stores{clock: clock, latency: latency, accepted: map[string]int{}}
	s.setFaults(nil)
	return s
}

func (s *stores) faults() []*fault { return s.active.Load().faults }

func (s *stores) setFaults(faults []*fault) {
	if old := s.active.Swap(&faultSet{faults, make(chan struct{})}); old != nil {
		close(old.replaced)
	}
}

// accepts counts a request to a throttling server, and reports whether it is within the limit.
func (s *stores) accepts(server string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now := time.Now().Unix(); now != s.second {
		s.second = now
		clear(s.accepted)
	}
	s.accepted[server]++
	return s.accepted[server] <= throttledRate
}

// host is one process's access to the stores. Its methods open, listBuckets and watch stand in for
// those of job.Service.
type host struct {
	*stores
	node    string
	process context.Context // canceled when the process ends
}

// request simulates a round trip, and returns the error that a real provider would.
func (h *host) request(ctx context.Context, op string, to target) error {
	if to.store == mount {
		ctx = context.WithoutCancel(ctx) // Nothing interrupts a file system call.
	}
	if !tick.Sleep(ctx, h.latency) {
		return wire.Wrap(ctx, op, to.key, ctx.Err())
	}
	if err := h.suffer(ctx, op, to); err != nil {
		return err
	}
	return wire.Wrap(h.process, op, to.key, h.process.Err())
}

// suffer applies the active faults to a request.
func (h *host) suffer(ctx context.Context, op string, to target) error {
	set := h.active.Load()
	for _, f := range set.faults {
		if !f.hits(h.node, to) {
			continue
		}
		switch f.effect {
		case refuses:
			return wire.Wrap(ctx, op, to.key, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED})
		case dropsPackets:
			tick.Sleep(ctx, wire.DialTimeout)
			return wire.Wrap(ctx, op, to.key, &net.OpError{Op: "dial", Net: "tcp", Err: os.ErrDeadlineExceeded})
		case hangs:
			var timeout <-chan time.Time
			if to.store != mount {
				timeout = time.After(responseTimeout)
			}
			select {
			case <-set.replaced:
				return h.suffer(ctx, op, to)
			case <-timeout:
			case <-ctx.Done():
			}
			return wire.Wrap(ctx, op, to.key, &net.OpError{Op: "read", Net: "tcp", Err: os.ErrDeadlineExceeded})
		case throttles:
			if !h.accepts(to.store) {
				return errorResponse(op, to.key, http.StatusServiceUnavailable, "SlowDown")
			}
		case fails:
			return errorResponse(op, to.key, http.StatusInternalServerError, "InternalError")
		case denies:
			return permissions.Deny(errorResponse(op, to.key, http.StatusForbidden, "AccessDenied"))
		case rejectsKey:
			return errorResponse(op, to.key, http.StatusForbidden, "InvalidAccessKeyId")
		}
	}
	return nil
}

var permissions = store.Permissions{List: "s3:ListBucket", Read: "s3:GetObject", Write: "s3:PutObject"}

func errorResponse(op, key string, status int, code string) *store.Error {
	return (&wire.ResponseError{Status: status}).Fault(op, key, wire.RuleOfStatus(status), code, "", "", time.Now())
}

// sideError says which of a job's stores has failed.
type sideError struct {
	role store.Role
	err  error
}

func (e *sideError) Error() string { return string(e.role) + ": " + e.err.Error() }
func (e *sideError) Unwrap() error { return e.err }
func (e *sideError) Side() string  { return string(e.role) }

// contact sends the first request to each of a job's stores, with the usual retries. bucket is ""
// for a listing of buckets.
func (h *host) contact(ctx context.Context, j *job, op, bucket string) error {
	check := func(role store.Role, name string) error {
		err := appjob.Diagnostics{}.Requests(nil).Retry(ctx, func() error {
			return wire.FirstContact(h.request(ctx, op, target{store: name, bucket: bucket}))
		})
		if err != nil {
			return &sideError{role, err}
		}
		return nil
	}
	if err := check(store.RoleSource, j.source); err != nil {
		return err
	}
	return check(store.RoleDestination, j.destination)
}

// jobOf returns the simulated job that a stored job, child or follower belongs to.
func (h *host) jobOf(stored *fsm.Job) *job {
	j, _ := h.jobs.Load(stored.Root())
	return j.(*job)
}

func (h *host) open(ctx context.Context, stored *fsm.Job) (*transfer.Job, protocol.Preflight, error) {
	j := h.jobOf(stored)
	b := j.buckets[0]
	if stored.Child != nil {
		b = j.bucket(stored.Child.Bucket.Source)
	} else if stored.IsFollower() && j.allBuckets {
		_, name, _ := strings.Cut(stored.Owner, fsm.ChildSeparator)
		b = j.bucket(name)
	}
	if err := h.contact(ctx, j, "check", b.name); err != nil {
		return nil, protocol.Preflight{}, err
	}
	return h.transferJob(stored.ID, j, b), protocol.Preflight{}, nil
}

// transferJob returns the engine's job for one bucket.
func (h *host) transferJob(id string, j *job, b *bucket) *transfer.Job {
	return &transfer.Job{
		ID: id, Type: transfer.TypeCopy,
		Options: transfer.Options{
			Compare: "size", Verify: "size", Filter: &filter.Filter{}, CutObjects: taskSize.Objects,
			CutBytes: taskSize.Bytes,
		},
		Stores: transfer.Stores{
			Source:         &side{h, j, j.source, b.name, b.source},
			Destination:    &side{h, j, j.destination, b.name, b.destination},
			SourceEndpoint: endpointOf(j.source), DestinationEndpoint: endpointOf(j.destination),
			SourceBucketName: b.name, DestinationBucketName: b.name,
		},
	}
}

func endpointOf(name string) string {
	if name == mount {
		return "file"
	}
	return "s3://" + name + ".invalid"
}

func (h *host) listBuckets(ctx context.Context, stored *fsm.Job) (listing protocol.BucketListing, err error) {
	j := h.jobOf(stored)
	if err := h.contact(ctx, j, "list buckets", ""); err != nil {
		return listing, err
	}
	for _, b := range j.buckets {
		listing.Buckets = append(listing.Buckets, fsm.BucketPair{Source: b.name, Destination: b.name})
	}
	return listing, nil
}

// watch subscribes to a job's changes, until a fault of its source breaks the subscription.
func (h *host) watch(ctx context.Context, stored *fsm.Job, sink change.Sink) error {
	j := h.jobOf(stored)
	if j.kind == polling {
		sink.Unavailable("the source has no events")
		<-ctx.Done()
		return nil
	}
	to := target{store: j.source}
	if !j.allBuckets {
		to.bucket = j.buckets[0].name
	}
	if err := h.request(ctx, "listen", to); err != nil {
		return err
	}
	j.sinks.Store(sink, ctx)
	defer j.sinks.Delete(sink)
	sink.Subscribed(fsm.WatchMinIO, "")
	for tick.Sleep(ctx, 2*time.Second) {
		if err := h.suffer(ctx, "listen", to); err != nil && store.ClassOf(err) != store.Throttled {
			return err
		}
		sink.CaughtUp()
	}
	return nil
}

// side is a job's source or destination bucket, as one process reaches it.
type side struct {
	host          *host
	job           *job
	store, bucket string
	objects       *memory.Bucket
}

func (s *side) request(ctx context.Context, op, key string) error {
	err := s.host.request(ctx, op, target{s.store, s.bucket, key})
	if err == nil {
		s.job.served.Store(true)
	}
	return err
}

func (s *side) Abilities() store.Capabilities {
	if s.store == mount {
		return store.Capabilities{Scheme: "file", Order: store.OrderBytes, ExactModTime: true, MaxKey: 1024}
	}
	return store.Capabilities{Scheme: "s3", Order: store.OrderBytes, ListsByKeys: true, Pinned: true, MaxKey: 1024}
}

func (s *side) Check(ctx context.Context) (time.Time, error) {
	err := s.request(ctx, "check", "")
	return s.host.clock.Now(), wire.FirstContact(err)
}

func (s *side) Close() error { return nil }

func (s *side) describe(o *memory.Object) store.Object {
	described := store.Object{Key: o.Key, Size: int64(len(o.Data)), ModTime: o.Modified.UTC()}
	if s.store != mount {
		described.ETag = strconv.Itoa(len(o.Data)) // Each version has another size.
	}
	return described
}

func (s *side) lookUp(ctx context.Context, op, key string) (store.Object, error) {
	if err := s.request(ctx, op, key); err != nil {
		return store.Object{}, err
	}
	o := s.objects.Get(key)
	if o == nil {
		return store.Object{}, errorResponse(op, key, http.StatusNotFound, "NoSuchKey")
	}
	described := s.describe(o)
	described.Meta = &store.Metadata{}
	return described, nil
}

func (s *side) Stat(ctx context.Context, key string) (store.Object, error) {
	return s.lookUp(ctx, "stat", key)
}

// Open is where a hung source blocks, with the object's buffer already taken. The body never does,
// because the engine reads it under a mutex, and a goroutine that waits for one stops a bubble's time.
func (s *side) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	s.job.firstRead.CompareAndSwap(0, s.host.clock.Now().UnixNano())
	o, err := s.lookUp(ctx, "get", key)
	if err != nil {
		return nil, o, err
	}
	if _, again := s.job.read.LoadOrStore([2]string{s.bucket, key}, true); !again {
		s.job.readNew.Store(true)
	}
	if opts.IfMatch != "" && opts.IfMatch != o.ETag {
		return nil, store.Object{}, errorResponse("get", key, http.StatusPreconditionFailed, "PreconditionFailed")
	}
	if opts.Length < 0 {
		opts.Length = o.Size
	}
	return io.NopCloser(io.LimitReader(blanks{}, min(opts.Length, o.Size-opts.Offset))), o, nil
}

// blanks is an endless stream that leaves the reader's buffer as it is, which is always zeros.
type blanks struct{}

func (blanks) Read(p []byte) (int, error) { return len(p), nil }

func (s *side) Put(ctx context.Context, key string, body store.Body, opts store.PutOptions) (store.Object, error) {
	if body.Bytes == nil {
		if _, err := io.CopyN(io.Discard, body.Reader, body.Size); err != nil {
			return store.Object{}, err
		}
	}
	if err := s.request(ctx, "put", key); err != nil {
		return store.Object{}, err
	}
	if opts.BeforeCommit != nil {
		if err := opts.BeforeCommit(); err != nil {
			return store.Object{}, err
		}
	}
	o := &memory.Object{Key: key, Data: zeros[:body.Size], Modified: s.host.clock.Now()}
	if s.store == mount {
		o.Modified = opts.ModTime
	}
	s.objects.Put(o, nil)
	s.job.writes.Add(1)
	return s.describe(o), nil
}

func (s *side) Delete(context.Context, string) error { return errors.ErrUnsupported }

func (s *side) List(opts store.ListOptions) store.Lister { return &lister{side: s, from: opts.From} }

// lister returns all keys in one page.
type lister struct {
	*side
	from string
	done bool
}

func (l *lister) Next(ctx context.Context) (page []store.Object, err error) {
	if l.done {
		return nil, io.EOF
	}
	if err := l.request(ctx, "list", ""); err != nil {
		return nil, err
	}
	l.done = true
	objects, _ := l.objects.List("", "", -1)
	for _, o := range objects {
		if o.Key >= l.from {
			page = append(page, l.describe(o))
		}
	}
	if len(page) == 0 {
		return nil, io.EOF
	}
	return page, nil
}
