package objectcopy

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/transfer/access"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// This file lists the losses of a finished copy that no further request is needed to find.

// lostFeatures returns a loss for each feature of the source that a finished copy lacks. lost holds the
// losses that are already known.
func (c *copier) lostFeatures(lost []store.Loss) []store.Loss {
	// A server-side copy keeps the tags, or has reported why it did not.
	tags := c.serverSide || len(c.meta.details.Tags) > 0 || properties.HasLoss(lost, properties.TagLoss)
	kept := c.Options.KeptFeatures() | store.FeatureTags.If(tags) | store.FeatureRedirect.If(c.Options.KeepsRedirect(&c.src))
	features := properties.FeatureLosses(c.source.features.get(), kept)
	return slices.Concat(features, c.meta.lostAnnotations(), c.meta.unknownHeaders(), c.meta.withheldMetadata())
}

// seenFeatures collects the store.Features of one source object from the responses that its copy
// receives anyway. It is safe for concurrent use, because parts are read in parallel.
type seenFeatures struct{ bits atomic.Uint32 }

func (s *seenFeatures) add(o *store.Object) { s.bits.Or(uint32(o.Features)) }

func (s *seenFeatures) get() store.Features { return store.Features(s.bits.Load()) }

// tagsLostByStreaming returns a loss if a denied server-side copy would have kept the object's tags.
func (c *copier) tagsLostByStreaming(ctx context.Context) []store.Loss {
	switch {
	case store.ClassOf(c.form.copyRejection) != store.Auth, !c.Options.Destination.Abilities().Tags:
		return nil
	case c.Options.Keep.Tags, len(c.meta.details.Tags)+len(c.meta.lost) > 0: // The tags were copied or reported.
		return nil
	case !access.MayHaveTags(ctx, c.Requests.Source(), c.src.Name()):
		return nil
	}
	return []store.Loss{{What: "tag", Reason: "the source's tags, if any, were not copied, because the server-side copy was denied"}}
}

// lostTime returns a loss if the destination file system could not store the modification time.
func (b *metadataBuilder) lostTime(dst *store.Object) []store.Loss {
	want, _ := b.Options.ContentTime(&b.src)
	hasTime := b.Options.Destination.Abilities().KeepsModTime() && dst.Kind == store.KindObject
	if !hasTime || want.IsZero() || want.Sub(dst.ModTime).Abs() <= compare.CoarsestTime {
		return nil
	}
	return []store.Loss{{What: "mtime", Reason: "the file system cannot store the date " + want.Format(time.DateOnly)}}
}

// lostOwner returns a loss if the owner could not be set, unless the finished copy has it anyway.
func (b *metadataBuilder) lostOwner() []store.Loss {
	if b.unsetOwner == nil {
		return nil
	}
	if to, ok := b.Options.Destination.(store.Owned); ok {
		if have, known := to.Owner(b.key); known && have == *b.unsetOwner {
			return nil
		}
	}
	return []store.Loss{{What: "owner", Reason: process.WithServiceHint("only root can change the owner of a file")}}
}

// droppedOwner returns a loss if root has copied a file with these rights without its owner. A move has a stricter
// rule; see lostAccess.
func (b *metadataBuilder) droppedOwner(file store.Rights) []store.Loss {
	if b.Options.Move != nil || !b.Options.DropsOwner(file) {
		return nil
	}
	return []store.Loss{{What: "owner", Reason: "the file belongs to another user, and owners are copied only with preserve.owner"}}
}

// lostXattrs returns the attributes that the finished write lost, and those of the directories above
// it that no other object has reported yet.
func (b *metadataBuilder) lostXattrs() []store.Loss {
	if b.xattrs == nil {
		return nil
	}
	b.source.features.bits.And(^uint32(store.FeatureXattrs)) // they are reported one by one instead
	return append(b.xattrs.Lost(), b.Learned.dirXattrs.Above(b.Options.Source, b.Options.Destination, b.src.Name())...)
}

// lostEncryption returns a loss if the copy may lack the encryption that the job asked for, or else
// that of its source.
func (b *metadataBuilder) lostEncryption() []store.Loss {
	switch policy := store.WritePolicyOf(b.Options.Destination); {
	case policy.CustomerKey:
		return nil
	case policy.Unconfirmed:
		return unconfirmedEncryption(policy.Options.SSE)
	case policy.DefaultKeyUnknown && b.Options.Keep.Encryption && properties.HasOwnKey(&b.src):
		return []store.Loss{{What: properties.EncryptionLoss, Name: string(store.EncryptionKMS),
			Reason: "the copy has the bucket's default encryption, which could not be read; set sse_kms_key_id to choose a key"}}
	case !b.Options.Keep.Encryption && policy.Options.SSE == "" && properties.EncryptionOf(&b.src) == store.EncryptionCustomer:
		return []store.Loss{{What: properties.EncryptionLoss, Name: string(store.EncryptionCustomer),
			Reason: "the copy was written without destination.sse_c_key, and has only the destination's default"}}
	case !b.Options.Keep.Encryption && policy.Options.SSE == "" && b.weakensEncryption(policy.Confirmed):
		return []store.Loss{{What: properties.EncryptionLoss, Name: string(b.src.Meta.Encryption), Reason: properties.EncryptionOmitted}}
	}
	return nil
}

// unconfirmedEncryption returns the loss of the encryption that the option sse asks for.
func unconfirmedEncryption(sse string) []store.Loss {
	return []store.Loss{{What: properties.EncryptionLoss, Name: sse, Reason: "the server did not confirm it, and may not support the sse option"}}
}

// weakensEncryption reports whether the source object has an encryption that the destination is not
// known to apply by default. confirmed is the encryption that its responses have shown.
func (b *metadataBuilder) weakensEncryption(confirmed store.Encryption) bool {
	switch {
	case properties.EncryptionOf(&b.src) == store.EncryptionUnknown || confirmed == store.EncryptionKMS:
		return false
	case properties.HasOwnKey(&b.src):
		return true
	}
	// A source that encrypts every object shows no choice of its owner.
	return confirmed == store.EncryptionUnknown && !b.Options.Destination.Abilities().AlwaysEncrypts && !b.Options.Source.Abilities().AlwaysEncrypts
}

// unknownHeaders returns a loss for each header that the finished copy lacks if its source has it.
func (b *metadataBuilder) unknownHeaders() (lost []store.Loss) {
	if b.written.Unknown == nil || b.serverCopiedHeaders() {
		return nil
	}
	unknown := maps.Clone(b.written.Unknown)
	properties.Each(&b.written, func(_, name, _ string) { delete(unknown, name) })
	for _, name := range slices.Sorted(maps.Keys(unknown)) {
		lost = append(lost, store.Loss{What: store.LossUnknownHeader, Name: name,
			Reason: "the source's server adds this header itself, so a stored value, if any, was not copied"})
	}
	return lost
}

// serverCopiedHeaders reports whether the server has given the copy the stored headers of its source, which
// must have metadata.
func (b *metadataBuilder) serverCopiedHeaders() bool {
	inOneRequest := b.res.How == move.HowServerSide && b.res.Parts == 0 // An upload gets only the headers that were read.
	return inOneRequest && b.Options.Requested == nil && maps.Equal(b.written.User, b.src.Meta.User)
}

// withheldMetadata returns a loss if the source has user metadata that its server does not return.
func (b *metadataBuilder) withheldMetadata() []store.Loss {
	switch {
	case !b.Options.Metadata, !b.src.Meta.WithholdsUserMetadata():
		return nil
	case b.serverCopiedHeaders():
		return nil
	case b.res.Destination.Meta.WithholdsUserMetadata(): // An earlier server-side copy has kept it.
		return nil
	}
	return []store.Loss{{What: "metadata", Reason: "the source's server does not return some of the entries"}}
}
