package transfer

import (
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// This file has the steps that only the copies of a move take.

// checkMoveReplaces returns an error if a move must not overwrite dst with the copy c. read is set
// if c may have read its source already.
func (t *taskRun) checkMoveReplaces(ctx context.Context, c *copier, dst *store.Object, read bool) error {
	if t.job.Move == nil {
		return nil
	}
	// Another run of the move may have brought a later version here, and deleted that at the source.
	src, err := t.statCopySource(ctx, &c.src)
	if err != nil {
		return err
	}
	if read && !c.source.sameVersion(&src) {
		return c.changedError(handler.ErrVersionChanged)
	}
	return move.CheckReplace(ctx, moveEnv{t}, &src, dst)
}

// planRename leaves a file that can be renamed to its move task, and only reads it for the checksum in
// its record. It sets done unless the file has to be copied instead.
func (c *copier) planRename(ctx context.Context) (done bool, err error) {
	to, ok := c.job.Destination.(store.FileMover)
	if !ok || c.job.Filter.KeepReason(c.key) != "" || !to.PrepareRename(ctx, c.job.Source, c.key) {
		return false, nil
	}
	c.attempts.Add(1)
	sums, err := c.source.rehash(ctx, 0, c.src.Size, c.job.addRecordedSum(checksum.Set{CRC64NVME: true}))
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

// noteForMove adds to the record of a finished copy what spares its deletion a second proof.
func (c *copier) noteForMove(ctx context.Context, r *record.Record) {
	if c.job.Move == nil || !wroteWholeCopy(r, &c.res) {
		return
	}
	r.Created = c.cond.Absent
	verified := r.Sent != "" || c.job.Destination.Abilities().HashedBeforeWrite
	if d, ok := c.job.Source.(store.MD5Declarer); ok && d.DeclaresMD5() && r.How == move.HowServerSide {
		verified = false // The copy has only inherited the checksum.
	}
	switch {
	case !verified:
	case c.job.Move.Handoff || c.keepsProperties(ctx):
		r.Fingerprint = c.job.fingerprint(&c.src, c.source.features.get(), &c.meta.details)
	default:
		r.Fingerprint = move.UnknownProperties
	}
}

// wroteWholeCopy reports whether the copy with this record and result has itself written all of its
// source to the destination.
func wroteWholeCopy(r *record.Record, res *Result) bool {
	switch {
	case r.Outcome != record.Copied, res.Found: // Another writer's object may have the key.
		return false
	case res.Grew: // The copy lacks the end of the file.
		return false
	}
	return r.How != move.HowRenamed // The file has only been hashed so far.
}

// keepsProperties reports whether the destination is known to keep the kinds of properties that the
// copy was written with. checkStoredMetadata has tested all but the Content-Type.
func (c *copier) keepsProperties(ctx context.Context) bool {
	if !store.MayIgnoreHeaders(c.job.Destination) {
		return true
	}
	learned, all := &c.job.learned.storedProperties, true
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
		if dst, err := c.requests.Destination().Stat(ctx, c.key); err == nil {
			kept = !c.meta.lacksType(&dst)
			learned.set(p, kept)
		}
	}
	return kept
}

// fingerprint returns the Record.Fingerprint of a source object with the given tags and ACL.
func (job *Job) fingerprint(src *store.Object, features store.Features, details *store.Metadata) string {
	var tags map[string]string
	var suffix string
	if job.Keep.Tags && len(details.Tags) > 0 {
		tags, suffix = details.Tags, move.WithTags
	}
	var m store.Metadata
	if src.Meta != nil {
		m = *src.Meta
	}
	// A bucket's listing and its Stat agree only on whole seconds, and only an open file shows xattrs.
	text := fmt.Appendf(nil, "%d %d %#v %q %q", src.ModTime.Unix(), features&^store.FeatureXattrs, m, tags, details.Access)
	return fmt.Sprintf("%.8x%s", sha256.Sum256(text), suffix)
}
