// Package proof decides whether two objects have the same content. It uses the checksums that their
// stores computed, and reads one or both objects if those are inconclusive.
package proof

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Stores holds the two stores of a job.
type Stores struct{ Source, Destination store.Source }

// Sums returns the checksums of o that its store computed from the content. A checksum that
// the writer declared, in user metadata or elsewhere, may belong to an earlier version.
func Sums(s store.Source, o *store.Object) store.Checksums {
	sums := o.Sums
	if d, ok := s.(store.MD5Declarer); ok && d.DeclaresMD5() {
		sums.MD5 = ""
	}
	return sums
}

// Match is like Checksums.Match, but never accepts a declared checksum as proof of equality.
func (s Stores) Match(src, dst *store.Object) (equal, known bool, by string) {
	equal, known, by = src.Sums.Match(dst.Sums)
	if equal {
		return Sums(s.Source, src).Match(Sums(s.Destination, dst))
	}
	return equal, known, by
}

// HoldsOtherType reports whether src is a regular object and dst, which comes from a Stat, is a
// special file or represents a link although src is known to be none. Their contents may still be equal.
func (s Stores) HoldsOtherType(src, dst *store.Object) bool {
	if src.Kind != store.KindObject {
		return false
	}
	isNoLink := s.Source.Abilities().HasDirectories() || src.Meta != nil && !RepresentsLink(src)
	return dst.Kind == store.KindSkipped || RepresentsLink(dst) && isNoLink
}

// MaxLinkTarget is the maximum length of a symbolic link's target, in bytes.
const MaxLinkTarget = 4096

// RepresentsLink reports whether the metadata of o marks it as a symbolic link in an object store.
func RepresentsLink(o *store.Object) bool {
	return o.Meta != nil && o.Meta.User[store.KindKey] == store.KindValueSymlink
}

// IsMarkerWithContent reports whether o is a regular object whose key is that of a directory.
func IsMarkerWithContent(o *store.Object) bool {
	return o.Kind == store.KindObject && (o.Key == "" || strings.HasSuffix(o.Key, "/"))
}

// Reader compares objects by reading them.
type Reader struct {
	Stores
	Requests request.Client
	Lease    limit.Lease
	Memory   *limit.BufferPool
	Tuning   *limit.Tuning
	PartSize int64         // the job's part size in bytes, which may explain a multipart ETag; 0 if it has none
	Hint     *PartSizeHint // may be nil
	Progress Progress      // may be nil
	WithMD5  bool          // ReadSums computes the MD5 even if the comparison does not need it
}

// Progress receives the progress of one comparison.
type Progress interface {
	// Verifying sets the number of stores that will be read.
	Verifying(sides int64)
	// Verified records that n bytes were read from one store. A negative n takes bytes back that will be
	// read again.
	Verified(n int)
}

func (c Reader) expect(sides int64) {
	if c.Progress != nil {
		c.Progress.Verifying(sides)
	}
}

func (c Reader) count(n int) {
	if c.Progress != nil {
		c.Progress.Verified(n)
	}
}

// Check describes the check that decided a comparison.
type Check struct {
	By   string          // its name
	Sums store.Checksums // the checksums of the data that was read; zero if none was
}

// Prove compares two objects of the same size that Stat returned. Unlike CompareBytes, it relies only
// on the checksums that their stores computed.
func (c Reader) Prove(ctx context.Context, src, dst *store.Object) (equal bool, check Check, err error) {
	if equal, known, by := c.Match(src, dst); known {
		return equal, Check{By: by}, nil
	}
	from, to := *src, *dst
	from.Sums, to.Sums = Sums(c.Source, src), Sums(c.Destination, dst)
	if HasWholeSum(from.Sums) || HasWholeSum(to.Sums) {
		c.expect(1)
	} else {
		c.expect(2)
	}
	return c.CompareBytes(ctx, &from, &to)
}

// ReadSums reads a whole object and computes the checksums that can be compared with the reported
// checksums in told. If none of those is conclusive, the result has the MD5. It includes a multipart ETag
// only if that is all that told has, and the content matches it.
func (c Reader) ReadSums(ctx context.Context, s request.Store, o *store.Object, told store.Checksums) (sums store.Checksums, err error) {
	if told.PartsMD5 != "" && checksum.SetOf(told).IsEmpty() {
		return c.readAgainstETag(ctx, s, o, told.PartsMD5)
	}
	want := checksum.StrongestOf(told)
	want.MD5 = want.MD5 || c.WithMD5
	err = c.Requests.RetryRead(ctx, func() error {
		whole := checksum.NewHasher(want)
		err := c.readInto(ctx, s, o, wholeOf(s, o), o.Size, whole.Add)
		sums = whole.Sums()
		return err
	})
	return sums, err
}

// wholeOf returns the options for reading all of o. The read has no condition if s is a web server, whose
// mirrors may have different ETags. One response is always one version.
func wholeOf(s request.Store, o *store.Object) store.OpenOptions {
	if _, isWeb := s.Raw.(store.Fetcher); isWeb {
		return store.OpenOptions{Length: -1}
	}
	return store.OpenOptions{Length: -1, IfMatch: o.ETag}
}

// SumRange returns the MD5 of the range of an object that opts selects, with retries.
func (c Reader) SumRange(ctx context.Context, s request.Store, o *store.Object, opts store.OpenOptions) (store.Checksums, error) {
	return c.hashRange(ctx, s, o, opts, checksum.Set{MD5: true})
}

// hashRange is SumRange for any checksums.
func (c Reader) hashRange(ctx context.Context, s request.Store, o *store.Object, opts store.OpenOptions,
	want checksum.Set) (sums store.Checksums, err error) {
	err = s.Client().RetryRead(ctx, func() error {
		h := checksum.NewHasher(want)
		err := c.readInto(ctx, s, o, opts, opts.Length, h.Add)
		sums = h.Sums()
		return err
	})
	return sums, err
}

// readInto reads the range of o that opts selects and passes the data to add. It returns an error
// of class Changed if the range is not length bytes long.
func (c Reader) readInto(ctx context.Context, s request.Store, o *store.Object, opts store.OpenOptions, length int64, add func([]byte)) error {
	body, _, err := s.Open(ctx, o.Name(), opts)
	if err != nil {
		return err
	}
	defer body.Close()
	buf, err := c.Memory.Get(ctx, c.Tuning.StreamBuffer)
	if err != nil {
		return fmt.Errorf("wait for a buffer: %w", err)
	}
	defer c.Memory.Put(buf)
	var size int64
	for {
		m, err := s.Read(body, buf)
		add(buf[:m])
		size += int64(m)
		c.count(m)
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

// SameBytes is like CompareBytes, but returns only the name of the check.
func (c Reader) SameBytes(ctx context.Context, src, dst *store.Object) (equal bool, by string, err error) {
	equal, check, err := c.CompareBytes(ctx, src, dst)
	return equal, check.By, err
}

// CompareBytes compares the content of two objects whose stores report no common checksum. If one
// store reports a checksum that can be computed locally, only the other object is read.
func (c Reader) CompareBytes(ctx context.Context, src, dst *store.Object) (equal bool, check Check, err error) {
	if src.Size == 0 && dst.Size == 0 {
		return true, Check{By: record.CheckSize.Text()}, nil
	}
	if hasComparableSum(src.Sums) && (HasWholeSum(src.Sums) || !HasWholeSum(dst.Sums)) {
		theirs, err := c.ReadBack(ctx, dst, src.Sums)
		if err != nil {
			return false, check, err
		}
		if equal, known, by := src.Sums.Match(theirs); known {
			return equal, Check{By: record.CheckReadBack.With(by), Sums: theirs}, nil
		}
		return c.sameAsRead(ctx, src, theirs)
	}
	if !hasComparableSum(dst.Sums) && src.Size > c.Tuning.BufferedMax {
		return c.readTogether(ctx, src, dst)
	}
	mine, err := c.ReadSource(ctx, src, dst.Sums)
	if err != nil {
		return false, check, err
	}
	if equal, known, by := mine.Match(dst.Sums); known {
		return equal, Check{By: by, Sums: mine}, nil
	}
	theirs, err := c.ReadBack(ctx, dst, store.Checksums{})
	if err != nil {
		return false, check, err
	}
	equal, _, by := mine.Match(theirs)
	return equal, Check{By: record.CheckReadBoth.With(by), Sums: mine}, nil
}

// readTogether compares the MD5s of two objects, which it reads at the same time.
func (c Reader) readTogether(ctx context.Context, src, dst *store.Object) (equal bool, check Check, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var mine, theirs store.Checksums
	readBack := make(chan error, 1)
	go func() {
		readBack <- store.CatchPanic(func() (err error) {
			theirs, err = c.ReadBack(ctx, dst, store.Checksums{})
			return err
		})
	}()
	mine, err = c.ReadSource(ctx, src, store.Checksums{})
	if err != nil {
		cancel()
	}
	if err := cmp.Or(err, <-readBack); err != nil {
		return false, check, err
	}
	equal, _, by := mine.Match(theirs)
	return equal, Check{By: record.CheckReadBoth.With(by), Sums: mine}, nil
}

// sameAsRead reads the source object and compares it with the checksums of the destination's
// content, which the argument theirs holds. It is used when the checksum that the source reported
// was inconclusive.
func (c Reader) sameAsRead(ctx context.Context, src *store.Object, theirs store.Checksums) (equal bool, check Check, err error) {
	mine, err := c.ReadSource(ctx, src, store.Checksums{})
	if err != nil {
		return false, check, err
	}
	equal, _, by := mine.Match(theirs)
	return equal, Check{By: record.CheckReadBoth.With(by), Sums: mine}, nil
}

// ReadSource computes the checksums of the source version described by src. The argument told holds
// the checksums that the result will be compared with.
func (c Reader) ReadSource(ctx context.Context, src *store.Object, told store.Checksums) (store.Checksums, error) {
	sums, err := c.ReadSums(ctx, c.Requests.Source(), src, told)
	if err != nil {
		return sums, handler.FromSource(err)
	}
	return sums, c.checkSourceUnchanged(ctx, src)
}

// ReadBack computes the checksums of the destination object. The argument told holds the checksums
// that the result will be compared with.
func (c Reader) ReadBack(ctx context.Context, dst *store.Object, told store.Checksums) (store.Checksums, error) {
	sums, err := c.ReadSums(ctx, c.Requests.Destination(), dst, told)
	if err != nil {
		return sums, readBackError(err)
	}
	return sums, nil
}

// HasWholeSum reports whether s includes a checksum of the whole content, which makes a comparison
// conclusive either way.
func HasWholeSum(s store.Checksums) bool {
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

// SameContent compares two objects returned by Stat. It reads nothing if their checksums match, and both
// objects otherwise.
func (c Reader) SameContent(ctx context.Context, src, dst *store.Object) (bool, error) {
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
	equal, _, err := c.SameBytes(ctx, &a, &b)
	return equal && err == nil, err
}
