package transfer

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// listingTries is the number of times a complete listing is read before a key counts as missing.
// Listings may lag behind writes.
const listingTries = 3

// checkWritten searches for every object that the batch wrote in a fresh listing of the destination.
// An object that is missing or different becomes a failed key. This detects stores that hide,
// rename, alter or lose keys.
func (p *pipeline) checkWritten(ctx context.Context, b *batch) error {
	if p.job.Verify == "none" || p.job.WriteOnly || len(b.wrote) == 0 {
		return nil
	}
	missing := b.wrote
	if p.job.Move != nil {
		missing = slices.DeleteFunc(slices.Clone(missing), func(w written) bool { return w.mayBeAbsent(p.job.Move.Handoff) })
	}
	missing, err := p.findWritten(ctx, b, missing, listing.ByQuickListing)
	if err != nil {
		return err
	}
	for try := 1; len(missing) > 0 && try <= listingTries; try++ {
		if !p.job.Order.SwitchIfKnown() && try > 1 {
			if err := p.engine.Sleep(ctx, time.Duration(try-1)*listing.LagPause); err != nil {
				return err
			}
		}
		how := listing.ByListing
		if try == listingTries {
			p.job.Order.Probe(ctx, p.requests.Destination())
			how = listing.ByPrefix
		}
		if missing, err = p.findWritten(ctx, b, missing, how); err != nil {
			return err
		}
	}
	for i := range missing {
		if err := p.demoteUnlisted(ctx, b, &missing[i]); err != nil {
			return err
		}
	}
	return nil
}

// mayBeAbsent reports whether a write of a move need not be in the destination's listing.
func (w written) mayBeAbsent(handoff bool) bool {
	if w.renames { // The move task puts the file in place later.
		return true
	}
	return handoff && (w.verified || w.Kind == store.KindDir) // A consumer may have taken it.
}

// findWritten looks up the written keys and returns those that were not found. It marks keys that
// were found but differ as failed.
func (p *pipeline) findWritten(
	ctx context.Context, b *batch, wrote []written, how listing.Method,
) (missing []written, err error) {
	if len(wrote) == 0 {
		return nil, nil
	}
	keys := make([]string, len(wrote))
	for i := range wrote {
		keys[i] = wrote[i].Key
	}
	// A listing of scattered keys would return mostly other keys.
	if p.job.SingleKey != nil || p.traits.Scattered || p.job.Order.ConfirmsByStat() {
		how = listing.ByStat
	}
	l := listing.NewLookup(p.requests.Destination(), keys, how)
	defer func() { l.Close() }()
	for i := range wrote {
		w := &wrote[i]
		o, err := l.Find(ctx, keys[i])
		if err != nil && p.job.Order.SwitchToStat(err) {
			l.Close()
			l = listing.NewLookup(p.requests.Destination(), keys[i:], listing.ByStat)
			o, err = l.Find(ctx, keys[i])
		}
		if listing.IsObjectError(err) {
			b.demote(w.index, store.ClassOf(err), "written, but the follow-up check failed: "+err.Error())
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("destination: check the written objects: %w", err)
		}
		if o == nil {
			missing = append(missing, *w)
			continue
		}
		if reason := p.alteredReason(w, o); reason != "" {
			if p.policy.protected { // an application has replaced the copy
				reason = record.ReasonConflict
			}
			b.demote(w.index, store.Mismatch, reason)
			continue
		}
		if b.newest.Before(o.ModTime) && !p.job.Destination.Abilities().KeepsModTime() {
			b.newest = o.ModTime
		}
		b.records.MarkStored(w.index, p.job.listedStoredAt(w, o))
	}
	return missing, nil
}

// demoteUnlisted marks a key that is missing from the destination's listing as failed. It stats the
// key to give a precise reason.
func (p *pipeline) demoteUnlisted(ctx context.Context, b *batch, w *written) error {
	_, err := p.requests.Destination().Stat(ctx, w.Key)
	err = listing.AsObjectError(ctx, p.requests.Destination(), err)
	switch {
	case err == nil:
		b.demote(w.index, store.Mismatch, "written, but missing from the destination's listing"+listing.UnlistedHint(w.Key))
	case store.ClassOf(err) == store.NotFound:
		b.demote(w.index, store.Mismatch, p.job.withHandoffHint("the destination acknowledged the write, but the object does not exist"))
	case listing.IsObjectError(err):
		b.demote(w.index, store.ClassOf(err), "written, but missing from the destination's listing, and a direct lookup failed: "+err.Error())
	default:
		return fmt.Errorf("destination: check the written objects: %w", err)
	}
	return nil
}

// alteredReason describes how the destination's listing entry differs from the write that it
// acknowledged, or returns "" if they agree.
func (p *pipeline) alteredReason(wrote *written, now *store.Object) string {
	if wrote.Kind == store.KindDir && now.Kind == store.KindDir {
		return ""
	}
	if wrote.Size != now.Size {
		return fmt.Sprintf("size mismatch: wrote %d B, but the destination lists %d B", wrote.Size, now.Size)
	}
	if p.job.Verify == "size" {
		return ""
	}
	if equal, known, by := wrote.Sums.Match(now.Sums); known && !equal {
		return fmt.Sprintf("the %s in the destination's listing differs from the one it returned for the write", by)
	}
	if proof.KnownToDiffer(wrote.ETag, now.ETag) {
		return "the ETag in the destination's listing differs from the one it returned for the write"
	}
	return ""
}
