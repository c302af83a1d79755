package transfer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// byBoth is the Record.Sent value for objects that were compared byte for byte.
var byBoth = record.CheckReadBoth.With("every byte")

// mismatchAt is the error that stops a byte-for-byte comparison at the offset of the first
// difference.
type mismatchAt struct{ at int64 }

// Error implements error.
func (o *mismatchAt) Error() string {
	return fmt.Sprintf("content differs at byte offset %d", o.at)
}

// readBoth compares two objects of equal size byte for byte, ignoring the checksums that their
// stores report. Large objects are read in concurrent ranges. It returns the checksum of the
// content, or the first difference that it finds.
func (c contentReader) readBoth(ctx context.Context, src, dst *store.Object) (sum store.Checksums, other *mismatchAt, err error) {
	plan := c.engine.rereadPlan(src)
	sums := make([]store.Part, plan.n)
	err = c.inParallel(ctx, plan.n, func(ctx context.Context, requests request.Client, i int) error {
		// An object that is read in a single range is allowed to finish, as a copy would be.
		if plan.n > 1 && c.stopping() {
			return ErrStopped
		}
		off, length := plan.span(i)
		var found *mismatchAt
		err := requests.RetryRead(ctx, func() (err error) {
			sums[i], found, err = c.readRange(ctx, src, dst, off, length)
			return err
		})
		if err == nil && found != nil {
			return found
		}
		return err
	})
	if err != nil && !errors.As(err, &other) {
		return sum, nil, err
	}
	// A source file that was modified during the read does not count as a difference.
	if err := c.checkSourceUnchanged(ctx, src); err != nil || other != nil {
		return sum, other, err
	}
	return checksum.CombineParts(sums), nil, nil
}

// rereadPlan divides an object into ranges to read concurrently. An object that is small or does
// not support range reads gets a single range.
func (e *Engine) rereadPlan(o *store.Object) partPlan {
	if o.OneStream || o.Size < e.Tuning.MultipartMin {
		return partPlan{size: o.Size, part: o.Size, n: 1}
	}
	const most = 10_000
	return cutParts(o.Size, max(e.Tuning.PartSize, ceilDiv(o.Size, most)))
}

// checkSourceUnchanged stats the source again if it does not support conditional reads, and returns
// an error of class Changed if its size or time differs.
func (c contentReader) checkSourceUnchanged(ctx context.Context, src *store.Object) error {
	if c.job.Source.Abilities().Pinned {
		return nil
	}
	now, err := c.statSource(ctx, src)
	if err != nil {
		return sourceErr(err)
	}
	if now.Size != src.Size || !now.ModTime.Equal(src.ModTime) {
		return &store.Error{Op: "verify", Key: src.Key, Class: store.Changed, Err: errors.New("the source changed while it was being read")}
	}
	return nil
}

// readRange reads the same range from the source and the destination concurrently, and compares the
// bytes.
func (c contentReader) readRange(ctx context.Context, src, dst *store.Object, off, length int64) (sum store.Part, other *mismatchAt, err error) {
	buf, err := c.engine.Memory.Get(ctx, 2*c.engine.Tuning.StreamBuffer)
	if err != nil {
		return sum, nil, fmt.Errorf("wait for a buffer: %w", err)
	}
	defer c.engine.Memory.Put(buf)
	half := len(buf) / 2
	mine := &rangeReader{s: c.requests.Source(), o: src, buf: buf[:half]}
	theirs := &rangeReader{s: c.requests.Destination(), o: dst, buf: buf[half:]}
	defer mine.close()
	defer theirs.close()
	h := checksum.NewHasher(checksum.Set{CRC64NVME: true})
	each := func(work func(r *rangeReader) error) error {
		var beside sync.WaitGroup
		var failed error
		beside.Go(func() { failed = store.CatchPanic(func() error { return work(theirs) }) })
		err := sourceErr(store.CatchPanic(func() error { return work(mine) }))
		beside.Wait()
		if err == nil && failed != nil {
			err = readBackError(failed)
		}
		return err
	}
	if err := each(func(r *rangeReader) error { return r.open(ctx, off, length) }); err != nil {
		return sum, nil, err
	}
	for h.Size() < length {
		want := int(min(int64(half), length-h.Size()))
		if err := each(func(r *rangeReader) error { return r.fill(ctx, want) }); err != nil {
			return sum, nil, err
		}
		if !bytes.Equal(mine.buf[:want], theirs.buf[:want]) {
			return sum, &mismatchAt{off + h.Size() + int64(firstDifference(mine.buf[:want], theirs.buf[:want]))}, nil
		}
		h.Add(mine.buf[:want])
		c.progress.read(want)
	}
	return store.Part{Size: length, Sums: h.Sums()}, nil, nil
}

// firstDifference returns the index of the first byte that differs between two slices of equal
// length.
func firstDifference(a, b []byte) int {
	for i := range a {
		if a[i] != b[i] {
			return i
		}
	}
	return len(a)
}

// rangeReader reads a range of an object from one store, one buffer at a time.
type rangeReader struct {
	s       request.Store
	o       *store.Object
	buf     []byte
	body    io.ReadCloser // nil until open succeeds
	content io.Reader     // wraps body
}

func (r *rangeReader) open(ctx context.Context, off, length int64) (err error) {
	opts := store.OpenOptions{Offset: off, Length: length, IfMatch: r.o.ETag, Size: r.o.Size}
	if length == r.o.Size {
		opts = store.OpenOptions{Length: -1, IfMatch: r.o.ETag}
	}
	body, _, err := r.s.Open(ctx, r.o.Name(), opts)
	if err != nil {
		return err
	}
	r.body, r.content = body, r.s.Reader(body)
	return nil
}

func (r *rangeReader) close() {
	if r.body != nil {
		_ = r.body.Close() // the body was only read, so the error is irrelevant
	}
}

// fill reads exactly want bytes into r.buf.
func (r *rangeReader) fill(ctx context.Context, want int) error {
	for have := 0; have < want; {
		m, err := r.content.Read(r.buf[have:want])
		have += m
		if stop := r.s.Client().Pay(ctx, int64(m)); stop != nil {
			return request.Canceled(stop)
		}
		switch {
		case have == want:
		case errors.Is(err, io.EOF):
			return &store.Error{Op: "read", Key: r.o.Key, Class: store.Changed, Err: fmt.Errorf("the content is shorter than the expected %d B", r.o.Size)}
		case err != nil:
			return fmt.Errorf("read %q: %w", r.o.Key, err)
		}
	}
	return nil
}
