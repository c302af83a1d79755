package objectcopy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/mediatype"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// sourceErr marks err as coming from the source, and isSourceErr finds that mark.
func sourceErr(err error) error { return handler.FromSource(err) }

func isSourceErr(err error) bool { return handler.IsFromSource(err) }

// sourceReader reads one version of a source object, and confirms that the content it has read
// belongs to that version.
type sourceReader struct {
	*Env
	*copyState
	*sourceState
}

// sourceState holds the information that a sourceReader has gathered about the version being
// copied.
type sourceState struct {
	changes sourceChanges
	noETag  bool // the latest response had no ETag
	// download is the response being copied, if the round takes its content from a single one.
	download *download

	ctime     time.Time    // the file's change time before it was read; see recordCtime
	identity  int64        // the file's store.Object.Identity at that time
	ctimeSeen time.Time    // when ctime and identity were recorded
	accessed  atomic.Int64 // the file's store.Object.Accessed before its first read, in any round
	rights    store.Rights // the file's owner and mode when ctime was recorded

	head      []byte          // the first bytes, if they were read to find the content type
	prehashed *readPiece      // the result of reading the file in advance for its MD5
	partSize  int64           // the part size that the source reported, in bytes; see loadPartSize
	attrs     store.FileAttrs // the file's attributes, if fill got them from ReadSmall
	features  seenFeatures

	provedNoXattrs bool // see Result.NoXattrs
	sumIsUnusable  bool // the checksum that the source reports cannot be announced to the destination
}

// sourceChanges describes how the source has changed during the earlier rounds of a copy. The zero
// value describes a source at rest.
type sourceChanges struct {
	growing  bool   // the file is being appended to; see takeBaseline
	baseline string // the CRC64NVME that the copy of a growing file must have
	touched  bool   // the file's ctime has changed during a read, so only a second read can confirm it
	grew     bool   // the file was longer than expected after the last round, or has failed as changed before
	awaited  bool   // awaitIdle has waited for the file
}

// note records why a round failed, and whether the file is still being appended to.
func (c *sourceChanges) note(failure error, growing bool) {
	c.growing, c.touched = growing, c.touched || errors.Is(failure, errCtimeChanged)
}

// needsHash reports whether the copy can be confirmed only by a hash of all data that this node read.
func (c *sourceChanges) needsHash() bool { return c.growing || c.touched }

// with returns a view of the same reader that uses another client.
func (s sourceReader) with(requests request.Client) sourceReader {
	s.Env = s.Env.with(requests)
	return s
}

// open opens a range of the version being copied. It returns an error of class Changed if the
// source has another version, and one that wraps errVanished if the object no longer exists.
func (s sourceReader) open(ctx context.Context, off, length int64) (io.ReadCloser, store.Object, error) {
	if s.streamsDownload() {
		return s.openDownload(ctx, off, length)
	}
	whole := s.isWhole(off, length)
	r, now, err := s.openUnchecked(ctx, off, length)
	switch store.ClassOf(err) {
	case "":
	case store.NotFound:
		return nil, now, sourceErr(fmt.Errorf("%w: %w", handler.ErrVanished, err))
	case store.Precondition:
		return nil, now, s.changedError(err)
	default:
		return nil, now, sourceErr(err)
	}
	if whole && now.Size < 0 && !s.joinsResponses() { // the size is unknown until the whole body is read
		now.Size = s.src.Size
	}
	if s.openedOtherVersion(&now, whole) {
		return nil, now, errors.Join(s.changedError(handler.ErrVersionChanged), r.Close())
	}
	s.features.add(&now)
	return r, now, nil
}

// isWhole reports whether a range is all of the version being copied.
func (s sourceReader) isWhole(off, length int64) bool { return off == 0 && length == s.src.Size }

// openUnchecked returns the source's response to a read of a range.
func (s sourceReader) openUnchecked(ctx context.Context, off, length int64) (io.ReadCloser, store.Object, error) {
	if s.isWhole(off, length) {
		pending := s.earlyRead.take(&s.src, s.Node.Now)
		if pending != nil {
			return s.Requests.Source().FinishOpen(ctx, pending)
		}
	}
	return s.Requests.Source().Open(ctx, s.src.Name(), s.openOptions(off, length))
}

// openOptions returns the options for reading a range of the version being copied.
func (s sourceReader) openOptions(off, length int64) store.OpenOptions {
	opts := store.OpenOptions{Offset: off, Length: length}
	if s.pinned() {
		opts.IfMatch, opts.Size = s.src.ETag, s.src.Size
	}
	if !s.isWhole(off, length) {
		return opts
	}
	opts.Length = -1
	copiesMetadata := s.Options.Metadata && s.Options.Destination.Abilities().Metadata
	if s.Options.Move != nil || copiesMetadata {
		opts.Describe = &s.src
	}
	return opts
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

// stat returns the current state of the source object.
func (s sourceReader) stat(ctx context.Context) (store.Object, error) {
	now, err := proof.StatSource(ctx, s.Requests, &s.src)
	if store.ClassOf(err) == store.NotFound {
		err = fmt.Errorf("%w: %w", handler.ErrVanished, err)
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
	s.src.Privacy = max(s.src.Privacy, now.Privacy)
	// Only one checksum is compared, so a server's MD5 must not displace the SHA that a URL list gives.
	if s.src.Origin == "" || s.src.Sums.IsZero() {
		s.src.Sums = s.src.Sums.Merge(now.Sums)
	}
	s.res.Source, s.noETag = s.src, now.ETag == ""
}

// loadMetadata stats the source to fill in the metadata of the version being copied.
func (s sourceReader) loadMetadata(ctx context.Context) error {
	now, err := s.stat(ctx)
	if err != nil {
		return err
	}
	if s.cannotJoin(&now) {
		s.src.OneStream = now.OneStream
		return s.changedError(handler.ErrVersionChanged)
	}
	if !s.sameVersion(&now) {
		return s.changedError(handler.ErrVersionChanged)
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
	switch from, isWeb := s.Options.Source.(store.Fetcher); {
	case isWeb && round == maxRounds-1:
		from.Distrust(s.src.Name()) // Two changes in a row are more likely the server's fault.
		return nil
	case isWeb && s.src.OneStream: // The next download defines the version.
		return nil
	}
	fresh, err := s.statStored(ctx)
	if err != nil {
		return err
	}
	if err := s.applyListed(&fresh); err != nil {
		return err
	}
	s.changes.note(failure, s.keepsGrowing(&fresh, failure, round))
	s.changes.grew = s.onlyGrew(&fresh)
	s.setVersion(fresh)
	return nil
}

// setVersion makes src the version to copy, and discards the state from reading the previous
// version.
func (s sourceReader) setVersion(src store.Object) {
	s.src, s.ctime, s.head, s.prehashed = src, time.Time{}, nil, nil
	s.provedNoXattrs = false
	s.recordCtime(&src)
}

// readWhole reads the version being copied into content and checks it against the source's
// checksums.
func (s sourceReader) readWhole(ctx context.Context, content []byte) (store.Checksums, error) {
	if err := s.Requests.Pay(ctx, int64(len(content))); err != nil {
		return store.Checksums{}, err
	}
	unchanged, err := s.fill(ctx, content)
	if err != nil {
		return store.Checksums{}, err
	}
	sums := checksum.Sum(s.addConfirmSum(s.Options.addRecordedSum(chooseSums(s.Options, s.src.Sums, summedBefore))), content)
	if unchanged {
		return sums, s.checkSums(ctx, sums)
	}
	read := sums
	// Confirming that a file is unchanged may take a checksum. The content is in memory, so one can
	// still be computed.
	if checksum.SetOf(read).IsEmpty() && !s.ctime.IsZero() {
		read = checksum.Sum(checksum.Set{CRC64NVME: true}, content)
	}
	etag := s.newETagMatcher()
	if etag != nil {
		etag.Add(content)
	}
	return sums, s.confirmWhole(ctx, sums, read, etag)
}

// fill reads the version being copied into content. The result unchanged is true if the source has
// already confirmed that the object did not change during the read.
func (s sourceReader) fill(ctx context.Context, content []byte) (unchanged bool, err error) {
	began := s.Node.Now()
	s.attrs, s.provedNoXattrs = store.FileAttrs{}, false
	if now, attrs, ok := s.Requests.Source().ReadSmall(s.src.Name(), content); ok {
		if !s.sameVersion(&now) {
			return false, s.changedError(handler.ErrVersionChanged)
		}
		s.attrs = attrs
		s.recordCtimeAt(&now, began)
		s.mergeResponse(&now)
		unchanged = s.readProvesUnchanged(&now)
		s.provedNoXattrs = unchanged && attrs.NoXattrs
		return unchanged, nil
	}
	r, now, err := s.open(ctx, 0, int64(len(content)))
	if err != nil {
		s.Requests.Refund(int64(len(content)))
		return false, err
	}
	defer r.Close()
	s.recordCtime(&now)
	if _, err := s.Requests.Source().ReadFull(r, content); err != nil {
		return false, s.explainReadError(ctx, err)
	}
	s.mergeResponse(&now)
	return false, nil
}

// readHead reads the first bytes of a file that will be streamed, because the Content-Type header
// must be sent before the content.
func (s sourceReader) readHead(ctx context.Context) error {
	return s.Requests.RetryRead(ctx, func() error {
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
	switch {
	case !s.Options.Keep.MD5, !s.Options.Destination.Abilities().Metadata:
		return nil
	case s.src.Sums.MD5 != "", s.prehashed != nil: // The MD5 is known.
		return nil
	case !s.Options.Source.Abilities().HasCheapReads():
		return nil
	case s.changes.needsHash(): // The file may change again before the copy.
		return nil
	}
	return s.Requests.RetryRead(ctx, func() error {
		sums, err := s.hashUnpooled(ctx, 0, s.src.Size, checksum.Set{MD5: true, CRC64NVME: true}, func(most int64) (int64, error) {
			if s.stopping() {
				return 0, limit.ErrStopped
			}
			return most, nil
		})
		if err == nil {
			s.prehashed = &readPiece{length: s.src.Size, sums: sums}
		}
		return err
	})
}

// rehash computes the checksums of a range of the source, subject to the job's bandwidth limit.
func (s sourceReader) rehash(ctx context.Context, off, length int64, want checksum.Set) (store.Checksums, error) {
	return s.hashUnpooled(ctx, off, length, want, func(most int64) (int64, error) {
		return s.Requests.PayPiece(ctx, most)
	})
}

// hashUnpooled computes the checksums of a range of the source. The function allow returns how many
// bytes may be read next. hashUnpooled does not use the buffer pool, because the caller may already
// hold a pooled buffer.
func (s sourceReader) hashUnpooled(ctx context.Context, off, length int64, want checksum.Set, allow func(most int64) (int64, error)) (store.Checksums, error) {
	r, now, err := s.open(ctx, off, length)
	if err != nil {
		return store.Checksums{}, err
	}
	defer r.Close()
	if length == s.src.Size { // Parts are read concurrently, so they leave the shared state alone.
		s.recordCtime(&now)
	}
	return s.hashContent(ctx, r, length, want, allow)
}

// hashContent is like hashUnpooled, for content that is already open.
func (s sourceReader) hashContent(ctx context.Context, r io.Reader, length int64, want checksum.Set, allow func(most int64) (int64, error)) (store.Checksums, error) {
	hash, buf := checksum.NewHasher(want), make([]byte, min(length, 64<<10))
	content := s.Requests.Source().Reader(r)
	for left := length; left > 0; {
		allowed, err := allow(min(left, int64(len(buf))))
		if err != nil {
			return store.Checksums{}, request.Canceled(err)
		}
		piece := buf[:allowed]
		n, err := io.ReadFull(content, piece)
		if err != nil {
			return store.Checksums{}, s.explainReadError(ctx, err)
		}
		hash.Add(piece)
		left -= int64(n)
	}
	return hash.Sums(), nil
}
