package transfer

import (
	"maps"

	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Some servers hide a stored header behind one of their own; see store.Metadata.Unknown. Such a header
// is never a difference. At the source it is reported. At the destination a write is trusted to have
// stored it, and an existing copy that may lack it is written again or reported.

const reasonUnconfirmed = "the destination does not show whether a header is up to date"

// unconfirmedHeaders returns the content headers in want whose stored value in have could be any.
func unconfirmedHeaders(want, have *store.Metadata) (found []store.Loss) {
	if have == nil || have.Unknown == nil {
		return nil
	}
	eachProperty(want, func(what, name, _ string) {
		if only, unknown := have.Unknown[name]; what == "header" && unknown && only == "" {
			found = append(found, store.Loss{What: store.LossUnknownHeader, Name: name, Reason: reasonUnconfirmed})
		}
	})
	return found
}

// unknownHeaders returns a loss for each header that the finished copy lacks if its source has it.
func (b *metadataBuilder) unknownHeaders() (lost []store.Loss) {
	if b.written.Unknown == nil {
		return nil
	}
	if b.res.How == move.HowServerSide && b.job.Requested == nil && maps.Equal(b.written.User, b.src.Meta.User) {
		return nil // The server has copied the stored headers.
	}
	unknown := maps.Clone(b.written.Unknown)
	eachProperty(&b.written, func(_, name, _ string) { delete(unknown, name) })
	for _, name := range sortedKeys(unknown) {
		lost = append(lost, store.Loss{What: store.LossUnknownHeader, Name: name,
			Reason: "the source's server adds this header itself, so a stored value, if any, was not copied"})
	}
	return lost
}
