package move

import (
	"context"
	"slices"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// An object can have properties that neither its record nor a Stat shows. Amazon S3 does not even
// count the tags for credentials that may not read them. Such a hidden loss keeps the source like
// any other.

// reasonTagsDenied is the reason for the loss of tags that may exist, but cannot be read.
const reasonTagsDenied = "the source's tags, if any, could not be read"

// UnreadTags returns the hidden loss of an object whose tags cannot be read.
func UnreadTags() store.Loss { return store.Loss{What: "tag", Reason: reasonTagsDenied} }

// readDetails returns the source object's details, and sets m.hidden.
func (m *mover) readDetails(ctx context.Context, source request.Store, tagged bool) (store.Metadata, error) {
	details, hidden, err := m.env.ReadDetails(ctx, source, m.key, tagged)
	m.hidden = nil
	if err != nil || isCopiedWhole(m.copied) {
		return details, err
	}
	annotations, err := m.env.LostAnnotations(ctx, source, m.key)
	m.hidden = record.LossLines(append(hidden, annotations...))
	return details, err
}

// isUnknownHeader reports whether a line of Record.Lost is about a header that a server hides.
func isUnknownHeader(line string) bool { return record.LossKind(line) == store.LossUnknownHeader }

// keptUnknownHeaders reports whether the server has given the copy in r the headers that it hides, in this
// pass or in an earlier one.
func keptUnknownHeaders(r *record.Record) bool {
	copied := r.AsCopied()
	return copied.How == HowServerSide && !slices.ContainsFunc(copied.Lost, isUnknownHeader)
}

// isCopiedWhole reports whether the server has made the copy in r with one request, which keeps
// tags and annotations or fails
// (https://docs.aws.amazon.com/AmazonS3/latest/API/API_CopyObject.html).
func isCopiedWhole(r *record.Record) bool {
	inParts := store.SumsOfETag(r.ETag).PartsMD5 != ""
	return r.How == HowServerSide && !inParts && r.Fingerprint != ""
}

// checkHidden returns a refusal unless the job accepts the hidden losses, and adds them to the
// record.
func (m *mover) checkHidden() error {
	if rejected := m.Options.Rejected(m.hidden); len(rejected) > 0 {
		return &refusal{text: m.Options.lossText(rejected)}
	}
	if len(m.copied.Lost) == 0 { // Otherwise the object already counts as lossy.
		m.result.Lost = record.MergeLosses(m.result.Lost, m.hidden)
	}
	return nil
}
