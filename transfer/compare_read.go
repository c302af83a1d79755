package transfer

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// contentReader compares objects by reading them, for cases where the checksums reported by their
// stores are inconclusive.
type contentReader struct {
	*taskEnv
	progress *objectProgress // counts the bytes that a verification reads; may be nil
}

func (e *taskEnv) contents() contentReader { return contentReader{taskEnv: e} }

// readSums reads a whole object and computes the checksums that can be compared with the reported
// checksums in told, or the MD5 if there are none. The result includes a multipart ETag only if it
// matches the reported one; see checksum.ETagMatcher.
func (c contentReader) readSums(ctx context.Context, s request.Store, o *store.Object, told store.Checksums) (sums store.Checksums, err error) {
	err = c.requests.RetryRead(ctx, func() error {
		whole, parts := checksum.NewHasher(checksum.StrongestOf(told)), checksum.NewETagMatcher(o.Size, told.PartsMD5).WithPartSize(o.Size, c.job.PartSize)
		err := c.readInto(ctx, s, o, store.OpenOptions{Length: -1, IfMatch: o.ETag}, o.Size, func(p []byte) {
			whole.Add(p)
			parts.Add(p)
		})
		sums = whole.Sums()
		sums.PartsMD5 = parts.Match()
		return err
	})
	return sums, err
}

// sumRange returns the MD5 of the range of an object that opts selects, with retries.
func (c contentReader) sumRange(ctx context.Context, s request.Store, o *store.Object, opts store.OpenOptions) (sums store.Checksums, err error) {
	err = s.Client().RetryRead(ctx, func() error {
		h := checksum.NewHasher(checksum.Set{MD5: true})
		err := c.readInto(ctx, s, o, opts, opts.Length, h.Add)
		sums = h.Sums()
		return err
	})
	return sums, err
}

// readInto reads the range of o that opts selects and passes the data to add. It returns an error
// of class Changed if the range is not length bytes long.
func (c contentReader) readInto(ctx context.Context, s request.Store, o *store.Object, opts store.OpenOptions, length int64, add func([]byte)) error {
	body, _, err := s.Open(ctx, o.Name(), opts)
	if err != nil {
		return err
	}
	defer body.Close()
	buf, err := c.engine.Memory.Get(ctx, c.engine.Tuning.StreamBuffer)
	if err != nil {
		return fmt.Errorf("wait for a buffer: %w", err)
	}
	defer c.engine.Memory.Put(buf)
	var size int64
	for {
		m, err := s.Read(body, buf)
		add(buf[:m])
		size += int64(m)
		c.progress.read(m)
		if stop := s.Client().Pay(ctx, int64(m)); stop != nil {
			return request.Canceled(stop)
		}
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return fmt.Errorf("read %q: %w", o.Key, err)
		}
	}
	if size != length {
		return &store.Error{Op: "read", Key: o.Key, Class: store.Changed, Err: fmt.Errorf("unexpected size: read %d B, expected %d B", size, length)}
	}
	return nil
}

// contentCheck describes a comparison of the content of two objects.
type contentCheck struct {
	by   string          // the name of the check that decided the result
	sums store.Checksums // the checksums of the data that was read; zero if none was
	note string          // the reason to record if a denied request weakened the comparison; otherwise ""

	staleHeaders bool            // the content is equal, but the headers differ as note describes
	headers      *headerFindings // nil unless the headers were compared and are current
}

// sameBytes is like compareBytes, but returns only the name of the check.
func (c contentReader) sameBytes(ctx context.Context, src, dst *store.Object) (equal bool, by string, err error) {
	equal, check, err := c.compareBytes(ctx, src, dst)
	return equal, check.by, err
}

// compareBytes compares the content of two objects whose stores report no common checksum. If one
// store reports a checksum that can be computed locally, only the other object is read.
func (c contentReader) compareBytes(ctx context.Context, src, dst *store.Object) (equal bool, check contentCheck, err error) {
	if src.Size == 0 && dst.Size == 0 {
		return true, contentCheck{by: record.CheckSize.Text()}, nil
	}
	if hasComparableSum(src.Sums) && (hasWholeSum(src.Sums) || !hasWholeSum(dst.Sums)) {
		theirs, err := c.readBack(ctx, dst, src.Sums)
		if err != nil {
			return false, check, err
		}
		if equal, known, by := src.Sums.Match(theirs); known {
			return equal, contentCheck{by: record.CheckReadBack.With(by), sums: theirs}, nil
		}
		return c.sameAsRead(ctx, src, theirs)
	}
	mine, err := c.readSource(ctx, src, dst.Sums)
	if err != nil {
		return false, check, err
	}
	if equal, known, by := mine.Match(dst.Sums); known {
		return equal, contentCheck{by: by, sums: mine}, nil
	}
	theirs, err := c.readBack(ctx, dst, store.Checksums{})
	if err != nil {
		return false, check, err
	}
	equal, _, by := mine.Match(theirs)
	return equal, contentCheck{by: record.CheckReadBoth.With(by), sums: mine}, nil
}

// sameAsRead reads the source object and compares it with the checksums of the destination's
// content, which the argument theirs holds. It is used when the checksum that the source reported
// was inconclusive.
func (c contentReader) sameAsRead(ctx context.Context, src *store.Object, theirs store.Checksums) (equal bool, check contentCheck, err error) {
	mine, err := c.readSource(ctx, src, store.Checksums{})
	if err != nil {
		return false, check, err
	}
	equal, _, by := mine.Match(theirs)
	return equal, contentCheck{by: record.CheckReadBoth.With(by), sums: mine}, nil
}

// readSource computes the checksums of the source version described by src. The argument told holds
// the checksums that the result will be compared with.
func (c contentReader) readSource(ctx context.Context, src *store.Object, told store.Checksums) (store.Checksums, error) {
	sums, err := c.readSums(ctx, c.requests.Source(), src, told)
	if err != nil {
		return sums, sourceErr(err)
	}
	return sums, c.checkSourceUnchanged(ctx, src)
}

// readBack computes the checksums of the destination object. The argument told holds the checksums
// that the result will be compared with.
func (c contentReader) readBack(ctx context.Context, dst *store.Object, told store.Checksums) (store.Checksums, error) {
	sums, err := c.readSums(ctx, c.requests.Destination(), dst, told)
	if err != nil {
		return sums, readBackError(err)
	}
	return sums, nil
}

// hasWholeSum reports whether s includes a checksum of the whole content, which makes a comparison
// conclusive either way.
func hasWholeSum(s store.Checksums) bool {
	if s.Provisional {
		s.MD5 = ""
	}
	return !checksum.SetOf(s).IsEmpty()
}

// hasComparableSum reports whether s includes a checksum that can prove that content is equal. A
// multipart ETag qualifies, but cannot prove a difference because stores do not report the part
// size.
func hasComparableSum(s store.Checksums) bool {
	return !checksum.SetOf(s).IsEmpty() || s.PartsMD5 != ""
}

// readBackError adds context to an error from reading a destination object.
func readBackError(err error) error {
	return fmt.Errorf("the object exists at the destination but cannot be read: %w", err)
}

// sameContent compares two objects returned by Stat. If their checksums do not match, it reads both
// objects.
func (c contentReader) sameContent(ctx context.Context, src, dst *store.Object) (bool, error) {
	if src.Kind == store.KindSymlink || dst.Kind == store.KindSymlink {
		return compare.SameLink(src, dst), nil
	}
	if src.Kind != dst.Kind || src.Size != dst.Size {
		return false, nil
	}
	if equal, _, _ := src.Sums.Match(dst.Sums); equal {
		return true, nil
	}
	a, b := *src, *dst
	// Ignore the reported checksums, because some ETags only look like MD5s.
	a.Sums, b.Sums = store.Checksums{}, store.Checksums{}
	equal, _, err := c.sameBytes(ctx, &a, &b)
	return equal && err == nil, err
}
