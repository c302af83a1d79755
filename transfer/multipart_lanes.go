package transfer

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Package md5lanes needs many streams at once to hash at its full speed, but parts are read one after
// another, and only a few fit in memory. Once the destination has returned a correct MD5, parts are
// therefore sent without one, and the MD5 in each response is compared with that of the data sent. The
// parts of a file are hashed while they are streamed. Parts in memory are hashed in batches.

// prefersStream reports whether the part should be streamed even if there is memory for it. That
// applies only to files, because a retry reads a streamed part again.
func (s partSender) prefersStream() bool {
	isFile := s.job.Source.Abilities().ExactModTime
	if !s.job.partsReturned.MD5() || s.job.announcesPartSums.Load() || !isFile || s.whole != nil || s.job.Verify != "checksum" {
		return false
	}
	to, ok := s.uploader.(store.SumChooser)
	if !ok {
		return false
	}
	kinds := to.WantSums()
	return kinds.MD5 && kinds.PartsByMD5 && !kinds.Announced
}

// streamForLanes streams the part. If the destination rejects it or does not return its MD5, this
// part and all later ones are sent from memory, which lets a request carry its checksum.
func (s partSender) streamForLanes(ctx context.Context) error {
	strict := s
	strict.needsMD5 = true
	err := strict.streamWithSum(ctx, false)
	if !needsAnnouncedSum(err) {
		return err
	}
	s.job.announcesPartSums.Store(true)
	return s.transferOnce(ctx)
}

// mayDeferMD5 reports whether a part in memory may be sent before its MD5 is known. If the source has
// a CRC64NVME, the part is sent with its checksums; see sumsToAnnounce.
func (s partSender) mayDeferMD5() bool {
	to, ok := s.uploader.(store.SumChooser)
	if !ok || !s.returned.MD5() || s.job.announcesPartSums.Load() || s.job.Verify != "checksum" || s.src.Sums.CRC64NVME != "" {
		return false
	}
	kinds := to.WantSums()
	return kinds.MD5 && kinds.ReplacesParts && !kinds.Announced
}

// uploadThenHash sends the part without a checksum, and computes its MD5 together with those of the
// other parts in flight. It falls back in the same cases as streamForLanes. The argument sums holds
// the part's other checksums.
func (s partSender) uploadThenHash(ctx context.Context, content []byte, sums store.Checksums) error {
	md5 := s.job.partMD5s.Defer(content)
	defer md5() // the buffer is in use until then
	s.needsMD5 = true
	attempt := s.requests.PayOnRetry(ctx, len(content), func() error {
		if !s.needsMD5 {
			return s.uploadWithSums(ctx, content, sums.Merge(md5()))
		}
		part, err := s.uploadBytes(ctx, content, store.Checksums{})
		if err != nil {
			return err
		}
		return s.checkResponse(part, sums.Merge(md5()))
	})
	if err := s.requests.Retry(ctx, attempt); !needsAnnouncedSum(err) {
		return err
	}
	s.job.announcesPartSums.Store(true)
	s.needsMD5 = false
	return s.requests.Retry(ctx, attempt)
}

// needsAnnouncedSum reports whether a part may have failed because it was sent without a checksum.
func needsAnnouncedSum(err error) bool {
	class := store.ClassOf(err)
	return !isSourceErr(err) && (class == store.Permanent || class == store.Auth || class == store.Mismatch)
}
