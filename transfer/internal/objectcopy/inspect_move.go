package objectcopy

import (
	"context"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// LossesOfMove returns the properties of src that would be lost if it were deleted, given its copy dst.
// Both come from a Stat. dst is nil if an application may have taken the copy.
func LossesOfMove(ctx context.Context, env Env, src, dst *store.Object) ([]store.Loss, error) {
	b := newCopier(env, Request{Source: src, Existing: dst, NoServerSide: true}).meta
	if err := b.readDetails(ctx); err != nil {
		return nil, err
	}
	b.putOptions(true, nil)
	// The job adds this entry, so the source loses nothing without it.
	lost := slices.DeleteFunc(b.res.Lost, func(l store.Loss) bool { return b.Options.AddsMD5(l.Name) })
	lost = slices.Concat(lost, b.lostOwner(), b.lostEncryption(), b.lostAccess())
	features, err := b.featuresLostByMove(ctx, src, dst)
	if err != nil {
		return nil, err
	}
	if dst != nil {
		b.res.Destination = *dst
		missing, err := b.missingProperties(ctx, dst)
		if err != nil {
			return nil, err
		}
		lost = slices.Concat(lost, b.lostTime(dst), missing)
		reason, err := b.xattrDifference(ctx, src, dst)
		if err != nil {
			return nil, err
		}
		if reason != "" {
			features = append(features, store.Loss{What: "xattr", Reason: reason})
		}
	}
	return slices.Concat(features, lost, b.unknownHeaders(), b.withheldMetadata()), nil
}

// featuresLostByMove is Rules.MissingFeatures, without a request that is known to be denied.
func (b *metadataBuilder) featuresLostByMove(ctx context.Context, src, dst *store.Object) ([]store.Loss, error) {
	if b.Learned.TagsDenied.Load() {
		return b.Options.MissingStatFeatures(src, dst), nil
	}
	return b.Options.MissingFeatures(ctx, b.Requests, src, dst)
}

// lostAccess returns the owner and the permissions of a file as losses if its copy lacks them. A copy
// does not report these, because the source still has them.
func (b *metadataBuilder) lostAccess() (lost []store.Loss) {
	if b.src.Kind != store.KindObject {
		return nil
	}
	var copied *store.FileStatus // nil in a bucket
	if files, ok := b.Options.Destination.(store.FileSystem); ok {
		// The last check before the deletion notices a missing file, unless an application may take it.
		if status, err := files.Status(b.key); err == nil || !b.Options.Move.Handoff {
			copied = &status
		}
	}
	_, isFile := b.Options.Source.(store.Owned)
	ownerMatters := isFile || b.Options.Keep.Owner
	if owner, known := b.owner(); known && ownerMatters {
		lost = move.LostOwner(owner, copied, b.Options.Keep.Owner)
	}
	if files, ok := b.Options.Source.(store.FileSystem); ok {
		if status, err := files.Status(b.src.Name()); err == nil {
			lost = slices.Concat(lost, move.LostGroup(&status, copied), move.LostPermissions(status.Mode, copied),
				move.LostPrivacy(b.Options.Source, b.Options.Destination, b.key, &status, copied))
		}
	}
	return lost
}

// missingProperties returns the properties in the latest putOptions that dst does not have.
func (b *metadataBuilder) missingProperties(ctx context.Context, dst *store.Object) (lost []store.Loss, err error) {
	if b.hasChosenType() && b.lacksType(dst) {
		lost = append(lost, store.Loss{What: "header", Name: "Content-Type", Reason: properties.ReasonMissing})
	}
	wanted := map[store.Loss]string{}
	properties.Each(&b.written, func(what, name, value string) {
		if what != properties.EncryptionLoss && name != store.MD5Key && !b.Options.AddsMD5(name) {
			wanted[store.Loss{What: what, Name: name}] = value
		}
	})
	if len(wanted) == 0 {
		return lost, nil
	}
	stored := b.readStored(ctx)
	if stored == nil {
		return nil, b.unreadCopyError()
	}
	lost = append(lost, properties.UnconfirmedHeaders(&b.written, dst.Meta)...)
	for loss, value := range wanted {
		if have, exists := stored[loss]; !exists || have != value {
			loss.Reason = properties.ReasonMissing
			lost = append(lost, loss)
		}
	}
	slices.SortFunc(lost, func(a, b store.Loss) int { return strings.Compare(a.String(), b.String()) })
	return lost, nil
}

// hasChosenType reports whether the latest putOptions has the source's Content-Type, and that is
// not a default.
func (b *metadataBuilder) hasChosenType() bool {
	if b.src.Meta == nil || b.src.Meta.ContentType == "" {
		return false
	}
	return b.Options.Metadata && properties.HasOwnType(&b.written)
}

// lacksType reports whether dst has another Content-Type than the latest putOptions.
func (b *metadataBuilder) lacksType(dst *store.Object) bool {
	return dst.Meta != nil && len(compare.UnmetHeaders(&store.Metadata{ContentType: b.written.ContentType}, dst.Meta)) > 0
}
