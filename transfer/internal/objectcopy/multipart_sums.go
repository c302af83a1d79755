package objectcopy

import (
	"context"
	"errors"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// bufferedSums selects the checksums to compute for a part that is sent from memory. A part gets an
// MD5 if the destination checks no CRC, because an encrypted bucket returns nothing to compare
// afterward. Parts that reproduce a multipart ETag get one until the destination has returned a CRC.
func (s partSender) bufferedSums() checksum.Set {
	want := choosePartSums(s.Options, s.src.Sums, &s.plan, summedBefore)
	reproducesETag := s.plan.sameParts && !s.returned.CRC()
	needsMD5 := s.Options.sumKinds().PartsByMD5 || reproducesETag
	if needsMD5 && !want.IsEmpty() {
		want.MD5 = true
	}
	return s.source.addConfirmSum(want)
}

// sumsToAnnounce returns the checksums to send with a part. A store that has returned the MD5 of a
// part of this upload computes that MD5 in any case, so a CRC64NVME would cost it a second pass and
// prove nothing more. The CRC64NVME is still sent if the next owner of the upload could need it in
// the listing of the parts.
func (s partSender) sumsToAnnounce(sums store.Checksums) store.Checksums {
	c, ok := s.uploader.(store.SumChooser)
	checkedByMD5 := sums.MD5 != "" && s.returned.MD5()
	if !ok || !checkedByMD5 {
		return sums
	}
	if s.src.Sums.CRC64NVME == "" && !c.WantSums().ListsAnnounced {
		sums.CRC64NVME = ""
	}
	return sums
}

// learnSums records which of the checksums of a verified part the destination has returned. If the
// part is one of those in the source's multipart ETag and has no MD5 yet, the result includes the
// destination's. The MD5s show later whether the object was assembled from the verified parts.
func (s partSender) learnSums(sent, returned store.Checksums) store.Checksums {
	s.returned.Observe(sent, returned)
	s.Learned.partsReturned.Observe(sent, returned)
	if s.plan.sameParts && sent.MD5 == "" {
		sent.MD5 = returned.MD5
	}
	return sent
}

// Package md5lanes needs many streams at once to hash at its full speed, but parts are read one after
// another, and only a few fit in memory. Once the destination has returned a correct MD5, parts are
// therefore sent without one, and the MD5 in each response is compared with that of the data sent. The
// parts of a file are hashed while they are streamed. Parts in memory are hashed in batches.

// errNeedsSum ends the attempts to send a part without a checksum.
var errNeedsSum = &store.Error{Op: "put", Class: store.Permanent, Err: errors.New("the part must be sent with its checksum")}

// tryWithoutSum runs attempt, which sends the part without a checksum. It retries only errors of the
// source. After an error of the destination and the usual backoff, it returns errNeedsSum.
func (s partSender) tryWithoutSum(ctx context.Context, attempt func() error) error {
	failed := false
	err := s.Requests.Retry(ctx, func() error {
		if failed {
			return errNeedsSum
		}
		err := attempt()
		failed = sumMayHelp(err)
		if failed {
			s.Learned.noteUnannouncedFailure(s.Node.Now())
		}
		return err
	})
	if failed && !request.IsAborted(err) {
		return errNeedsSum
	}
	return err
}

// sumMayHelp reports whether a part that was sent without a checksum, and has ended with err, may
// succeed with one.
func sumMayHelp(err error) bool {
	switch {
	case err == nil, isSourceErr(err):
		return false
	case request.IsAborted(err), request.IsStale(err):
		return false
	}
	return !isTooLarge(err)
}

// prefersStream reports whether the part should be streamed even if there is memory for it. A
// retry reads a streamed part again, so that applies only to files, and to parts that need no MD5.
func (s partSender) prefersStream() bool {
	if s.mayLeaveUnhashed() {
		return true
	}
	if !s.Options.Source.Abilities().HasCheapReads() || s.whole != nil {
		return false
	}
	return s.Learned.partsReturned.MD5() && s.Options.sumKinds().PartsByMD5 && s.mayOmitSum()
}

// streamWithoutSum streams the part. If that fails or the response has no MD5, the part is sent from
// memory, which lets the request carry its checksum.
func (s partSender) streamWithoutSum(ctx context.Context) error {
	strict := s
	strict.needsMD5, strict.takesMD5 = true, s.mayLeaveUnhashed()
	err := s.tryWithoutSum(ctx, func() error { return strict.streamAttempt(ctx, store.Checksums{}) })
	if !errors.Is(err, errNeedsSum) {
		return err
	}
	return s.transferOnce(ctx)
}

// mayDeferMD5 reports whether a part in memory may be sent before its MD5 is known. If the source has
// a CRC64NVME, the part is sent with its checksums; see sumsToAnnounce.
func (s partSender) mayDeferMD5() bool {
	return s.returned.MD5() && s.src.Sums.CRC64NVME == "" && s.mayOmitSum()
}

// uploadThenHash sends the part without a checksum, and computes its MD5 together with those of the
// other parts in flight. It falls back in the same cases as streamWithoutSum. The argument sums holds
// the part's other checksums.
func (s partSender) uploadThenHash(ctx context.Context, content []byte, sums store.Checksums) error {
	md5 := s.Learned.partMD5s.Defer(content, s.Requests.Memory().MaxParts(len(content)))
	defer md5() // the buffer is in use until then
	strict := s
	strict.needsMD5 = true
	err := s.tryWithoutSum(ctx, func() error {
		part, err := s.uploadBytes(ctx, content, store.Checksums{})
		if err != nil {
			return err
		}
		return strict.checkResponse(part, sums.Merge(md5()))
	})
	if !errors.Is(err, errNeedsSum) {
		return err
	}
	if err := s.Requests.Pay(ctx, int64(len(content))); err != nil {
		return err
	}
	return s.uploadWithSums(ctx, content, sums.Merge(md5()))
}
