package objectcopy

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// This file has the steps that only the copies of a move take.

// planRename leaves a file that can be renamed to its move task, and only reads it for the checksum in
// its record. It sets done unless the file has to be copied instead.
func (c *copier) planRename(ctx context.Context) (done bool, err error) {
	to, ok := c.Options.Destination.(store.FileMover)
	if !ok || !to.PrepareRename(ctx, c.Options.Source, c.key) {
		return false, nil
	}
	c.attempts.Add(1)
	sums, err := c.source.rehash(ctx, 0, c.src.Size, c.Options.addRecordedSum(checksum.Set{CRC64NVME: true}))
	if err != nil {
		return true, err
	}
	c.res = Result{How: move.HowRenamed, Source: c.src, Sums: sums}
	c.res.Destination = store.Object{Key: c.key, Size: c.src.Size, ModTime: c.src.ModTime}
	err = c.source.recheck(ctx)
	c.meta.xattrs, c.meta.unsetOwner = nil, nil // The file keeps all of its properties.
	c.source.features.bits.Store(0)
	return true, err
}

// noteForMove adds to the result of a finished copy what spares its deletion a second proof.
func (c *copier) noteForMove(ctx context.Context, r *Result) {
	if !wroteWholeCopy(r) {
		return
	}
	r.Created = c.cond.Absent
	verified := r.SentChecked != "" || c.Options.Destination.Abilities().HashedBeforeWrite
	if d, ok := c.Options.Source.(store.MD5Declarer); ok && d.DeclaresMD5() && r.How == move.HowServerSide {
		verified = false // The copy has only inherited the checksum.
	}
	switch {
	case !verified:
	case c.Options.Move.Handoff || c.keepsProperties(ctx):
		r.Fingerprint = c.Options.Fingerprint(&c.src, c.source.features.get(), &c.meta.details)
	default:
		r.Fingerprint = move.UnknownProperties
	}
}

// wroteWholeCopy reports whether a copy has itself written all of its source to the destination.
func wroteWholeCopy(r *Result) bool {
	switch {
	case r.Outcome != record.Copied, r.Found: // Another writer's object may have the key.
		return false
	case r.Grew: // The copy lacks the end of the file.
		return false
	}
	return r.How != move.HowRenamed // The file has only been hashed so far.
}

// keepsProperties reports whether the destination is known to keep the kinds of properties that the
// copy was written with. checkStoredMetadata has tested all but the Content-Type.
func (c *copier) keepsProperties(ctx context.Context) bool {
	if !store.MayIgnoreHeaders(c.Options.Destination) {
		return true
	}
	learned, all := &c.Learned.storedProperties, true
	properties.Each(&c.meta.written, func(what, name, value string) {
		kept, _ := learned.get(property{c.res.How, what, name, isUnusual(value)})
		all = all && kept
	})
	if !all || !c.meta.hasChosenType() {
		return all
	}
	p := property{how: c.res.How, what: "Content-Type", name: c.meta.written.ContentType}
	kept, known := learned.get(p)
	if !known {
		if dst, err := c.Requests.Destination().Stat(ctx, c.key); err == nil {
			kept = !c.meta.lacksType(&dst)
			learned.set(p, kept)
		}
	}
	return kept
}
