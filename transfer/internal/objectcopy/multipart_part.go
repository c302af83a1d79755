package objectcopy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// partSender sends one part of an upload. Parts run concurrently and each has its own client, so
// the requests and source fields shadow those of multipart.
type partSender struct {
	*multipart
	index    int            // zero-based
	Requests request.Client // shadows that of the upload
	source   sourceReader
	// needsMD5 makes a response without the part's MD5 an error; see multipart_sums.go.
	needsMD5 bool
	// takesMD5 takes the part's MD5 from the response instead of computing it; see multipart_unhashed.go.
	takesMD5 bool
	// needsProof makes a response without any checksum of the part the error errPartUnchecked.
	needsProof bool
}

func (m *multipart) part(index int, requests request.Client) partSender {
	return partSender{multipart: m, index: index, Requests: requests, source: m.source.with(requests)}
}

// send sends the part, unless it has already been uploaded or is assigned to another node.
func (s partSender) send(ctx context.Context) error {
	switch {
	case s.isShare && s.stopping():
		return nil // the task reports the parts already sent when it ends
	case !s.isShare && s.stopping():
		return limit.ErrStopped // the next owner resumes the upload
	case !s.isShare && s.hasTooManyParts():
		return errTooManyParts
	case !s.claim(s.index):
		return nil
	}
	if s.held[s.index].Number != 0 {
		kept, err := s.keepHeld(ctx)
		if err != nil || kept {
			return err
		}
	}
	if s.parts[s.index].Number != 0 {
		return nil
	}
	err := s.Requests.Claim().UntilAbandoned(ctx, s.transfer)
	if s.onPart != nil {
		s.onPart()
	}
	if store.ClassOf(err) == store.NotFound && !errors.Is(err, handler.ErrVanished) {
		return fmt.Errorf("%w: %w", errUploadGone, err)
	}
	return err
}

// keepHeld reports whether to keep a part that a previous owner uploaded and that no checkpoint
// covers.
//
// At first all such parts are kept. If their listed checksums, combined with those of the newly
// sent parts, match the source's checksum, nothing has to be read again. Otherwise each part is
// compared with the source, because its sender may have crashed before noticing that it was
// corrupted. Jobs that do not verify checksums rely on the sizes of the parts.
func (s partSender) keepHeld(ctx context.Context) (bool, error) {
	held := s.held[s.index]
	if s.trustHeld {
		_, _, by := held.Sums.Match(held.Sums)
		s.parts[s.index], s.sums[s.index], s.provenBy[s.index] = held, held.Sums, by
		// Count the part as progress only if it will not have to be read for verification later.
		if s.Options.Verify != "checksum" {
			s.progress.Add(0, held.Size)
		}
		return true, nil
	}
	// Copying the part again server-side is cheaper than reading it.
	if s.serverSideBy != nil {
		s.parts[s.index], s.held[s.index] = store.Part{}, store.Part{}
		return false, nil
	}
	kept, read, by := false, store.Checksums{}, ""
	err := s.readInTurn(ctx, s.want.Union(checksum.SetOf(held.Sums)), s.progress, func(sums store.Checksums) bool {
		read = sums
		kept, _, by = sums.Match(held.Sums)
		return kept
	})
	if err != nil {
		return false, err
	}
	if kept {
		s.accept(s.index, held, read, by)
	} else {
		s.parts[s.index], s.held[s.index] = store.Part{}, store.Part{}
	}
	return kept, nil
}

// transfer sends the part. It releases the part's buffer during an outage.
func (s partSender) transfer(ctx context.Context) error {
	return s.Requests.RetryHoldingMemory(ctx, func(requests request.Client) error {
		return s.part(s.index, requests).transferOnce(ctx)
	}, nil)
}

// transferOnce sends the part by the cheapest available method: server-side, from memory, or
// streamed.
func (s partSender) transferOnce(ctx context.Context) error {
	if s.serverSideBy != nil {
		return s.Requests.Retry(ctx, func() error { return s.copyOnce(ctx) })
	}
	if s.whole != nil && s.parts[s.index].Number != 0 {
		return s.rehash(ctx) // the part was sent, but its buffer was released before it was hashed
	}
	_, length := s.plan.span(s.index)
	if s.mustStream() {
		return s.stream(ctx) // sending from memory would cause a burst under the bandwidth limit
	}
	if s.prefersStream() {
		return s.streamWithoutSum(ctx)
	}
	if s.streamsAsSafely() && s.Requests.Claim().IsSlow() {
		return s.stream(ctx) // reading and sending in turns would leave each direction of the link half idle
	}
	if content := s.buffer(ctx, length); content != nil {
		if s.prefersStream() { // another part's response arrived during the wait
			s.Requests.Memory().PutPart(content)
			return s.streamWithoutSum(ctx)
		}
		defer s.Requests.Memory().PutPart(content)
		if s.whole != nil && s.stopping() { // the task may have been stopped during the wait
			return request.Canceled(limit.ErrStopped)
		}
		return s.sendFromMemory(ctx, content)
	}
	return s.stream(ctx)
}

// sendFromMemory reads the whole part before sending it, so that the request can include its
// checksum and a retry does not read it again.
func (s partSender) sendFromMemory(ctx context.Context, content []byte) error {
	end, err := s.Requests.PayBurst(ctx, int64(len(content)))
	if err != nil {
		return err
	}
	end = sync.OnceFunc(end)
	defer end()
	want := s.bufferedSums()
	var sums store.Checksums
	read := func() (err error) {
		sums, err = s.read(ctx, content, s.wantInOrder(want))
		return err
	}
	if err := s.Requests.RetryRead(ctx, s.Requests.PayOnRetry(ctx, len(content), read)); err != nil {
		return err
	}
	added := s.hashConcurrently(ctx, content, sums.CRC64NVME)
	if !want.CRC64NVME {
		sums.CRC64NVME = "" // only the whole-object hash needed it
	}
	err = s.uploadFromMemory(ctx, content, sums, want.MD5)
	// Release the bandwidth now, because the whole-object hash may be waiting for a part that needs
	// it.
	end()
	return added(err)
}

// uploadFromMemory sends the part. sums holds its checksums except the MD5, which is computed if withMD5 is set.
func (s partSender) uploadFromMemory(ctx context.Context, content []byte, sums store.Checksums, withMD5 bool) error {
	if withMD5 && s.mayDeferMD5() {
		return s.uploadThenHash(ctx, content, sums)
	}
	return s.uploadWithSums(ctx, content, sums.Merge(checksum.Sum(checksum.Set{MD5: withMD5}, content)))
}

// uploadWithSums sends the part with its checksums. If the response has a different type of checksum,
// that one is computed as well. The caller must have paid for the bandwidth of the first attempt.
func (s partSender) uploadWithSums(ctx context.Context, content []byte, sums store.Checksums) error {
	return s.Requests.Retry(ctx, s.Requests.PayOnRetry(ctx, len(content), func() error {
		part, err := s.uploadBytes(ctx, content, s.withProtection(s.sumsToAnnounce(sums), content))
		if err != nil {
			return err
		}
		if _, known, _ := sums.Match(part.Sums); !known && s.Options.Verify == "checksum" {
			sums = sums.Merge(checksum.Sum(checksum.SetOf(part.Sums), content))
		}
		return s.checkResponse(part, sums)
	}))
}

// uploadBytes sends the part in one request. The caller must check the response.
func (s partSender) uploadBytes(ctx context.Context, content []byte, announced store.Checksums) (store.Part, error) {
	body := store.Body{Bytes: content, Size: int64(len(content)), Sums: announced}
	part, err := s.Requests.Destination().UploadPart(ctx, s.key, s.id, s.index+1, body)
	s.countSent(len(content))
	if err != nil {
		s.progress.Add(-int64(len(content)), 0)
	}
	return part, err
}

// read fills content with the part, and returns the checksums in want except the MD5. It hashes
// each piece as it arrives, while it is still in the processor's cache. The MD5 is left to the
// caller, because it is slow enough to stall the connection and is cheaper in one long run.
func (s partSender) read(ctx context.Context, content []byte, want checksum.Set) (store.Checksums, error) {
	off, length := s.plan.span(s.index)
	r, _, err := s.source.open(ctx, off, length)
	if err != nil {
		if !request.IsStale(err) { // The next attempt after a stale connection is free.
			s.Requests.Refund(length)
		}
		return store.Checksums{}, err
	}
	defer r.Close()
	want.MD5 = false
	hash := checksum.NewHasher(want)
	for piece := range slices.Chunk(content, max(s.Node.Tuning.StreamBuffer, 1)) {
		if _, err := s.Requests.Source().ReadFull(r, piece); err != nil {
			return store.Checksums{}, s.source.explainReadError(ctx, err)
		}
		hash.Add(piece)
	}
	return hash.Sums(), nil
}

// stream sends the part while reading it, without buffering all of it. If the part needs a checksum in
// advance, it is read twice. That may only be discovered from the response to the first request.
func (s partSender) stream(ctx context.Context) error {
	if !s.announcesStreamed() {
		bare := s
		bare.needsProof = s.protectsPrevious()
		err := s.Requests.Retry(ctx, func() error { return bare.streamAttempt(ctx, store.Checksums{}) })
		required := store.ClassOf(err) == store.Permanent && s.needsSumFirst()
		if !required && !errors.Is(err, errPartUnchecked) {
			return err
		}
	}
	off, length := s.plan.span(s.index)
	var known store.Checksums
	return s.Requests.Retry(ctx, func() (err error) {
		if known.IsZero() {
			known, err = s.source.hashInAdvance(ctx, off, length, s.Options.checkedSum())
		}
		if err == nil {
			err = s.streamAttempt(ctx, known)
		}
		if isRejectedSum(err) { // The first read may have been corrupt, or the file may have changed.
			known = store.Checksums{}
		}
		return err
	})
}

// streamAttempt makes one attempt to stream the part. The argument known holds the checksums to
// send with the request.
func (s partSender) streamAttempt(ctx context.Context, known store.Checksums) error {
	off, length := s.plan.span(s.index)
	return s.streamRange(ctx, off, length, known)
}

// streamRange is streamAttempt for a part with the given offset and length.
func (s partSender) streamRange(ctx context.Context, off, length int64, known store.Checksums) error {
	sum, err := s.awaitTurn(ctx)
	if err != nil {
		return err
	}
	want := s.wantInOrder(s.want)
	if s.takesMD5 {
		want.MD5, want.CRC64NVME = false, true // The CRC distinguishes a corrupt read from a corrupt upload.
	}
	b, err := s.source.newBody(ctx, off, length, func(*store.Object) checksum.Set { return want }, func(_ context.Context, read store.Checksums) error {
		return s.whole.add(s.index, sum, read.CRC64NVME)
	})
	if err != nil {
		return err
	}
	defer b.cancel()
	b.hash.Tee = sum
	body := store.Body{Reader: b, Size: length, Sums: known}
	part, err := s.Requests.Destination().UploadPart(b.ctx, s.key, s.id, s.index+1, body)
	if err != nil {
		s.progress.Add(-b.delivered, 0)
		return err
	}
	if !b.complete {
		return &store.Error{Op: "put", Key: s.key, Class: store.Mismatch, Err: fmt.Errorf("the destination acknowledged part %d before all data was sent", s.index+1)}
	}
	return s.checkResponse(part, b.sums)
}

// copyOnce makes one attempt to copy the part server-side.
func (s partSender) copyOnce(ctx context.Context) error {
	off, length := s.plan.span(s.index)
	source, from := s.Options.original(s.src)
	part, err := s.Requests.Destination().CopyPart(ctx, store.PartCopy{
		Source: source, From: from, Offset: off, Length: length, Key: s.key, Upload: s.id, Number: s.index + 1,
	})
	if store.ClassOf(err) == store.Precondition {
		return s.changedError(err)
	}
	if store.ClassOf(err) == store.NotFound {
		if _, gone := s.source.stat(ctx); gone != nil {
			return gone
		}
	}
	if err != nil {
		return err
	}
	s.accept(s.index, part, part.Sums, "")
	s.progress.Add(length, 0)
	return nil
}
