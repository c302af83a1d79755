package transfer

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
	"github.com/bucketbrigade/brigade/transfer/mediatype"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// sourceErr marks err as coming from the source, and isSourceErr finds that mark.
func sourceErr(err error) error { return handler.FromSource(err) }

func isSourceErr(err error) bool { return handler.IsFromSource(err) }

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

// open opens a range of the version being copied. It returns an error of class Changed if the
// source has another version, and one that wraps errVanished if the object no longer exists.
func (s sourceReader) open(ctx context.Context, off, length int64) (io.ReadCloser, store.Object, error) {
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
	if whole && now.Size < 0 { // the size is unknown until the whole body is read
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
		pending := s.earlyRead.take(&s.src, s.engine.Now)
		if pending != nil {
			return s.requests.Source().FinishOpen(ctx, pending)
		}
	}
	return s.requests.Source().Open(ctx, s.src.Name(), s.openOptions(off, length))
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
	if s.job.Move != nil || s.job.Metadata && s.job.Destination.Abilities().Metadata {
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
	now, err := s.statSource(ctx, &s.src)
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
	sums := checksum.Sum(s.addConfirmSum(s.job.addRecordedSum(chooseSums(s.job, s.src.Sums, summedBefore))), content)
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
			return false, s.changedError(handler.ErrVersionChanged)
		}
		s.attrs = attrs
		s.recordCtimeAt(&now, began)
		s.mergeResponse(&now)
		return s.readProvesUnchanged(&now), nil
	}
	r, now, err := s.open(ctx, 0, int64(len(content)))
	if err != nil {
		s.requests.Refund(int64(len(content)))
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

// confirm returns nil if the content that was read is one complete version of the source. Every
// copy method that transfers content calls it before the step that makes the write visible: the PUT
// from memory, the last bytes of a streamed PUT, the rename, or the completion of an upload. No
// check of the source may come later, because by then the previous copy is gone. The argument sums
// holds the checksums of the whole content, and pieces lists the ranges that were read, in order.
//
// Content from a store.SmallFileReader may be confirmed already; see sourceReader.fill.
func (s sourceReader) confirm(ctx context.Context, sums store.Checksums, pieces ...readPiece) error {
	if err := s.checkSums(ctx, sums); err != nil {
		return err
	}
	if err := s.checkMultipartETag(ctx, sums, pieces); err != nil {
		return err
	}
	if !s.needsRecheck(len(pieces)) {
		return nil
	}
	if s.src.OneStream { // The Stat may have to read the whole object while the destination waits.
		s = s.with(s.requests.Unmetered())
	}
	now, err := s.statSameVersion(ctx)
	switch {
	case err != nil:
		return err
	case s.changes.growing:
		s.res.Grew = !s.isVersion(&now)
		return s.matchesBaseline(pieces)
	case s.mayBeModified(&now):
		return s.confirmByRereading(ctx, &now, pieces)
	}
	return nil
}

// recheck returns an error if the source is no longer the version being copied. It is for sources
// whose reads are not conditional on an ETag, and compares only size and time.
func (s sourceReader) recheck(ctx context.Context) error {
	if s.pinned() {
		return nil
	}
	_, err := s.statSameVersion(ctx)
	return err
}

// statSameVersion returns the source object, or an error of class Changed if it is another version.
func (s sourceReader) statSameVersion(ctx context.Context) (store.Object, error) {
	now, err := s.stat(ctx)
	if err == nil && !s.sameVersion(&now) {
		err = s.changedError(errors.New("its size or modification time changed while it was being read"))
	}
	return now, err
}

// addConfirmSum adds the checksum that confirm needs for a file that is known to be changing,
// regardless of the job's verify option. A move needs it for the record of a multipart upload,
// because the MD5s of parts cannot be combined.
func (s sourceReader) addConfirmSum(w checksum.Set) checksum.Set {
	if s.src.Size == store.UnknownSize && !w.IsEmpty() {
		w.CRC64NVME = true // A stream cannot be read again, so a read-back needs a checksum of all of it.
	}
	w.CRC64NVME = w.CRC64NVME || s.changes.needsHash() ||
		s.job.Move != nil && s.src.Size >= s.job.multipartThreshold(&s.engine.Tuning)
	return w
}

// checkSums is like matchSums, but handles a listed ETag that may not be an MD5. If the content
// does not match that ETag and the response included no ETag, it stats the source to find out.
func (s sourceReader) checkSums(ctx context.Context, sums store.Checksums) error {
	if doubtsListedMD5(&s.src.Sums, sums.MD5, s.noETag) {
		if err := s.loadMetadata(ctx); err != nil {
			return err
		}
	}
	return s.matchSums(sums)
}

// sourceMismatch returns the error for content that contradicts the checksum that its source reports.
// Damage looks the same as an ETag that is not an MD5 (https://github.com/treeverse/lakeFS/issues/2486).
func sourceMismatch(key, by string, read, reported store.Checksums, etag string) error {
	err := proof.MismatchError(key, by, "the data read", read, "the source", reported)
	if e, ok := errors.AsType[*store.Error](err); ok && by == "md5" && store.SumsOfETag(etag).MD5 == reported.MD5 {
		e.Hint = "the data is damaged, or the ETag only looks like an MD5; if the object is intact, copy it with --verify size"
	}
	return sourceErr(err)
}

// A program that modifies a file in place can restore its modification time afterward, but not its
// change time (ctime). However, chmod, link and rename also update the ctime, so if only the ctime
// has changed, the content is compared.

// errModifiedInPlace means that a file was modified while it was being read, although its size and
// modification time are unchanged.
var errModifiedInPlace = errors.New("its content was modified, although its size and modification time are unchanged")

// errCtimeChanged means that a file's ctime or inode changed while it was being read, and no
// checksum was computed that could confirm the content.
var errCtimeChanged = errors.New("its ctime or inode changed while it was being read")

// recordCtime saves a file's ctime and identity as they were before any of this version was read.
func (s sourceReader) recordCtime(now *store.Object) { s.recordCtimeAt(now, s.engine.Now()) }

// recordCtimeAt is like recordCtime, for a read that began no earlier than the time seen.
func (s sourceReader) recordCtimeAt(now *store.Object, seen time.Time) {
	if s.ctime.IsZero() {
		s.ctime, s.identity, s.ctimeSeen = now.Written, now.Identity, seen
	}
}

// confirmByRereading checks a file that may have been modified, although its size and modification
// time are unchanged. It reads the pieces again and requires the same content.
func (s sourceReader) confirmByRereading(ctx context.Context, now *store.Object, pieces []readPiece) error {
	looked := s.engine.Now()
	if err := s.checkPiecesUnchanged(ctx, pieces); err != nil {
		return err
	}
	if s.prehashed != nil { // the file may have changed between prehash and the copy
		if err := s.checkPiecesUnchanged(ctx, []readPiece{*s.prehashed}); err != nil {
			return err
		}
	}
	s.ctime, s.identity, s.ctimeSeen = now.Written, now.Identity, looked
	return nil
}

// readPiece is a range of the source together with the checksums of the data read from it.
type readPiece struct {
	off, length int64
	sums        store.Checksums
}

// checkPiecesUnchanged reads pieces again and returns an error of class Changed if one of them differs.
func (s sourceReader) checkPiecesUnchanged(ctx context.Context, pieces []readPiece) error {
	if !allHashed(pieces) {
		return s.changedError(errCtimeChanged)
	}
	var differs atomic.Bool
	read := func(ctx context.Context, from sourceReader, i int) error {
		p := &pieces[i]
		if p.length == 0 || differs.Load() {
			return nil
		}
		sums, err := from.rehash(ctx, p.off, p.length, checksum.SetOf(p.sums))
		if equal, _, _ := sums.Match(p.sums); err == nil && !equal {
			differs.Store(true)
		}
		return err
	}
	var err error
	if len(pieces) == 1 {
		// Read a single piece directly, because this call is already part of the request that sends
		// it.
		err = read(ctx, s, 0)
	} else {
		err = s.inParallel(ctx, len(pieces), func(ctx context.Context, requests request.Client, i int) error {
			return requests.Retry(ctx, func() error { return read(ctx, s.with(requests), i) })
		})
	}
	if err == nil && differs.Load() {
		return s.changedError(errModifiedInPlace)
	}
	return err
}

// rehash computes the checksums of a range of the source, subject to the job's bandwidth limit.
func (s sourceReader) rehash(ctx context.Context, off, length int64, want checksum.Set) (store.Checksums, error) {
	return s.hashUnpooled(ctx, off, length, want, func(most int64) (int64, error) {
		return s.requests.PayPiece(ctx, most)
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
	s.recordCtime(&now)
	return s.hashContent(ctx, r, length, want, allow)
}

// hashContent is like hashUnpooled, for content that is already open.
func (s sourceReader) hashContent(ctx context.Context, r io.Reader, length int64, want checksum.Set, allow func(most int64) (int64, error)) (store.Checksums, error) {
	hash, buf := checksum.NewHasher(want), make([]byte, min(length, 64<<10))
	content := s.requests.Source().Reader(r)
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

// A file that is continuously appended to never passes the usual recheck, so it is copied up to the
// length that it had at one point in time. Its content is hashed before that length is taken, and
// again during the copy. If the two hashes match, the copy is the whole file as it was at that
// point.

// errRewritten means that a growing file was also modified in place, as happens with database
// files.
var errRewritten = errors.New("it is being modified in place, not just appended to; copy a snapshot of it instead")

// takeBaseline hashes a growing file and then fixes the version to copy. The order matters. If the
// length were taken first, a database could commit again before the file was read, and the copy
// would have the new header without the new pages.
func (s sourceReader) takeBaseline(ctx context.Context) error {
	head, err := s.baselinePart(ctx, 0)
	if err != nil {
		return err
	}
	now, err := s.stat(ctx)
	if err != nil {
		return err
	}
	if now.Kind != s.src.Kind || now.Size < s.src.Size {
		return s.changedError(errRewritten)
	}
	s.setVersion(now)
	tail, err := s.baselinePart(ctx, head.Size)
	if err != nil {
		return err
	}
	s.changes.baseline = checksum.CombineParts([]store.Part{head, tail}).CRC64NVME
	return nil
}

// baselinePart hashes the version being copied, from the offset off to its end.
func (s sourceReader) baselinePart(ctx context.Context, off int64) (store.Part, error) {
	part := store.Part{Size: s.src.Size - off}
	err := s.requests.Retry(ctx, func() (err error) {
		part.Sums, err = s.hashRange(ctx, off, part.Size, checksum.Set{CRC64NVME: true}, func([]byte, int64) error { return nil })
		return err
	})
	if err != nil {
		return part, fmt.Errorf("read a growing file: %w", err)
	}
	return part, nil
}

// checkMultipartETag handles data that has as many parts as the source's multipart ETag, but does not
// match it. That does not prove corruption, because the source's parts may have had other sizes, or its
// ETags may be nonstandard. The parts are therefore read again, and the result is an error of class
// Mismatch if one of them differs. checkSums must have been called first.
func (s sourceReader) checkMultipartETag(ctx context.Context, sums store.Checksums, parts []readPiece) error {
	if !comparesMultipartETags(s.job.Verify, &sums, &s.src.Sums) {
		return nil
	}
	s.res.etagMismatch = "" // an earlier attempt may have read other data
	policy := &s.job.learned.rereads
	if sums.PartsMD5 == s.src.Sums.PartsMD5 {
		policy.useful.Store(true)
	}
	if !s.multipartETagRaisesDoubt() {
		return nil
	}
	reread := policy.allows()
	if reread {
		err := s.inParallel(ctx, len(parts), func(ctx context.Context, requests request.Client, i int) error {
			return s.with(requests).compareWithSecondRead(ctx, &parts[i])
		})
		if err != nil {
			return err
		}
		policy.futile.Add(1)
	}
	s.res.etagMismatch = record.ETagMismatchReason(reread)
	s.engine.Log.Warn("the data does not match the source's multipart ETag; the object has other part sizes "+
		"or a nonstandard ETag, or is corrupt", "job", s.job.ID, "key", s.key, "read_twice", reread)
	return nil
}

// compareWithSecondRead reads a piece again, and returns an error of class Mismatch if it differs.
func (s sourceReader) compareWithSecondRead(ctx context.Context, first *readPiece) error {
	var second store.Checksums
	err := s.requests.Retry(ctx, func() (err error) {
		second, err = s.hashRange(ctx, first.off, first.length, checksum.SetOf(first.sums), func([]byte, int64) error { return nil })
		return err
	})
	if err != nil {
		return err
	}
	if equal, known, by := second.Match(first.sums); known && !equal {
		s.job.learned.rereads.useful.Store(true)
		what := fmt.Sprintf("the data read from offset %d to %d", first.off, first.off+first.length)
		return sourceErr(proof.MismatchError(s.key, by, what, first.sums, "a second read", second))
	}
	return nil
}
