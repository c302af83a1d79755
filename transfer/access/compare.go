package access

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	// clockSlack is the allowed error in the measured offset between the two stores' clocks.
	clockSlack = 10 * time.Second
	// slowCopy is a pessimistic copy rate in bytes per second, used to estimate when a copy began.
	slowCopy = 1 << 20
)

// Comparison compares a source object with the listing entry of its copy, which cannot be read. A
// listing shows the size, the upload time and often a checksum, but not the modification time that
// was recorded with the copy.
type Comparison struct {
	Skew time.Duration // the destination's clock minus the source's
	// Rule is the job's comparison rule, such as "mtime" or "checksum".
	Rule string
	// Unverified is set if the copy may be corrupt, so that only a checksum can show equality.
	Unverified bool
	// Hash reads the source object and returns its checksums of the same kinds as told.
	Hash func(ctx context.Context, src *store.Object, told store.Checksums) (store.Checksums, error)
}

// Verdict is the outcome of a Comparison. Its Result is Equal or Differs.
type Verdict struct {
	Result compare.Result
	By     string          // the name of the checksum that decided; "" if sizes or times did
	Sums   store.Checksums // the checksums of the data that was read; zero if none was
	Reason string          // why the objects differ, if the source was read; otherwise ""
}

// Compare compares src, as returned by Stat, with the listing entry dst. Objects of the same size
// are equal if their checksums match, and Compare reads the source if it has no suitable checksum.
// When in doubt, the objects differ.
//
// An upload time cannot prove equality. It does not show when the source was read, and a renamed
// directory changes no time of the files in it. A later upload therefore counts as equal only if the
// listing has no checksum, or if the job asks for a comparison by time.
func (c Comparison) Compare(ctx context.Context, src, dst *store.Object) (Verdict, error) {
	differs := Verdict{Result: compare.Differs}
	sums, size := src.Sums, src.Size
	if src.Kind == store.KindSymlink { // a bucket stores a link as an object that holds the target
		sums, size = checksum.Sum(checksum.SetOf(dst.Sums), []byte(src.Target)), int64(len(src.Target))
	}
	if size != dst.Size {
		return differs, nil
	}
	if equal, known, by := sums.Match(dst.Sums); known {
		return Verdict{Result: compare.EqualIf(equal), By: by}, nil
	}
	if size == 0 {
		return Verdict{Result: compare.Equal, By: "size"}, nil
	}
	// A listed ETag that differs from the source's MD5 may not be an MD5, but only a Stat shows that.
	if sums.MD5 != "" && dst.Sums.MD5 != "" {
		return differs, nil
	}
	hashable := src.Kind == store.KindObject && (!checksum.SetOf(dst.Sums).IsEmpty() || dst.Sums.PartsMD5 != "")
	result := c.byTime(src, dst)
	if result == compare.Equal && (!hashable || c.Rule == "mtime") {
		return Verdict{Result: compare.Equal}, nil
	}
	if result == compare.Differs || !hashable {
		return differs, nil
	}
	read, err := c.Hash(ctx, src, dst.Sums)
	if equal, _, by := read.Match(dst.Sums); equal && err == nil {
		return Verdict{Result: compare.Equal, By: by, Sums: read}, nil
	}
	differs.Reason = "the content differs from the listed checksum, or cannot be read"
	return differs, err
}

// acceptsTimes reports whether times may decide the comparison. They cannot reveal a corrupt copy,
// and two of the rules ask for the content.
func (c Comparison) acceptsTimes() bool {
	return !c.Unverified && c.Rule != "etag" && c.Rule != "checksum"
}

// byTime compares the upload time of dst with the time of the last change to src. For a file that
// includes the ctime, because a file that is moved into place keeps an old modification time.
func (c Comparison) byTime(src, dst *store.Object) compare.Result {
	if !c.acceptsTimes() || src.ModTime.IsZero() || dst.ModTime.IsZero() {
		return compare.Undecided
	}
	uploaded := dst.ModTime.Add(-c.Skew)
	// The source may have changed after it was read, but before the upload ended.
	began := uploaded.Add(-clockSlack - time.Duration(src.Size/slowCopy)*time.Second)
	switch {
	case began.After(src.ModTime) && began.After(src.Written):
		return compare.Equal
	case uploaded.Add(clockSlack).Before(src.ModTime) && (src.Written.IsZero() || uploaded.Before(src.Written)):
		// Copying once spares later passes from reading the source. That does not work for a file whose
		// modification time is in the future, which the test of its ctime excludes.
		return compare.Differs
	}
	return compare.Undecided
}
