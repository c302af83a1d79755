package transfer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/mediatype"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// sourceError marks an error as coming from the source, so that it is not attributed to the
// destination. It has the same class as the error it wraps.
type sourceError struct{ err error }

// Error returns the cause, after the text of record.CodeSourceError.
func (e *sourceError) Error() string { return record.CodeSourceError.Text() + e.err.Error() }

// Unwrap returns the cause.
func (e *sourceError) Unwrap() error { return e.err }

// sourceErr marks err as coming from the source. It returns nil, already marked and task-aborting
// errors unchanged.
func sourceErr(err error) error {
	if err == nil || request.IsAborted(err) || isSourceErr(err) {
		return err
	}
	return &sourceError{err}
}

// isSourceErr reports whether err came from the source.
func isSourceErr(err error) bool {
	var marked *sourceError
	return errors.As(err, &marked)
}

// sourceReader reads one version of a source object, and confirms that the content it has read
// belongs to that version.
type sourceReader struct {
	*taskEnv
	*copyState
	*sourceState
}

// sourceState holds the information that a sourceReader has gathered about the version being
// copied.
type sourceState struct {
	changes sourceChanges
	noETag  bool // the latest response had no ETag

	ctime     time.Time // the file's change time before it was read; see recordCtime
	identity  int64     // the file's store.Object.Identity at that time
	ctimeSeen time.Time // when ctime and identity were recorded

	head      []byte          // the first bytes, if they were read to find the content type
	prehashed *readPiece      // the result of reading the file in advance for its MD5
	partSize  int64           // the part size that the source reported, in bytes; see loadPartSize
	attrs     store.FileAttrs // the file's attributes, if fill got them from ReadSmall
	features  seenFeatures
}

// sourceChanges describes how the source has changed during the earlier rounds of a copy. The zero
// value describes a source at rest.
type sourceChanges struct {
	growing  bool   // the file is being appended to; see takeBaseline
	baseline string // the CRC64NVME that the copy of a growing file must have
	touched  bool   // the file's ctime has changed during a read, so only a second read can confirm it
}

// note records why a round failed, and whether the file is still being appended to.
func (c *sourceChanges) note(failure error, growing bool) {
	c.growing, c.touched = growing, c.touched || errors.Is(failure, errCtimeChanged)
}

// needsHash reports whether the copy can be confirmed only by a hash of all data that this node read.
func (c *sourceChanges) needsHash() bool { return c.growing || c.touched }

// with returns a view of the same reader that uses another client.
func (s sourceReader) with(requests request.Client) sourceReader {
	s.taskEnv = s.taskEnv.with(requests)
	return s
}

// pinned reports whether reads are conditional on the ETag, so that they fail rather than return
// another version.
func (s sourceReader) pinned() bool { return s.job.Source.Abilities().Pinned && s.src.ETag != "" }

// open opens a range of the version being copied. It returns an error of class Changed if the
// source has another version, and one that wraps errVanished if the object no longer exists.
func (s sourceReader) open(ctx context.Context, off, length int64) (io.ReadCloser, store.Object, error) {
	opts := store.OpenOptions{Offset: off, Length: length}
	if s.pinned() {
		opts.IfMatch, opts.Size = s.src.ETag, s.src.Size
	}
	whole := off == 0 && length == s.src.Size
	if whole {
		opts.Length = -1
	}
	r, now, err := s.requests.Source().Open(ctx, s.src.Name(), opts)
	switch store.ClassOf(err) {
	case "":
	case store.NotFound:
		return nil, now, sourceErr(fmt.Errorf("%w: %w", errVanished, err))
	case store.Precondition:
		return nil, now, s.changedError(err)
	default:
		return nil, now, sourceErr(err)
	}
	if whole && now.Size < 0 { // the size is unknown until the whole body is read
		now.Size = s.src.Size
	}
	if (whole && now.Size != s.src.Size && !s.changes.growing) || (!s.pinned() && !s.sameVersion(&now)) || s.timeDiffers(&now) {
		return nil, now, errors.Join(s.changedError(errVersionChanged), r.Close())
	}
	s.features.add(&now)
	return r, now, nil
}

// seemsDecoded reports whether the source returns the version being copied with a different size
// than it listed, which happens if the server decompresses stored objects.
func (s sourceReader) seemsDecoded(now *store.Object) bool {
	return s.pinned() && now.Size != s.src.Size && (now.ETag == s.src.ETag || now.ETag == "" && !now.ModTime.IsZero() && !s.timeDiffers(now))
}

// statStored stats a source object that appeared to have changed. If the server seems to decompress
// the object, statStored reads from it first, which lets the provider detect this and request the
// stored bytes from then on.
func (s sourceReader) statStored(ctx context.Context) (store.Object, error) {
	now, err := s.stat(ctx)
	if err != nil || !s.seemsDecoded(&now) {
		return now, err
	}
	if err = s.checkReadable(ctx); err == nil {
		now, err = s.stat(ctx)
	}
	// If the object has an ETag, rely on the checksum comparison instead.
	if err == nil && now.ETag == "" && s.seemsDecoded(&now) {
		err = sourceErr(&store.Error{Op: "read", Key: s.key, Class: store.Permanent,
			Err: fmt.Errorf("the source lists a size of %d B but returns %d B for the same version; it appears to "+
				"decompress the stored object", s.src.Size, now.Size)})
	}
	return now, err
}

// timeDiffers reports whether a response without an ETag has a different modification time than the
// version being copied. Such a response may come from a server that ignores conditional reads.
func (s sourceReader) timeDiffers(now *store.Object) bool {
	return s.pinned() && now.ETag == "" && !now.ModTime.IsZero() && !s.src.ModTime.IsZero() &&
		!compare.SameTime(now.ModTime, s.src.ModTime, s.job.Source.Abilities().ModTimeUnit)
}

// sameVersion reports whether the given object is the version being copied or, for a growing file,
// a longer version of it.
func (s sourceReader) sameVersion(now *store.Object) bool {
	return s.isVersion(now) || s.changes.growing && s.onlyGrew(now)
}

// isVersion reports whether the given object is exactly the version being copied.
func (s sourceReader) isVersion(now *store.Object) bool {
	if now.Size != s.src.Size || now.Kind != s.src.Kind || now.Target != s.src.Target {
		return false
	}
	if now.ETag != "" && s.src.ETag != "" {
		return now.ETag == s.src.ETag
	}
	ab := s.job.Source.Abilities()
	if ab.VersionsByTime() {
		return now.ModTime.Equal(s.src.ModTime)
	}
	return compare.SameTime(now.ModTime, s.src.ModTime, ab.ModTimeUnit)
}

// stat returns the current state of the source object.
func (s sourceReader) stat(ctx context.Context) (store.Object, error) {
	now, err := s.statSource(ctx, &s.src)
	if store.ClassOf(err) == store.NotFound {
		err = fmt.Errorf("%w: %w", errVanished, err)
	}
	return now, sourceErr(err)
}

// mergeResponse adds the metadata and checksums from an Open or Stat response to the version being
// copied.
func (s sourceReader) mergeResponse(now *store.Object) {
	s.recordCtime(now)
	s.features.add(now)
	if now.Meta != nil {
		s.src.Meta = now.Meta
	}
	s.src.Sums = s.src.Sums.Merge(now.Sums)
	s.res.Source, s.noETag = s.src, now.ETag == ""
}

// loadMetadata stats the source to fill in the metadata of the version being copied.
func (s sourceReader) loadMetadata(ctx context.Context) error {
	now, err := s.stat(ctx)
	if err != nil {
		return err
	}
	if !s.sameVersion(&now) {
		return s.changedError(errVersionChanged)
	}
	if now.Archived {
		if err := s.checkReadable(ctx); err != nil {
			return err
		}
	}
	s.mergeResponse(&now)
	return nil
}

// checkReadable reads the first byte of an object, to find out whether an archived object is
// readable before an upload is started for it. Some buckets allow archived objects to be read
// without a restore.
func (s sourceReader) checkReadable(ctx context.Context) error {
	r, _, err := s.open(ctx, 0, min(s.src.Size, 1))
	if err != nil {
		return err
	}
	return sourceErr(r.Close())
}

// explainReadError classifies a failed read. If the content ended early, it checks whether the
// object has changed.
func (s sourceReader) explainReadError(ctx context.Context, err error) error {
	if request.IsAborted(err) {
		return request.Canceled(err)
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		if changed := s.recheck(ctx); changed != nil {
			return changed
		}
		return sourceErr(&store.Error{Op: "read", Key: s.key, Class: store.Transient, Err: io.ErrUnexpectedEOF})
	}
	var known *store.Error
	if errors.As(err, &known) {
		return sourceErr(err)
	}
	return sourceErr(fmt.Errorf("read %q: %w", s.key, err))
}

// nextVersion switches to the current version of a source that changed during a round.
func (s sourceReader) nextVersion(ctx context.Context, failure error, round int) error {
	fresh, err := s.statStored(ctx)
	if err != nil {
		return err
	}
	s.changes.note(failure, s.keepsGrowing(&fresh, failure, round))
	s.setVersion(fresh)
	return nil
}

// setVersion makes src the version to copy, and discards the state from reading the previous
// version.
func (s sourceReader) setVersion(src store.Object) {
	s.src, s.ctime, s.head, s.prehashed = src, time.Time{}, nil, nil
	s.recordCtime(&src)
}

// readWhole reads the version being copied into content and checks it against the source's
// checksums.
func (s sourceReader) readWhole(ctx context.Context, content []byte) (store.Checksums, error) {
	if err := s.requests.Pay(ctx, int64(len(content))); err != nil {
		return store.Checksums{}, err
	}
	unchanged, err := s.fill(ctx, content)
	if err != nil {
		return store.Checksums{}, err
	}
	sums := checksum.Sum(s.addConfirmSum(chooseSums(s.job, s.src.Sums, summedBefore)), content)
	if unchanged {
		return sums, s.checkSums(ctx, sums)
	}
	read := sums
	// Confirming that a file is unchanged may take a checksum. The content is in memory, so one can
	// still be computed.
	if checksum.SetOf(read).IsEmpty() && !s.ctime.IsZero() {
		read = checksum.Sum(checksum.Set{CRC64NVME: true}, content)
	}
	return sums, s.confirm(ctx, sums, readPiece{0, int64(len(content)), read})
}

// fill reads the version being copied into content. The result unchanged is true if the source has
// already confirmed that the object did not change during the read.
func (s sourceReader) fill(ctx context.Context, content []byte) (unchanged bool, err error) {
	began := s.engine.Now()
	s.attrs = store.FileAttrs{}
	if now, attrs, ok := s.requests.Source().ReadSmall(s.src.Name(), content); ok {
		if !s.sameVersion(&now) {
			return false, s.changedError(errVersionChanged)
		}
		s.attrs = attrs
		s.recordCtimeAt(&now, began)
		s.mergeResponse(&now)
		return !s.changes.growing && !s.mayBeModified(&now), nil
	}
	r, now, err := s.open(ctx, 0, int64(len(content)))
	if err != nil {
		return false, err
	}
	defer r.Close()
	s.recordCtime(&now)
	if _, err := s.requests.Source().ReadFull(r, content); err != nil {
		return false, s.explainReadError(ctx, err)
	}
	s.mergeResponse(&now)
	return false, nil
}

// readHead reads the first bytes of a file that will be streamed, because the Content-Type header
// must be sent before the content.
func (s sourceReader) readHead(ctx context.Context) error {
	return s.requests.RetryRead(ctx, func() error {
		head := make([]byte, min(s.src.Size, mediatype.SniffLength))
		r, _, err := s.open(ctx, 0, int64(len(head)))
		if err != nil {
			return err
		}
		defer r.Close()
		if _, err := io.ReadFull(r, head); err != nil {
			return s.explainReadError(ctx, err)
		}
		s.head = head
		return nil
	})
}

// prehash reads a file in advance to compute its MD5 if the job records MD5s, because metadata must
// be sent before the content. Objects in a bucket are not read twice for this, since downloads cost
// money. The read ignores the bandwidth limit; otherwise a large file might never get past this
// step within one time window.
func (s sourceReader) prehash(ctx context.Context) error {
	cheap := s.job.Source.Abilities().HasCheapReads()
	if !s.job.Keep.MD5 || !cheap || !s.job.Destination.Abilities().Metadata || s.src.Sums.MD5 != "" || s.prehashed != nil || s.changes.needsHash() {
		return nil
	}
	return s.requests.RetryRead(ctx, func() error {
		sums, err := s.hashUnpooled(ctx, 0, s.src.Size, checksum.Set{MD5: true, CRC64NVME: true}, func(most int64) (int64, error) {
			if s.stopping() {
				return 0, ErrStopped
			}
			return most, nil
		})
		if err == nil {
			s.prehashed = &readPiece{0, s.src.Size, sums}
		}
		return err
	})
}
