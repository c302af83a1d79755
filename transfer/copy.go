package transfer

import (
	"context"
	"fmt"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/hardlink"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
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
	cond       store.Condition // the condition of the next write
	serverSide bool            // a server-side copy is possible, and has not been rejected
	form       copyForm
	resumed    bool              // the task's inherited upload for this key, if any, has been handled
	unlisted   bool              // the destination denies listing uploads, so parts from other nodes could not be confirmed
	progress   *objectProgress   // nil if progress is not tracked
	link       *hardlink.Turn    // nil unless the source is a hard link to preserve
	waiter     store.FlushWaiter // nil if the object keeps its concurrency permit until it is finished
	sent       atomic.Int64      // bytes sent, including failed attempts
	attempts   atomic.Int64
	res        Result

	oneVersion bool // a later version of the source must not be copied instead, because no backup was made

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
	state.serverSide, state.form.learned = e.job.copiesServerSide(), &e.job.learned.rejections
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
		if !mayCopyNextVersion(failure, round, c.oneVersion) {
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
		c.verifier.reset()
		err := c.write(ctx)
		if err == nil || c.verifier.contentDecides(err) {
			err = c.verifier.checkContent(ctx, err)
		}
		if mayWriteAgain(err, try) {
			c.requests.CountRetry(err)
			continue
		}
		if !mayRenewCondition(err, try) {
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
	byRename                        // no write, because a move will rename the file
	byServerCopy                    // the destination copies the object itself
	byBuffer                        // one request from memory, which can include the checksum
	byClone                         // a reflink
	byStream                        // one request that is hashed while it is sent
	byParts                         // a concurrent multipart upload
	byRanges                        // concurrent writes to one file

	unbuffered = byStream | byParts | byRanges
	readsFirst = byBuffer | byStream // these open the source before they need its tags
)

// chooseMethod returns the best method for the version being copied. The argument declined holds the
// methods that turned out not to work for it. chooseMethod sends no requests.
func (c *copier) chooseMethod(declined method) method {
	size, inParts := c.src.Size, c.partsThreshold()
	switch {
	case c.src.Kind == store.KindDir || c.job.rules().IsFilledMarker(&c.src):
		return byMarker
	case c.src.Kind == store.KindSymlink:
		return bySymlink
	case declined&byHardLink == 0 && c.link.CanLink(&c.src):
		return byHardLink
	case declined&byRename == 0 && mayLeaveToRename(c.job.Move, c.task.Move, c.replaces()):
		return byRename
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
		if err := c.meta.startDetails(ctx, c.job.mayKnowTags(&c.src)); err != nil {
			return err
		}
	}
	var declined method
	for {
		m := c.chooseMethod(declined)
		if m&readsFirst == 0 {
			if err := c.meta.finishTags(ctx); err != nil {
				return err
			}
		}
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
	case byRename:
		return c.planRename(ctx)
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
		if declined&byParts != 0 {
			return true, c.putStream(ctx)
		}
		done, err = c.tryStream(ctx)
		// The store may turn out to require a checksum up front. A multipart upload can hash each
		// part before sending it.
		done = done && (store.ClassOf(err) != store.Permanent || !c.needsSumFirst())
	case byParts:
		done = c.form.trial.Omit&optMultipart == 0
		if done {
			err = c.putParts(ctx, c.job.Destination.(store.MultipartUploader), nil)
		}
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

// Result describes how one object was copied and verified.
type Result struct {
	Outcome     record.Outcome
	Err         error           // the cause, if Outcome is Failed or Changed
	Moved       int64           // bytes sent to the destination, including failed attempts
	Source      store.Object    // the version that was copied
	Destination store.Object    // the written object, as the store acknowledged it
	Sums        store.Checksums // checksums of the bytes that passed through this node
	// SourceChecked names the checksum that was used to compare the data read with the source, and
	// SentChecked the one that was used to compare the data sent with the destination. Each is ""
	// if there was no such comparison.
	SourceChecked string
	SentChecked   string
	How           string // put, stream, multipart, ranged, reflink, renamed or server-side
	Parts         int
	Attempts      int
	// Found is true if a conditional write failed because the destination already had an equal
	// object, so nothing was written.
	Found bool
	// Grew is true if the source was appended to while it was being read. The copy has the length
	// that the source had when it was opened.
	Grew bool
	// Lost lists the properties that should have been preserved but that the destination could not
	// store.
	Lost []store.Loss
	// Saved is the directory that holds the backup of the overwritten object, or "" if there is
	// none.
	Saved string

	resumed   bool // the copy was multipart, and so handled any inherited upload for the key
	inherited bool // a previous owner of the task began the upload, and so sent its metadata
	// etagMismatch is a record.ETagMismatchReason, or "" if no multipart ETag contradicted the data.
	etagMismatch string
	// sourceCtime is the ctime of the source file that was read. It is zero for other sources.
	sourceCtime time.Time
	// sourceIdentity is the store.Object.Identity of the file that sourceCtime describes.
	sourceIdentity int64

	sighting record.Sighting // set only by a replacer
}

// result returns the Result of a copy that ended with err.
func (c *copier) result(err error) Result {
	r := c.res
	r.Moved, r.Attempts = c.sent.Load(), int(c.attempts.Load())
	r.resumed, r.sourceCtime, r.sourceIdentity = c.resumed, c.source.ctime, c.source.identity
	if r.Source.Key == "" {
		r.Source = c.src
	}
	r.setOutcome(err)
	if err != nil {
		return r
	}
	r.dropLossesOfCopiedHeaders(c.serverSide, c.job.Requested)
	r.Lost = append(r.Lost, c.meta.lostOwner()...)
	r.Lost = append(r.Lost, c.meta.lostTime(&r.Destination)...)
	r.Lost = append(r.Lost, c.job.rules().LostETag(&c.src, &r.Destination)...)
	r.Lost = append(r.Lost, c.job.lostChecksum(&c.src, &r.Destination)...)
	r.Lost = append(r.Lost, c.meta.lostEncryption()...)
	r.Lost = append(r.Lost, c.meta.lostXattrs()...)
	// Put these losses first, because a record holds at most MaxLosses.
	r.Lost = append(c.lostFeatures(r.Lost), r.Lost...)
	c.engine.Meter.Objects.Add(1)
	if r.How == "server-side" {
		c.engine.Meter.ServerSide.Add(r.Source.Size)
	}
	return r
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

// maxYieldSize is the largest object size, in bytes, for which a copy lets other goroutines run between
// its read and its write. Larger objects would be evicted from the CPU cache in the meantime.
const maxYieldSize = 64 << 10

// putMarker writes a directory marker.
func (c *copier) putMarker(ctx context.Context) error {
	if reason := c.job.rules().RootMarkerReason(&c.src); reason != "" { // only a retry gets here
		return sourceErr(store.NoObject(reason))
	}
	if (c.job.Metadata || c.job.rules().KeepsXattrs()) && c.job.Source.Abilities().Metadata {
		if err := c.source.loadMetadata(ctx); err != nil {
			return err
		}
	}
	opts := c.meta.putOptions(true, nil)
	opts.Kind = store.KindDir
	if c.job.rules().IsFilledMarker(&c.src) {
		c.meta.addLosses(properties.MarkerLoss(&c.src))
	}
	return c.putBytes(ctx, []byte{}, store.Checksums{}, opts)
}

// putLink writes a symbolic link. On a file system it creates a real link. In an object store it
// creates an object that contains the target and is marked as a link in its metadata.
func (c *copier) putLink(ctx context.Context) error {
	c.res.How = "put"
	if err := c.source.recheck(ctx); err != nil {
		return err
	}
	if err := c.meta.readXattrs(ctx); err != nil {
		return err
	}
	opts := c.meta.putOptions(true, nil)
	if c.job.Destination.Abilities().Metadata {
		opts.Meta = withUser(opts.Meta, store.KindKey, store.KindValueSymlink)
		target := []byte(c.src.Target)
		return c.putBytes(ctx, target, checksum.Sum(chooseSums(c.job, store.Checksums{}, summedBefore), target), opts)
	}
	return c.putAsLink(ctx, c.src.Target, opts)
}

// putAsLink creates a symbolic link on a file system. It does not check the size that the
// destination reports.
func (c *copier) putAsLink(ctx context.Context, target string, opts store.PutOptions) error {
	opts.Kind, opts.Target = store.KindSymlink, target
	return c.requests.Retry(ctx, func() error {
		c.attempts.Add(1)
		opts.Condition = c.cond
		dst, err := c.requests.Destination().Put(ctx, c.key, store.Body{Bytes: []byte{}}, opts)
		c.res.Source, c.res.Destination = c.src, dst
		return err
	})
}

// putBuffered reads a small object into memory, so that a retry need not read it again. During an
// outage it releases the buffer and starts over.
func (c *copier) putBuffered(ctx context.Context) error {
	work := func(requests request.Client) error { return c.with(requests).putBufferedOnce(ctx) }
	return c.requests.RetryHoldingMemory(ctx, work, func(requests request.Client) (bool, error) {
		if c.sent.Load() == 0 {
			return true, nil
		}
		arrived, err := c.with(requests).verifier.renewCondition(ctx)
		return !arrived, err
	})
}

func (c *copier) putBufferedOnce(ctx context.Context) error {
	content := []byte{}
	if c.src.Size > 0 {
		buf, err := c.requests.Memory().Get(ctx, int(c.src.Size))
		if err != nil {
			return fmt.Errorf("wait for memory: %w", err)
		}
		content = buf
	}
	defer func() { c.releaseContent(content) }()
	var sums store.Checksums
	err := c.requests.RetryRead(ctx, func() (err error) {
		sums, err = c.source.readWhole(ctx, content)
		return err
	})
	if err == nil {
		err = c.meta.finishTags(ctx)
	}
	if err != nil {
		return err
	}
	opts := c.meta.putOptions(c.meta.listingsComparable(), content)
	if c.meta.isRecordedLink() {
		return c.putAsLink(ctx, string(content), opts)
	}
	opts.Source = c.source.attrs
	if c.mayDefer && c.deferWrite(content, sums, &opts) {
		content = nil
		return nil
	}
	if len(content) <= maxYieldSize {
		// Let the other ready objects be read first. The code of a whole copy does not fit in the
		// processor's caches, so running each stage for many objects saves about 5% of the CPU time.
		runtime.Gosched()
	}
	return c.putBytes(ctx, content, sums, opts)
}

// releaseContent returns the content of a buffered object to the pool. Empty content has no buffer.
func (e *taskEnv) releaseContent(content []byte) {
	if len(content) > 0 {
		e.requests.Memory().Put(content)
	}
}

// putBytes writes content that is in memory.
func (c *copier) putBytes(ctx context.Context, content []byte, sums store.Checksums, opts store.PutOptions) error {
	c.res.How, c.res.Sums = "put", sums
	c.noteContent(sums.MD5)
	return c.requests.Retry(ctx, c.requests.PayOnRetry(ctx, len(content), func() error {
		if err := c.checkGuard(ctx); err != nil {
			return err
		}
		c.attempts.Add(1)
		c.progress.restart()
		opts.Condition, opts.Waiter = c.cond, c.waiter
		size := int64(len(content))
		dst, err := c.requests.Destination().Put(ctx, c.key, store.Body{Bytes: content, Size: size, Sums: sums}, opts)
		c.countSent(len(content))
		if err != nil {
			return err
		}
		if _, known, _ := sums.Match(dst.Sums); !known && c.job.Verify == "checksum" {
			// the response has a different checksum type than expected
			sums = sums.Merge(checksum.Sum(checksum.SetOf(dst.Sums), content))
		}
		return c.verifier.checkResponse(dst, size, sums)
	}))
}

// putStream streams an object from the source to the destination in a single request.
func (c *copier) putStream(ctx context.Context) error {
	c.res.How = "stream"
	return c.requests.Retry(ctx, func() error { return c.streamOnce(ctx) })
}

func (c *copier) streamOnce(ctx context.Context) error {
	// A server with conditional writes may lock the key until the body is complete.
	guardsFirst := c.job.Destination.Abilities().Conditional
	c.attempts.Add(1)
	c.progress.restart()
	want := func(now *store.Object) checksum.Set {
		c.source.mergeResponse(now)
		return c.source.addConfirmSum(c.job.addRecordedSum(chooseSums(c.job, c.src.Sums, summedAfter)))
	}
	b, err := c.source.newBody(ctx, 0, c.src.Size, want, func(ctx context.Context, sums store.Checksums) error {
		if err := c.source.confirm(ctx, sums, readPiece{0, c.src.Size, sums}); err != nil {
			return err
		}
		if guardsFirst {
			return nil
		}
		return c.checkGuard(ctx)
	})
	if err != nil {
		return err
	}
	defer b.cancel()
	err = c.meta.finishTags(ctx)
	if err == nil && guardsFirst {
		err = c.checkGuard(ctx)
	}
	if err != nil {
		_ = b.Finish() // Nothing has been read.
		return err
	}
	opts := c.meta.putOptions(c.meta.listingsComparable(), nil)
	opts.Condition = c.cond
	dst, err := c.requests.Destination().Put(b.ctx, c.key, store.Body{Reader: b, Size: c.src.Size}, opts)
	if b.complete {
		c.res.Sums = b.sums
	}
	switch {
	case err != nil:
		return err
	case !b.complete:
		c.verifier.markDamaged(dst)
		return &store.Error{Op: "put", Key: c.key, Class: store.Mismatch, Err: fmt.Errorf("the destination acknowledged the write before all data was sent")}
	}
	return c.verifier.checkResponse(dst, c.src.Size, b.sums)
}

// chooseSums selects the checksums to compute for an object: those that the destination reports,
// plus one that the source reported. If neither reports any, it selects CRC64NVME for the audit
// record, because that is the cheapest.
func chooseSums(job *Job, src store.Checksums, sent sumTiming) checksum.Set {
	if job.Verify == "none" || job.Verify == "size" {
		return checksum.Set{}
	}
	w := chooseSentSums(job, src, sent)
	covered := w.MD5 && src.MD5 != "" || w.CRC64NVME && src.CRC64NVME != "" || w.CRC64ECMA && src.CRC64ECMA != "" || w.CRC32C && src.CRC32C != "" ||
		w.CRC32 && src.CRC32 != "" ||
		w.QETag && src.QETag != ""
	switch {
	case covered:
	case src.CRC64NVME != "":
		w.CRC64NVME = true
	case src.CRC32C != "":
		w.CRC32C = true
	case src.CRC64ECMA != "":
		w.CRC64ECMA = true
	case src.MD5 != "":
		w.MD5 = true
	case src.QETag != "":
		w.QETag = true
	case src.CRC32 != "":
		w.CRC32 = true
	case src.SHA256 != "":
		w.SHA256 = true
	case src.SHA1 != "":
		w.SHA1 = true
	}
	if w.IsEmpty() {
		w.CRC64NVME = true
	}
	return w
}

// sumTiming says whether checksums are computed before or after the content is sent.
type sumTiming bool

// The values of sumTiming.
const (
	summedBefore sumTiming = true
	summedAfter  sumTiming = false
)

// chooseSentSums selects the checksums to compare with the destination's response.
//
// If the destination supports both MD5 and CRC64NVME, one of them is enough for content in memory,
// which can be hashed again. MD5 is used if the job records it or the source reports only that one;
// otherwise the cheaper CRC64NVME is used. Streamed content needs both, because the response may
// omit a CRC64NVME that was not sent in the request. Stores that use CRC64ECMA, CRC32C or QETag
// always report it, so no other checksum is needed.
func chooseSentSums(job *Job, src store.Checksums, sent sumTiming) checksum.Set {
	if job.Destination.Abilities().HashedBeforeWrite {
		return checksum.Set{}
	}
	c, ok := job.Destination.(store.SumChooser)
	if !ok {
		return checksum.Set{MD5: true}
	}
	told := c.WantSums()
	if told.CRC64ECMA {
		return checksum.Set{CRC64ECMA: true}
	}
	if told.CRC32C {
		return checksum.Set{CRC32C: true}
	}
	if told.QETag {
		return checksum.Set{QETag: true}
	}
	w := checksum.Set{MD5: told.MD5, CRC64NVME: told.CRC64NVME}
	if w.MD5 && w.CRC64NVME && sent == summedBefore {
		w.MD5 = job.Keep.MD5 || src.MD5 != "" && src.CRC64NVME == ""
		w.CRC64NVME = !w.MD5
	}
	return w
}

// choosePartSums selects the checksums to compute for each part of an object. Of the source's
// checksums, it considers only those that can be combined from parts. A CRC is preferred to the
// multipart ETag, because it is cheaper and a mismatch is conclusive.
func choosePartSums(job *Job, src store.Checksums, plan *partPlan, sent sumTiming) checksum.Set {
	combinable := store.Checksums{CRC64NVME: src.CRC64NVME, CRC32C: src.CRC32C, CRC32: src.CRC32, CRC64ECMA: src.CRC64ECMA}
	if plan.part%checksum.QETagBlock == 0 || plan.n == 1 {
		combinable.QETag = src.QETag
	}
	w := chooseSums(job, combinable, sent)
	if w.IsEmpty() {
		return w
	}
	if reportsQETags(job) {
		w.MD5 = true // the store returns an MD5 for each part and a QETag for the object
	}
	if plan.sameParts && combinable.IsZero() {
		w.MD5 = true
		if job.Destination.Abilities().HashedBeforeWrite {
			// CRC64NVME was selected only as a fallback, and is not needed here.
			w.CRC64NVME = false
		}
	}
	return w
}

// reportsQETags reports whether the job's destination returns QETags.
func reportsQETags(job *Job) bool {
	by, ok := job.Destination.(store.SumChooser)
	return ok && by.WantSums().QETag
}
