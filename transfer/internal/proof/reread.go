package proof

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// EveryByte is the Record.Sent value for objects that were compared byte for byte.
var EveryByte = record.CheckReadBoth.With("every byte")

// Difference is the error that stops a byte-for-byte comparison at the offset of the first
// difference.
type Difference struct{ at int64 }

// Error implements error.
func (o *Difference) Error() string {
	return fmt.Sprintf("content differs at byte offset %d", o.at)
}

// ReadBoth compares two objects of equal size byte for byte, ignoring the checksums that their
// stores report. Large objects are read in concurrent ranges. It returns the checksum of the
// content, or the first difference that it finds.
func (c Reader) ReadBoth(ctx context.Context, src, dst *store.Object) (sum store.Checksums, other *Difference, err error) {
	c.expect(1) // Both stores are read together.
	n, size := c.Ranges(src)
	sums := make([]store.Part, n)
	err = c.Requests.Parallel(ctx, n, c.Tuning.PartSize, func(ctx context.Context, requests request.Client, i int) error {
		// An object that is read in a single range is allowed to finish, as a copy would be.
		if n > 1 && limit.IsStopping(c.Lease) {
			return limit.ErrStopped
		}
		off := int64(i) * size
		length := min(size, src.Size-off)
		var found *Difference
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

// Ranges divides an object into ranges to read concurrently, and returns their number and size. An
// object that is small or does not support range reads gets a single range.
func (c Reader) Ranges(o *store.Object) (n int, size int64) {
	_, isWeb := c.Source.(store.Fetcher) // Its ranges may be unreliable.
	if isWeb || o.OneStream || o.Size < c.Tuning.MultipartMin {
		return 1, o.Size
	}
	const most = 10_000
	size = max(c.Tuning.PartSize, (o.Size+most-1)/most)
	return int((o.Size + size - 1) / size), size
}

// checkSourceUnchanged stats the source again if it does not support conditional reads, and returns
// an error of class Changed if its size or time differs.
func (c Reader) checkSourceUnchanged(ctx context.Context, src *store.Object) error {
	if c.Source.Abilities().Pinned {
		return nil
	}
	now, err := c.Requests.Source().Stat(ctx, src.Name())
	if err != nil {
		return handler.FromSource(err)
	}
	if now.Size != src.Size || !now.ModTime.Equal(src.ModTime) {
		return &store.Error{Op: "verify", Key: src.Key, Class: store.Changed, Err: errors.New("the source changed while it was being read")}
	}
	return nil
}

// readRange reads the same range from the source and the destination concurrently, and compares the
// bytes.
func (c Reader) readRange(ctx context.Context, src, dst *store.Object, off, length int64) (sum store.Part, other *Difference, err error) {
	buf, err := c.Memory.Get(ctx, 2*c.Tuning.StreamBuffer)
	if err != nil {
		return sum, nil, fmt.Errorf("wait for a buffer: %w", err)
	}
	defer c.Memory.Put(buf)
	half := len(buf) / 2
	mine := &rangeReader{s: c.Requests.Source(), o: src, buf: buf[:half]}
	theirs := &rangeReader{s: c.Requests.Destination(), o: dst, buf: buf[half:]}
	defer mine.close()
	defer theirs.close()
	h := checksum.NewHasher(checksum.Set{CRC64NVME: true})
	each := func(work func(r *rangeReader) error) error {
		var beside sync.WaitGroup
		var failed error
		beside.Go(func() { failed = store.CatchPanic(func() error { return work(theirs) }) })
		err := handler.FromSource(store.CatchPanic(func() error { return work(mine) }))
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
			return sum, &Difference{off + h.Size() + int64(firstDifference(mine.buf[:want], theirs.buf[:want]))}, nil
		}
		h.Add(mine.buf[:want])
		c.count(want)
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
		opts = wholeOf(r.s, r.o)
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
