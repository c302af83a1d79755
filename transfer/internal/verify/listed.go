package verify

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxMisses is the number of consecutive mismatches after which a task stops trying listed ETags. Each
// mismatch reads a file twice, and the ETags of an encrypted bucket only look like MD5s.
const maxMisses = 32

// matchListedMD5 compares a file with the ETag in a bucket's listing, which takes no request. A mismatch
// proves nothing, so it returns nil unless the two are equal. The caller's comparison reports any error.
func (h *Handler) matchListedMD5(ctx context.Context, k handler.Key) *handler.Result {
	listed, env := k.Source(), k.Env()
	object, bucket, fromFile := listed, h.Source, h.Source.Abilities().HasCheapReads()
	if fromFile {
		object, bucket = k.Destination(), h.Destination
	}
	if listed.Kind != store.KindObject || !bucket.Abilities().ListsByKeys || !h.triesListedMD5() {
		return nil
	}
	told := proof.Sums(bucket, &store.Object{Sums: store.SumsOfETag(object.ETag)})
	if told.MD5 == "" {
		return nil
	}
	summed := store.Object{Key: listed.Key, Size: listed.Size, Sums: told}
	var file store.Object
	var err error
	src, dst := &summed, &file
	if fromFile {
		src, dst = dst, src
		file, err = env.StatSource(ctx, listed)
	} else {
		file, err = env.Requests().Destination().Stat(ctx, listed.Key)
	}
	if err != nil || file.Kind != store.KindObject || file.Size != listed.Size {
		return nil
	}
	if fromFile && h.Filter.UntilReason(&file) != "" { // The file was modified after it was listed.
		return nil
	}
	reader := h.Reader(k)
	equal, check, err := reader.Prove(ctx, src, dst)
	if err != nil || !equal {
		h.misses.Add(1)
		return nil
	}
	h.misses.Store(0)
	done := h.settleEqual(listed, k.Destination())
	done.Record.Sent = check.By
	if sums := check.Sums.Hex(); reader.WithMD5 && len(sums) > 0 {
		done.Record.Sums = sums
	}
	return done
}

// triesListedMD5 reports whether a listed ETag would be enough evidence, and is worth trying.
func (h *Handler) triesListedMD5() bool {
	switch {
	case h.Mode != Checksum, h.NeedsMetadata:
		return false
	case h.Source.Abilities().HasCheapReads() == h.Destination.Abilities().HasCheapReads():
		return false // It takes one disk and one bucket.
	}
	return h.misses.Load() < maxMisses
}
