package objectcopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/uploadstate"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// errUploadGone means that the destination no longer has the upload. It was aborted, expired, or
// completed by a request whose response was lost.
var errUploadGone = errors.New("the multipart upload no longer exists")

// multipart holds the state of one multipart copy.
type multipart struct {
	*copier
	uploader     store.MultipartUploader
	serverSideBy store.Copier // set if the parts are copied server-side
	plan         partPlan
	reducedPart  int64   // the part size in bytes after larger requests have failed; 0 if none has
	failedParts  []int64 // the part sizes in bytes with which earlier uploads of this copy were rejected
	want         checksum.Set
	opts         store.PutOptions

	id          string
	abortFailed bool // the abort failed, so the upload stays recorded for the next owner
	// the parts that a previous owner uploaded, by index; Number is 0 for a missing part
	held []store.Part
	// trustHeld is true if the parts that a previous owner uploaded are accepted without being
	// read. The whole object is then verified at the end.
	trustHeld bool
	parts     []store.Part // the parts as the store acknowledged them, by index
	// the checksums of each part, computed locally or, for a trusted or unhashed part, from the destination
	sums        []store.Checksums
	copiedProof string            // the checksum that verified all server-side parts; "" for none
	provenBy    []string          // the checksum that verified each part, by index; "" for none
	whole       *wholeSum         // nil unless the parts must be hashed in order
	returned    checksum.Returned // the checksums in the responses to this upload's parts

	inherited       *uploadstate.Checkpoint // the previous owner's checkpoint; may be nil
	inheritedShares []uploadstate.Share     // ranges of parts that previous owners gave to other nodes
	verified        verifiedParts
	unhashed        unhashedParts
	readTwice       []bool // by index, whether a second read of the part has equaled the first

	partAssignment
	remoteSums map[int]remoteSum // ranges that other nodes sent, keyed by first index
	isShare    bool              // another task owns the upload, and this task sends a range of its parts
	onPart     func()            // called after each part; may be nil
}

// putParts copies an object with a multipart upload. If a store.Copier is given, the parts are
// copied server-side. The upload starts over if the completed object fails verification, if
// the upload disappears or conflicts with another write, or if its parts are rejected.
func (c *copier) putParts(ctx context.Context, to store.MultipartUploader, by store.Copier) error {
	m := &multipart{copier: c, uploader: to, serverSideBy: by}
	if err := m.prepare(ctx); err != nil {
		return err
	}
	m.avoidOversizeParts()
	for try := 1; ; {
		c.attempts.Add(1)
		err := m.upload(ctx)
		otherParts := m.changesParts(err)
		switch {
		case m.abortFailed:
			return err
		case otherParts: // There are only a few sizes to try.
		case needsNewUpload(err) && try < maxRounds:
			try++
		default:
			return m.withPartsRemedy(err, m.plan.requestSize(), m.src.Size)
		}
		c.Requests.CountRetry(err)
	}
}

// prepare loads the source's metadata and part size, which must be known when the upload is
// created.
func (m *multipart) prepare(ctx context.Context) error {
	if err := m.source.loadMetadata(ctx); err != nil {
		return err
	}
	if err := m.planRestriction(ctx); err != nil {
		return err
	}
	m.res.How = "multipart"
	if m.serverSideBy != nil {
		m.res.How = "server-side"
	}
	return m.source.loadPartSize(ctx)
}

// defaultPart returns the part size to use if neither the job nor the source determines it. A
// server-side copy uses large parts. A store that reports QETags gets parts of one QETag block,
// because only then does its hash describe the content.
func (m *multipart) defaultPart() int64 {
	switch {
	case m.serverSideBy != nil:
		return m.Node.Tuning.PartMax
	case reportsQETags(m.Options):
		return checksum.QETagBlock
	case m.needsWholeSum():
		// Parts wait in memory to be hashed, so smaller parts allow more of them to be in flight.
		return m.Node.Tuning.PartSize / 2
	}
	return m.Node.Tuning.PartSize
}

// planNew plans the parts of a new upload. A part size set by the job takes precedence.
func (m *multipart) planNew() (partPlan, error) {
	o := m.src
	if m.serverSideBy == nil && reportsQETags(m.Options) {
		o.Sums.PartsMD5 = "" // QETag blocks take precedence over the source's parts.
	}
	bounds := m.partBounds(m.uploader)
	bounds.reported = m.source.partSize
	original, _ := sourcePart(&o, m.Node.Tuning, bounds)
	bounds.chosen = cmp.Or(m.reducedPart, bounds.chosen, m.destinationPart(original))
	return planParts(&o, m.Node.Tuning, bounds, m.defaultPart())
}

// layOut initializes the per-part state for a plan.
func (m *multipart) layOut(plan partPlan) {
	m.plan = plan
	m.want = m.source.addConfirmSum(choosePartSums(m.Options, m.src.Sums, &m.plan, summedAfter))
	m.opts = m.putOptions()
	m.opts.Size, m.opts.PartSize = plan.size, plan.part
	m.held = make([]store.Part, m.plan.n)
	m.parts = make([]store.Part, m.plan.n)
	m.sums = make([]store.Checksums, m.plan.n)
	m.provenBy = make([]string, m.plan.n)
	m.trustHeld, m.inherited, m.inheritedShares, m.verified = false, nil, nil, verifiedParts{}
	m.unhashed, m.readTwice = unhashedParts{}, make([]bool, m.plan.n)
	m.returned.Reset()
	m.reset(m.plan.n, m.plan.part)
	m.remoteSums = map[int]remoteSum{}
	m.res.Parts = m.plan.n
}

func (m *multipart) putOptions() store.PutOptions {
	sameQETag := m.plan.part == checksum.QETagBlock && m.meta.listsQETags()
	return m.meta.putOptions(m.plan.sameParts || sameQETag, nil)
}

// upload resumes or starts an upload, sends its parts and completes it. If the object fails, the
// upload is aborted. If the task ends, the upload is left for the next owner.
func (m *multipart) upload(ctx context.Context) error {
	m.progress.Restart()
	found, err := m.begin(ctx)
	if found {
		return err
	}
	if err == nil {
		m.initWholeSum()
		err = m.withCheckpoints(ctx, func() error { return m.sendAll(ctx) })
	}
	if err == nil {
		err = m.finish(ctx)
	}
	if !mustAbortUpload(m.id, err) {
		return err
	}
	if refused := m.abort(ctx, m.id); refused != nil {
		m.abortFailed = true
		return errors.Join(err, refused)
	}
	return err
}

// sendAll sends all parts that have not been uploaded yet, and confirms that the data read matches
// the source.
func (m *multipart) sendAll(ctx context.Context) error {
	defer m.offer()()
	if err := m.sendParts(ctx); err != nil {
		return err
	}
	if m.mustCompareHeld() {
		// The combined checksum does not confirm the previous owner's parts, so compare each of
		// them with the source.
		m.trustHeld = false
		if err := m.sendParts(ctx); err != nil {
			return err
		}
	}
	if err := m.verifyUnhashed(ctx); err != nil {
		return err
	}
	if err := m.sumRest(ctx); err != nil {
		return err
	}
	m.res.Sums = m.combinedSums().Merge(m.wholeSums())
	if m.serverSideBy != nil {
		return m.confirmCopiedParts(ctx)
	}
	return m.source.confirm(ctx, m.res.Sums, m.readPieces()...)
}

// combinedSums returns the checksums of the whole object that can be derived from those of its
// parts.
func (m *multipart) combinedSums() store.Checksums {
	parts := make([]store.Part, len(m.parts))
	for i := range parts {
		_, length := m.plan.span(i)
		parts[i] = store.Part{Size: length, Sums: m.sums[i]}
	}
	whole := checksum.CombineParts(parts)
	if len(m.remoteSums) == 0 {
		return whole
	}
	joined := make([]store.Part, 0, len(parts))
	for i := 0; i < len(parts); {
		p, next := parts[i], i+1
		if by, ok := m.remoteSums[i]; ok {
			from, _ := m.plan.span(i)
			last, length := m.plan.span(by.end - 1)
			p, next = store.Part{Size: last + length - from, Sums: by.sums}, by.end
		}
		joined = append(joined, p)
		i = next
	}
	return whole.Merge(checksum.CombineParts(joined))
}

// accept records part i as verified. Its entry never changes afterward, so a checkpoint may read it
// while other parts are being sent.
func (m *multipart) accept(i int, part store.Part, sums store.Checksums, by string) {
	m.parts[i], m.sums[i], m.provenBy[i], m.held[i] = part, sums, by, store.Part{}
	m.verified.add(i)
}

// finish completes the upload and verifies the object. If the write condition fails, it renews the
// condition and tries again, with the same parts unless the store requires a new upload.
func (m *multipart) finish(ctx context.Context) error {
	for try := 1; ; try++ {
		dst, err := m.complete(ctx)
		switch {
		case err == nil:
			return m.checkCompleted(ctx, dst)
		case !mayRenewCondition(err, try):
			return err
		}
		held, statErr := m.verifier.renewCondition(ctx)
		switch {
		case statErr != nil:
			return statErr
		case held:
			return m.abandon(ctx, m.id)
		case errors.Is(err, store.ErrUploadConflict):
			return err
		}
	}
}

// complete assembles the object from its parts. If the store no longer has the upload, complete
// checks the destination object to see whether an earlier request succeeded but its response was
// lost.
func (m *multipart) complete(ctx context.Context) (store.Object, error) {
	if err := m.checkGuard(ctx); err != nil {
		return store.Object{}, err
	}
	opts := m.opts
	opts.Condition = m.cond
	dst, err := m.Requests.Destination().CompleteUpload(ctx, m.key, m.id, m.parts, opts)
	if m.verifier.dropDeniedCondition(ctx, err) {
		return m.complete(ctx)
	}
	if err != nil && m.nextForm(ctx, err) { // The parts are still there.
		m.opts.Meta = m.putOptions().Meta
		return m.complete(ctx)
	}
	if store.ClassOf(err) == store.NotFound {
		return m.findCompleted(ctx, err)
	}
	return dst, err
}

// checkCompleted removes the upload from the task's state and verifies the object against the data
// sent.
func (m *multipart) checkCompleted(ctx context.Context, dst store.Object) error {
	m.id = ""
	if err := m.Uploads.CloseUpload(ctx, m.key); err != nil {
		return fmt.Errorf("close upload: %w", err)
	}
	if m.serverSideBy != nil {
		err := m.verifier.checkServerCopy(ctx, dst)
		if m.res.SentChecked == "" && m.Options.Verify == "checksum" {
			m.res.SentChecked = m.copiedProof
		}
		return err
	}
	if err := m.verifier.checkResponse(dst, m.src.Size, m.res.Sums); err != nil {
		return err
	}
	return m.verifyByParts(ctx, dst)
}

// readPieces returns the ranges of the source that were read, on this node or others, with their
// checksums.
func (m *multipart) readPieces() (pieces []readPiece) {
	for i := 0; i < len(m.parts); {
		off, length := m.plan.span(i)
		p, next := readPiece{off: off, length: length, sums: m.sums[i], readTwice: m.readTwice[i]}, i+1
		if by, ok := m.remoteSums[i]; ok {
			last, size := m.plan.span(by.end - 1)
			p, next = readPiece{off: off, length: last + size - off, sums: by.sums}, by.end
		}
		pieces = append(pieces, p)
		i = next
	}
	return pieces
}
