package verify

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/record"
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
	if h.Mode != Checksum || h.NeedsMetadata || fromFile == h.Destination.Abilities().HasCheapReads() ||
		!bucket.Abilities().ListsByKeys || listed.Kind != store.KindObject || h.misses.Load() >= maxMisses {
		return nil
	}
	told := proof.Sums(bucket, &store.Object{Sums: store.SumsOfETag(object.ETag)})
	if told.MD5 == "" {
		return nil
	}
	stat := func() (store.Object, error) { return env.Requests().Destination().Stat(ctx, listed.Key) }
	read, by := h.Reader(k).ReadBack, record.CheckReadBack.With("md5")
	if fromFile {
		stat = func() (store.Object, error) { return env.StatSource(ctx, listed) }
		read, by = h.Reader(k).ReadSource, "md5"
	}
	file, err := stat()
	if err != nil || file.Kind != store.KindObject || file.Size != listed.Size || fromFile && h.Filter.UntilReason(&file) != "" {
		return nil
	}
	sums, err := read(ctx, &file, told)
	if err != nil || sums.MD5 != told.MD5 {
		h.misses.Add(1)
		return nil
	}
	h.misses.Store(0)
	done := h.settleEqual(listed, k.Destination())
	done.Record.Sent = by
	if h.Reader(k).WithMD5 {
		done.Record.Sums = sums.Hex()
	}
	return done
}
