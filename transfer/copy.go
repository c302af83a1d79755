package transfer

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/hardlink"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxRounds is the maximum number of attempts in each of three cases: the source changes during the
// copy, the condition of a write fails, or a multipart upload has to start over.
const maxRounds = 3

// maxSinglePut is the size limit, in bytes, for sending an object in one request because its source
// does not support range reads. It is S3's limit for a single PUT
// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/upload-objects.html).
const maxSinglePut = 5 << 30

// errVanished means that the source object no longer exists.
var errVanished = errors.New("gone from the source")

// copier copies one object. It chooses the copy method and performs the write. Its source field
// reads and confirms the content, meta builds the metadata, and verifier checks the result.
type copier struct {
	*taskEnv
	*copyState
	source   sourceReader
	meta     *metadataBuilder
	verifier verifier
}

// copyState is the per-object state shared by the components of a copier.
type copyState struct {
	key string // the destination key
	// src is the source version being copied. Its Meta and Sums are filled in when it is opened.
	src        store.Object
	cond       store.Condition   // the condition of the next write
	serverSide bool              // a server-side copy is possible, and has not been rejected
	copyDenial error             // the error with which a server-side copy was denied, or nil
	resumed    bool              // the task's inherited upload for this key, if any, has been handled
	unlisted   bool              // the destination denies listing uploads, so parts from other nodes could not be confirmed
	progress   *objectProgress   // nil if progress is not tracked
	link       *hardlink.Turn    // nil unless the source is a hard link to preserve
	waiter     store.FlushWaiter // nil if the object keeps its concurrency permit until it is finished
	sent       atomic.Int64      // bytes sent, including failed attempts
	attempts   atomic.Int64
	res        Result

	mayDefer bool           // the write may be left to a bundle
	deferred *deferredWrite // set once the write has been left to a bundle

	// guard, if not nil, checks the destination just before a write becomes visible.
	guard func(context.Context) error
}

// newCopier prepares the copy of src. dst is the object that was seen at the destination, or nil.
func newCopier(env taskEnv, src store.Object, dst *store.Object, progress *objectProgress) *copier {
	all := &struct { // allocate all components together, once per object
		env         taskEnv
		state       copyState
		source      sourceState
		destination destinationState
		meta        metadataBuilder
		copier      copier
	}{env: env, state: copyState{key: src.Key, src: src, progress: progress}}
	e, state := &all.env, &all.state
	all.meta = metadataBuilder{taskEnv: e, copyState: state, source: &all.source}
	all.copier = copier{e, state, sourceReader{e, state, &all.source}, &all.meta, verifier{e, state, &all.destination}}
	state.cond = conditionOn(e.job, dst)
	if dst != nil {
		all.destination.previousETag = dst.ETag
	}
	state.serverSide = e.job.copiesServerSide()
	return &all.copier
}

// with returns a view of the same copy that uses another client.
func (c *copier) with(requests request.Client) *copier {
	view := *c
	view.taskEnv = c.taskEnv.with(requests)
	view.source.taskEnv, view.verifier.taskEnv = view.taskEnv, view.taskEnv
	return &view
}

// copy calls run and, if that fails, deletes any corrupt object that it wrote. The caller must hold
// one slot. After an error of class Canceled, the object is not settled and its upload is left open
// for the task's next owner.
func (c *copier) copy(ctx context.Context) error {
	err := c.run(ctx)
	if err == nil {
		err = c.verifier.checkSpelling(ctx, c.key) // The other key may have been new too.
	}
	if err == nil {
		c.res.Lost = append(c.res.Lost, c.tagsLostByStreaming(ctx)...)
		c.checkStoredMetadata(ctx, c.job)
	} else if !request.IsAborted(err) {
		err = c.verifier.discardDamaged(ctx, err)
	}
	return err
}

// run copies the object, starting over if the source changes.
func (c *copier) run(ctx context.Context) error {
	if err := c.verifier.checkAlias(ctx); err != nil {
		return err
	}
	for round := 1; ; round++ {
		failure := c.copyRound(ctx)
		if store.ClassOf(failure) != store.Changed || round == maxRounds {
			return failure
		}
		if err := c.source.nextVersion(ctx, failure, round); err != nil {
			return err
		}
	}
}

// copyRound copies one version of the source.
func (c *copier) copyRound(ctx context.Context) error {
	if c.source.changes.growing {
		if err := c.source.takeBaseline(ctx); err != nil {
			return err
		}
	}
	return c.copyVersion(ctx)
}

// copyVersion copies the current version of the source. It tries again if another client changes
// the destination in the meantime, or if the stored content differs from the data sent.
func (c *copier) copyVersion(ctx context.Context) error {
	for try := 1; ; try++ {
		c.res = Result{}
		c.verifier.reset()
		err := c.attempt(ctx)
		if c.meta.dropRejectedClass(err) {
			c.res = Result{}
			err = c.attempt(ctx)
		}
		for c.meta.dropUnimplemented(err) {
			c.res = Result{}
			err = c.attempt(ctx)
		}
		if c.verifier.dropDeniedCondition(ctx, err) {
			c.res = Result{}
			err = c.attempt(ctx)
		}
		if err == nil || c.verifier.contentDecides(err) {
			err = c.verifier.checkContent(ctx, err)
		}
		if errors.Is(err, errContentDiffers) && try < maxRounds {
			c.requests.CountRetry(err)
			continue
		}
		if store.ClassOf(err) != store.Precondition || try == maxRounds {
			return err
		}
		if held, err := c.verifier.renewCondition(ctx); held || err != nil {
			return err
		}
	}
}

// method is a way to write an object. The values are bits, so a method can also hold a set.
type method uint16

// The methods, in the order in which chooseMethod prefers them.
const (
	byMarker     method = 1 << iota // an empty directory marker, or a directory
	bySymlink                       // a symbolic link, or the object that represents one
	byHardLink                      // a link to this node's copy of another name of the file
	byServerCopy                    // the destination copies the object itself
	byBuffer                        // one request from memory, which can include the checksum
	byClone                         // a reflink
	byStream                        // one request that is hashed while it is sent
	byParts                         // a concurrent multipart upload
	byRanges                        // concurrent writes to one file

	unbuffered = byStream | byParts | byRanges
)

// chooseMethod returns the best method for the version being copied. The argument declined holds the
// methods that turned out not to work for it. chooseMethod sends no requests.
func (c *copier) chooseMethod(declined method) method {
	size, inParts := c.src.Size, c.job.multipartThreshold(&c.engine.Tuning)
	switch {
	case c.src.Kind == store.KindDir || c.job.isFilledMarker(&c.src):
		return byMarker
	case c.src.Kind == store.KindSymlink:
		return bySymlink
	case declined&byHardLink == 0 && c.link.CanLink(&c.src):
		return byHardLink
	case c.serverSide:
		return byServerCopy
	case size <= min(c.engine.Tuning.BufferedMax, inParts-1) && c.requests.MaxBurst() >= size:
		return byBuffer
	}
	if to, ok := c.job.Destination.(store.Cloner); ok && declined&byClone == 0 && to.Clones(c.job.Source) {
		return byClone
	}
	whole := size < inParts || c.src.OneStream && size <= maxSinglePut
	if whole && declined&byStream == 0 && !c.needsSumFirst() || declined&byParts != 0 {
		return byStream
	}
	switch c.job.Destination.(type) {
	case store.MultipartUploader:
		return byParts
	case store.RangeWriter:
		return byRanges
	}
	return byStream
}

// attempt copies the object once, using the best method that works, and checks the response.
func (c *copier) attempt(ctx context.Context) error {
	c.progress.restart()
	if c.src.Kind == store.KindSkipped {
		return &store.Error{Op: "copy", Key: c.key, Class: store.Permanent, Err: fmt.Errorf("not a regular file: %s", c.src.Reason)}
	}
	if c.src.Kind != store.KindSymlink {
		if err := c.meta.readDetails(ctx); err != nil {
			return err
		}
	}
	var declined method
	for {
		m := c.chooseMethod(declined)
		if m&unbuffered != 0 && declined&unbuffered == 0 {
			if err := c.prepareHeaders(ctx); err != nil {
				return err
			}
		}
		if done, err := c.putBy(ctx, m, declined); done {
			return err
		}
		declined |= m
	}
}

// prepareHeaders reads as much of a file as its headers require. Content that is not in memory is
// sent after its headers, so they cannot be derived from it on the way.
func (c *copier) prepareHeaders(ctx context.Context) error {
	if c.meta.needsHead() {
		if err := c.source.readHead(ctx); err != nil {
			return err
		}
	}
	return c.source.prehash(ctx)
}

// putBy writes the object with the method m. If done is false, m does not work for this object, and
// another method has to be tried.
func (c *copier) putBy(ctx context.Context, m, declined method) (done bool, err error) {
	switch m {
	case byMarker:
		return true, c.putMarker(ctx)
	case bySymlink:
		return true, c.putLink(ctx)
	case byHardLink:
		return c.putHardLink(ctx)
	case byBuffer:
		return true, c.putBuffered(ctx)
	case byClone:
		return c.putClone(ctx)
	case byRanges:
		return true, c.putRanges(ctx)
	case byServerCopy:
		err = serverCopier{c, c.job.Destination.(store.Copier)}.copyServerSide(ctx)
		done = !c.streamsAfter(err)
		c.serverSide = c.serverSide && done
	case byStream:
		// The store may turn out to require a checksum up front. A multipart upload can hash each
		// part before sending it.
		err = c.putStream(ctx)
		done = store.ClassOf(err) != store.Permanent || !c.needsSumFirst() || declined&byParts != 0
	case byParts:
		err = c.putParts(ctx, c.job.Destination.(store.MultipartUploader), nil)
		done = !errors.Is(err, store.ErrNoParts) || c.src.Size > maxSinglePut
	}
	if !done {
		c.res = Result{}
	}
	return done, err
}

// needsSumFirst reports whether the destination requires a checksum before the content and supports
// multipart uploads.
func (c *copier) needsSumFirst() bool {
	chooser, ok := c.job.Destination.(store.SumChooser)
	_, parts := c.job.Destination.(store.MultipartUploader)
	return ok && parts && chooser.WantSums().Announced
}

// result returns the Result of a copy that ended with err.
func (c *copier) result(err error) Result {
	r := c.res
	r.Moved, r.Attempts = c.sent.Load(), int(c.attempts.Load())
	r.resumed, r.sourceCtime, r.sourceIdentity = c.resumed, c.source.ctime, c.source.identity
	if r.Source.Key == "" {
		r.Source = c.src
	}
	switch {
	case err == nil:
		r.Outcome = record.Copied
		r.Lost = append(r.Lost, c.meta.lostOwner()...)
		r.Lost = append(r.Lost, c.meta.lostTime(&r.Destination)...)
		r.Lost = append(r.Lost, c.meta.lostEncryption()...)
		r.Lost = append(r.Lost, c.meta.lostXattrs()...)
		// Put these losses first, because a record holds at most MaxLosses.
		r.Lost = append(c.lostFeatures(r.Lost), r.Lost...)
		c.engine.Meter.Objects.Add(1)
		if c.serverSide || c.copyDenial != nil {
			c.noteCopyMethod()
		}
		if r.How == "server-side" {
			c.engine.Meter.ServerSide.Add(r.Source.Size)
		}
	case request.IsAborted(err): // takes precedence over all other causes
		r.Outcome, r.Err = record.Failed, request.Canceled(err)
	case keptError(err) != nil:
		r.Outcome, r.Err = record.Filtered, keptError(err)
	case errors.Is(err, errConflict):
		r.Outcome, r.Err = record.Filtered, errConflict
	case errors.Is(err, errNewerEqual):
		r.Outcome, r.SentChecked = record.Skipped, record.CheckContent.Text()
	case errors.Is(err, errVanished):
		r.Outcome = record.Vanished
	case store.ClassOf(err) == store.Changed:
		r.Outcome, r.Err = record.Changed, err
	default:
		r.Outcome, r.Err = record.Failed, err
	}
	return r
}

// modTime returns the modification time of the content: the time recorded in the source's metadata
// if there is one, and otherwise the source object's ModTime.
func (c *copyState) modTime() time.Time {
	if t, ok := compare.RecordedTime(c.src.Meta); ok {
		return t
	}
	return c.src.ModTime
}

// checkGuard runs the copy's guard, if it has one.
func (c *copyState) checkGuard(ctx context.Context) error {
	if c.guard == nil {
		return nil
	}
	return c.guard(ctx)
}

// replaces reports whether the next write overwrites an object.
func (c *copyState) replaces() bool { return !c.cond.Absent }

// changedError returns the error for a source object that changed during the copy.
func (c *copyState) changedError(err error) error {
	return sourceErr(&store.Error{Op: "read", Key: c.key, Class: store.Changed, Err: fmt.Errorf("the object changed: %w", err)})
}

// countSent records that n bytes were sent to the destination.
func (c *copyState) countSent(n int) {
	c.sent.Add(int64(n))
	c.progress.add(int64(n), 0)
}

// hasOnlyWholeSums reports whether the source provides checksums, but none that can be combined
// from the checksums of parts. Checking such a checksum requires hashing the object in order. For a
// file system destination, which reports no checksums, it is the only check available.
func (c *copyState) hasOnlyWholeSums() bool {
	s := c.src.Sums
	return (s.MD5 != "" || s.SHA256 != "" || s.SHA1 != "") && s.CRC64NVME == "" && s.CRC32C == "" && s.CRC32 == "" && s.CRC64ECMA == "" && s.QETag == ""
}
