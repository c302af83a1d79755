package transfer

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Package md5lanes needs 16 streams at once to hash at its full speed, but only a few whole parts
// fit in memory. If the destination supports no cheaper checksum, the parts of files are therefore
// streamed, and the MD5 in each response is compared with that of the data sent.

// prefersStream reports whether the part should be streamed even if there is memory for it. That
// applies only to files, because a retry reads a streamed part again.
func (s partSender) prefersStream() bool {
	isFile := s.job.Source.Abilities().ExactModTime
	if !s.job.partsReturned.MD5() || s.job.buffersParts.Load() || !isFile || s.whole != nil || s.job.Verify != "checksum" {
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
	class := store.ClassOf(err)
	if isSourceErr(err) || class != store.Permanent && class != store.Auth && class != store.Mismatch {
		return err
	}
	s.job.buffersParts.Store(true)
	return s.transferOnce(ctx)
}
