package request

import (
	"context"
	"io"

	"github.com/bucketbrigade/brigade/transfer/internal/blame"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// ranged passes the writes of a store.Ranged through the layers.
type ranged struct {
	store.Ranged
	to Store
}

func (r *ranged) WriteAt(p []byte, off int64) (int, error) {
	r.to.startWait(OpUploadPart)
	n, err := r.Ranged.WriteAt(p, off)
	r.to.endWait()
	r.to.transferred(n, true)
	return n, err
}

func (r *ranged) Commit(ctx context.Context) (store.Object, error) {
	return once(ctx, r.to, OpCommit, r.Ranged.Commit)
}

// Stream is content that is read from one store while it is written to another.
type Stream interface {
	io.Reader
	// Finish is called when the write has returned. It returns the read error, if any.
	Finish() error
}

// send makes a call that writes body. If reading the body fails, it returns that error, and the
// layers do not count it as a failure of the store.
func send[T any](ctx context.Context, s Store, op Op, body store.Body, call func(context.Context, store.Body) (T, error)) (result T, err error) {
	stream, _ := body.Reader.(Stream)
	if err := s.refusal(op); err != nil {
		if stream != nil {
			_ = stream.Finish() // Nothing has been read.
		}
		return result, err
	}
	if stream != nil {
		body.Reader = &sentReader{stream, s}
	}
	began := s.begin(op)
	result, err = call(s.client.WithHooks(ctx), body)
	if stream == nil {
		s.transferred(len(body.Bytes), true)
	} else if readErr := stream.Finish(); readErr != nil {
		s.end(op, began, Canceled(readErr))
		return result, readErr
	}
	s.endCall(Call{Op: op, Err: err, Sent: body.Size}, began)
	return result, err
}

// sentReader counts the bytes that a store takes from a Stream.
type sentReader struct {
	from Stream
	to   Store
}

func (r *sentReader) Read(p []byte) (int, error) {
	// While this read runs, the call is waiting for the other store rather than this one.
	r.to.stack.waits.add(-1)
	defer r.to.stack.waits.add(1)
	object := r.to.client.object
	object.wait(-1, 0)
	n, err := r.from.Read(p)
	if err == nil || err == io.EOF {
		object.wait(1, blame.DestinationWrite)
	} else {
		object.wait(1, 0) // The failure is the source's.
	}
	r.to.transferred(n, true)
	return n, err
}

// ReadFull fills p from r, a body returned by Open. It fails once the lease is lost.
func (s Store) ReadFull(r io.Reader, p []byte) (int, error) {
	s.stack.waits.add(1)
	defer s.stack.waits.add(-1)
	n, err := io.ReadFull(s.fenced(r), p)
	s.transferred(n, false)
	return n, err
}

// Read makes one read from r, a body returned by Open.
func (s Store) Read(r io.Reader, p []byte) (int, error) {
	s.startWait(OpGet)
	n, err := r.Read(p)
	s.endWait()
	s.transferred(n, false)
	s.client.claim.Transferred(n, false)
	limit.ReportProgress(s.client.task.lease, n)
	return n, err
}

// Reader wraps r, a body returned by Open. Reads fail once the lease is lost. Unlike ReadFull and
// Read, they are not counted when determining the job's bottleneck.
func (s Store) Reader(r io.Reader) io.Reader {
	return &receivedReader{s.fenced(r), s}
}

type receivedReader struct {
	r    fencedReader
	from Store
}

func (r *receivedReader) Read(p []byte) (int, error) {
	n, err := r.r.Read(p)
	r.from.transferred(n, false)
	return n, err
}

// fencedReader checks the lease before each read, and reports progress to it.
type fencedReader struct {
	r      io.Reader
	lease  limit.Lease
	claim  *limit.Claim
	object *Object
	kind   blame.Kind
}

func (s Store) fenced(r io.Reader) fencedReader {
	return fencedReader{r, s.client.task.lease, s.client.claim, s.client.object, s.stack.kindOf(OpGet)}
}

func (f fencedReader) Read(p []byte) (int, error) {
	if err := f.lease.Check(); err != nil {
		return 0, err
	}
	if f.claim.Abandoned() {
		return 0, limit.ErrStopped
	}
	f.object.wait(1, f.kind)
	n, err := f.r.Read(p)
	f.object.wait(-1, 0)
	f.claim.Transferred(n, false)
	limit.ReportProgress(f.lease, n)
	return n, err
}

// transferred reports bytes of content to the layers and to the job's Traffic.
func (s Store) transferred(n int, sent bool) {
	if n <= 0 {
		return
	}
	for _, l := range s.stack.layers {
		l.Transferred(n, sent)
	}
	if sent {
		s.client.claim.Transferred(n, true)
		limit.ReportProgress(s.client.task.lease, n)
	}
	switch traffic := s.client.task.job.Traffic; {
	case traffic == nil:
	case sent:
		traffic.BytesWritten.Add(int64(n))
	case s.readsBack:
		traffic.ReadBack.Add(int64(n))
	default:
		traffic.BytesRead.Add(int64(n))
	}
}
