package objectcopy

import (
	"context"
	"errors"
	"time"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The beginning of a dump is worthless, and must not replace the whole dump of the night before. A
// growing file therefore replaces a copy only if it is a log, or if it begins with all of that copy.

// errStillGrowing means that a file has grown while awaitIdle waited for it.
var errStillGrowing = errors.New("it is still growing")

// errUnfinished means that a growing file may not replace its copy.
var errUnfinished = errors.New("it is still growing and does not extend its copy, which was kept; " +
	"if it is a log, add it to the job key log_files")

// idleTime is how long a file that may be unfinished must keep its size. Compressors write in bursts, and
// a whole copy can fit between two of them.
const idleTime = 2 * time.Second

// writerIdleTime is how long a file that is open for writing must be unchanged before it may replace a longer
// copy. A compressor can take minutes to fill its buffer, but a database may stay open for ever.
const writerIdleTime = 10 * time.Minute

// firstIdlePause is the time until the first Stat of such a file. Each later pause is twice as long.
const firstIdlePause = 100 * time.Millisecond

// endangersCopy reports whether the source is a file that would destroy a good copy if it were unfinished.
func (s sourceReader) endangersCopy() bool {
	switch {
	case !s.replaces():
		return false
	case s.src.Kind != store.KindObject, !s.Options.Source.Abilities().ChangesInPlace(): // It cannot grow.
		return false
	}
	_, file := s.Options.original(s.src)
	return !s.Options.Logs.Match(file.Key)
}

// mayBeUnfinished reports whether a program may still be writing the file.
func (s sourceReader) mayBeUnfinished() bool {
	switch {
	case s.changes.grew:
		return true
	case s.changes.awaited: // It has kept its size once, and has not grown since.
		return false
	}
	source, file := s.Options.original(s.src)
	files, ok := source.(store.WriterFinder)
	return ok && files.MayHaveWriter(file.Key)
}

// checkOpenFile returns an error that wraps errUnfinished if the source is open for writing, and shorter than
// the copy that it would replace.
func (s sourceReader) checkOpenFile(ctx context.Context) error {
	if s.Node.Now().Sub(s.src.ModTime) >= writerIdleTime {
		return nil
	}
	source, file := s.Options.original(s.src)
	if files, ok := source.(store.WriterFinder); !ok || !files.HasWriter(file.Key) {
		return nil
	}
	if s.Options.WriteOnly { // The key may have a copy.
		return s.changedError(errUnfinished)
	}
	dst, err := s.lookUp(ctx, s.key)
	switch {
	case store.ClassOf(err) == store.NotFound:
		return nil
	case err == nil && dst.Size > s.src.Size:
		return s.changedError(errUnfinished)
	}
	return err
}

// awaitIdle waits until a file that may be unfinished is idleTime old. It returns an error of class Changed
// if the file grows meanwhile.
func (s sourceReader) awaitIdle(ctx context.Context) error {
	left := idleTime - max(0, s.Node.Now().Sub(s.src.ModTime))
	if left <= 0 || !s.mayBeUnfinished() {
		return nil
	}
	s.changes.awaited = true
	for pause := firstIdlePause; left > 0; left, pause = left-pause, 2*pause {
		if err := s.Node.Sleep(ctx, min(pause, left)); err != nil {
			return err
		}
		now, err := s.stat(ctx)
		switch {
		case err != nil:
			return err
		case s.src.Identity != 0 && now.Identity != s.src.Identity: // A file that is renamed into place is whole.
			return nil
		case s.onlyGrew(&now):
			return s.changedError(errStillGrowing)
		}
	}
	return nil
}

// checkExtendsCopy returns an error that wraps errUnfinished if the growing source must not replace the
// object at the destination.
func (s sourceReader) checkExtendsCopy(ctx context.Context) error {
	if !s.endangersCopy() {
		return nil
	}
	if s.Options.WriteOnly { // The key may have a copy.
		return s.changedError(errUnfinished)
	}
	dst, err := s.lookUp(ctx, s.key)
	if store.ClassOf(err) == store.NotFound {
		return nil
	} else if err != nil {
		return err
	}
	extends, err := s.beginsWith(ctx, &dst)
	if err == nil && !extends {
		return s.changedError(errUnfinished)
	}
	return err
}

// beginsWith reports whether the source is known to begin with the whole content of dst. It reads dst only
// if its checksums are inconclusive.
func (s sourceReader) beginsWith(ctx context.Context, dst *store.Object) (bool, error) {
	switch {
	case dst.Kind != store.KindObject, dst.Size > s.src.Size:
		return false, nil
	case dst.Size == 0:
		return true, nil
	}
	reported := proof.Sums(s.Options.Destination, dst)
	want := checksum.StrongestOf(reported).Union(checksum.Set{MD5: true})
	var head store.Checksums
	err := s.Requests.Retry(ctx, func() (err error) {
		etag := checksum.NewETagMatcher(dst.Size, reported.PartsMD5).WithPartSize(dst.Size, s.Options.PartSize)
		head, err = s.hashRange(ctx, 0, dst.Size, want, func(p []byte, _ int64) error {
			etag.Add(p)
			return nil
		})
		head.PartsMD5 = etag.Match()
		return err
	})
	if err != nil {
		return false, err
	}
	if equal, known, _ := head.Match(reported); known {
		return equal, nil
	}
	stored, err := s.contents().ReadBack(ctx, dst, store.Checksums{})
	if class := store.ClassOf(err); class == store.Auth || class == store.Archived {
		return false, nil
	}
	return err == nil && stored.MD5 == head.MD5, err
}
