package objectcopy

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/streamparts"
	"github.com/bucketbrigade/brigade/transfer/mediatype"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxPacedParts is the number of parts that share a low bandwidth limit. With more, each request would
// take long enough to risk a timeout.
const maxPacedParts = 4

// StreamLimitError reports that a stream, or its expected size, is larger than its upload can hold.
type StreamLimitError struct {
	Limit int64 // in bytes
	// ByEstimate is set if a larger ExpectedSize would raise the limit. Otherwise ByMemory is set
	// if a larger Memory would.
	ByEstimate, ByMemory bool
}

// Error states the limit.
func (e *StreamLimitError) Error() string {
	return fmt.Sprintf("the stream exceeds the upload's limit of %d bytes", e.Limit)
}

// partStream writes a stream as a multipart upload.
type partStream struct {
	*streamWriter
	upload   *multipart
	schedule streamparts.Schedule
	tooLong  *StreamLimitError // the error for a stream that exceeds schedule
	buffers  *streamparts.Buffers
	paced    chan struct{} // holds a value for each part that is being sent under a bandwidth limit
}

// partLimits returns the constraints on the parts of the stream.
func (w *streamWriter) partLimits(bounds partBounds) streamparts.Limits {
	unit := w.Node.Tuning.PartUnit
	l := streamparts.Limits{
		First: max(streamparts.FirstSize, bounds.minSize), MaxSize: min(bounds.maxSize, w.stream.Memory/unit*unit),
		MaxParts: bounds.maxParts, Expected: w.stream.ExpectedSize,
	}
	// An upload that is rejected for its unequal parts cannot start over, so they grow only if they must.
	l.Equal = l.Expected > 0
	chosen := cmp.Or(bounds.chosen, store.PreferredPartSize(w.Options.Destination))
	switch {
	case chosen > 0:
		l.First, l.Equal = chosen, true
	case store.NeedsEqualParts(w.Options.Destination):
		l.First, l.Equal = streamparts.EqualSize, true
	case reportsQETags(w.Options): // see multipart.defaultPart
		l.First = checksum.QETagBlock
	case l.Equal:
		l.First = max(l.First, streamparts.SizeForFewParts(l.Expected, w.stream.Memory))
	}
	return l
}

// writeParts writes the stream to a store that has multipart uploads.
func (w *streamWriter) writeParts(ctx context.Context, to store.MultipartUploader) error {
	bounds := w.Options.partBounds(to)
	limits := w.partLimits(bounds)
	p := &partStream{
		streamWriter: w, schedule: streamparts.NewSchedule(limits), paced: make(chan struct{}, maxPacedParts),
		buffers: streamparts.NewBuffers(w.stream.Memory, w.stream.Concurrency),
	}
	p.tooLong = &StreamLimitError{
		Limit:      p.schedule.Capacity(),
		ByEstimate: p.schedule.Size(limits.MaxParts-1)+w.Node.Tuning.PartUnit <= limits.MaxSize,
		ByMemory:   limits.MaxSize < bounds.maxSize,
	}
	if w.stream.ExpectedSize > p.schedule.Capacity() {
		return p.tooLong
	}
	buf, err := p.buffers.Get(ctx, p.schedule.Size(0))
	if err != nil {
		return err
	}
	first, err := w.begin(ctx, buf)
	if err != nil {
		return err
	}
	if w.input.Ended() {
		return w.writeWhole(ctx, first)
	}
	p.upload = &multipart{copier: w.copier, uploader: to}
	err = p.create(ctx, first)
	if errors.Is(err, store.ErrNoParts) {
		return w.writeWithoutParts(ctx, first)
	}
	if err != nil {
		return err
	}
	count, err := p.sendAll(ctx, first)
	if err == nil {
		err = p.finish(ctx, count)
	}
	return p.upload.withPartsRemedy(err, p.schedule.Size(count-1), w.stream.ExpectedSize)
}

// create starts an upload that is laid out for the longest stream.
func (p *partStream) create(ctx context.Context, first []byte) error {
	m := p.upload
	m.src.Size = store.UnknownSize
	if err := m.verifier.checkAlias(ctx); err != nil {
		return err
	}
	m.source.head = bytes.Clone(first[:min(len(first), mediatype.SniffLength)])
	m.layOut(partPlan{size: p.schedule.Capacity(), part: p.schedule.Size(0), n: p.schedule.Parts(), growth: &p.schedule})
	m.res.How, m.opts.Size = "multipart", 0
	ctx, cancel := lingering(ctx) // Without the response, the upload's ID would be unknown.
	defer cancel()
	return m.create(ctx)
}

// sendAll sends the first part and all that follow, and returns their number.
func (p *partStream) sendAll(ctx context.Context, first []byte) (count int, err error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var sending sync.WaitGroup
	start := func(index int, content []byte) {
		sending.Go(func() {
			defer p.buffers.Put(content)
			if err := store.CatchPanic(func() error { return p.send(ctx, index, content) }); err != nil {
				fail(err)
			}
		})
	}
	start(0, first)
	for count = 1; !p.input.Ended(); count++ {
		content, err := p.read(ctx, count)
		if err != nil {
			fail(err)
			break
		}
		start(count, content)
	}
	sending.Wait()
	return count, context.Cause(ctx)
}

// read returns the content of the next part, which has the given index.
func (p *partStream) read(ctx context.Context, index int) ([]byte, error) {
	if index == p.schedule.Parts() {
		return nil, p.tooLong
	}
	buf, err := p.buffers.Get(ctx, p.schedule.Size(index))
	if err != nil {
		return nil, err
	}
	return p.input.Fill(ctx, buf)
}

// send sends and verifies one part, with retries. Unlike the part of a copy, it keeps its buffer during
// an outage.
func (p *partStream) send(ctx context.Context, index int, content []byte) error {
	offset, size := p.schedule.Offset(index), int64(len(content))
	s := p.upload.part(index, p.readingFrom(offset, content))
	want := s.bufferedSums()
	if size > s.Requests.MaxBurst() {
		p.paced <- struct{}{}
		defer func() { <-p.paced }()
		sums := s.withProtection(checksum.Sum(want, content), content)
		return s.Requests.Retry(ctx, func() error { return s.streamRange(ctx, offset, size, sums) })
	}
	end, err := s.Requests.PayBurst(ctx, size)
	if err != nil {
		return err
	}
	defer end()
	withMD5 := want.MD5
	want.MD5 = false
	return s.uploadFromMemory(ctx, content, checksum.Sum(want, content), withMD5)
}

// finish completes an upload of count parts, and verifies the object.
func (p *partStream) finish(ctx context.Context, count int) error {
	p.end()
	m := p.upload
	m.plan.size, m.plan.n, m.opts.Size = m.src.Size, count, m.src.Size
	m.parts, m.provenBy = m.parts[:count], m.provenBy[:count]
	m.res.Parts, m.res.Sums = count, m.combinedSums()
	completing, cancel := lingering(ctx) // Without the response, the outcome would be unknown.
	defer cancel()
	err := m.finish(completing)
	if err == nil || m.verifier.contentDecides(err) {
		return m.verifier.checkContent(ctx, err)
	}
	return err
}
