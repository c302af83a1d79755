package transfer

import (
	"maps"
	"slices"

	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/store"
)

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
	return b.res.How == move.HowServerSide && b.job.Requested == nil && maps.Equal(b.written.User, b.src.Meta.User)
}

// withheldMetadata returns a loss if the source has user metadata that its server does not return. Unlike an
// unknown header, it certainly exists, so it keeps the source of a move.
func (b *metadataBuilder) withheldMetadata() []store.Loss {
	switch {
	case !b.job.Metadata, !b.src.Meta.WithholdsUserMetadata():
		return nil
	case b.serverCopiedHeaders():
		return nil
	case b.res.Destination.Meta.WithholdsUserMetadata(): // An earlier server-side copy has kept it.
		return nil
	}
	return []store.Loss{{What: "metadata", Reason: "the source's server does not return some of the entries"}}
}
