package objectcopy

import (
	"context"
	"fmt"

	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/xattr"
)

// readDetails reads the source object's extended attributes, tags and ACL if the job preserves them. Each takes a
// separate request.
func (b *metadataBuilder) readDetails(ctx context.Context) error {
	if err := b.readXattrs(ctx); err != nil {
		return err
	}
	return b.startDetails(ctx, false)
}

// startDetails is like readDetails, without the extended attributes. If laterTags is set, it leaves the tags to
// finishTags.
func (b *metadataBuilder) startDetails(ctx context.Context, laterTags bool) error {
	b.details, b.lost, b.tagsDue = store.Metadata{}, nil, laterTags
	if err := b.readAnnotations(ctx); err != nil {
		return detailErr(err)
	}
	return b.addDetails(ctx, store.Details{Tags: b.Options.Keep.Tags && !laterTags, Access: b.Options.Keep.Access})
}

// mayKnowTags reports whether the job preserves the tags of src, and the response to a read may spare the
// request for them.
func (o *Options) mayKnowTags(src *store.Object) bool {
	from := o.Source
	if o.Histories != nil {
		from = o.Histories.Source
	}
	switch {
	case !o.Keep.Tags, o.Move != nil: // A move relies on no listing.
		return false
	case src.Listed.Shows(store.FeatureTags):
		return true
	}
	return from.Abilities().Tags && !properties.MustReadTags(from, false)
}

// finishTags adds the tags that startDetails has left. It sends no request if a response has shown that
// the object has none, or that it has some and the listing has shown them.
func (b *metadataBuilder) finishTags(ctx context.Context) error {
	if !b.tagsDue {
		return nil
	}
	var listed map[string]string
	if b.src.Listed.Shows(store.FeatureTags) {
		listed = b.src.Listed.Tags
	}
	tagged := (b.src.Features|b.source.features.get())&store.FeatureTags != 0
	if b.src.Meta != nil && tagged == (len(listed) > 0) {
		b.details.Tags = listed
	} else if err := b.addDetails(ctx, store.Details{Tags: true}); err != nil {
		return err
	}
	b.tagsDue = false
	return nil
}

func (b *metadataBuilder) addDetails(ctx context.Context, want store.Details) error {
	from, ok := b.Options.Source.(store.TagACLReader)
	hasDetails := b.src.Kind != store.KindSymlink && b.src.Kind != store.KindSkipped
	if !ok || !hasDetails || want == (store.Details{}) {
		return nil
	}
	err := b.Requests.RetryRead(ctx, func() error {
		lost, err := from.Detail(b.Requests.WithHooks(ctx), b.src.Name(), want, &b.details)
		b.lost = append(b.lost, lost...)
		return err
	})
	return detailErr(err)
}

// readOptionalTags reads the source's tags into b.details, or records them as lost. It returns an
// error only if a later attempt is likely to succeed, because the next pass would skip a copy that
// lacks its tags.
func (b *metadataBuilder) readOptionalTags(ctx context.Context, from store.TagACLReader) error {
	var read store.Metadata
	var lost []store.Loss
	err := b.Requests.RetryRead(ctx, func() (err error) {
		lost, err = from.Detail(b.Requests.WithHooks(ctx), b.src.Name(), store.Details{Tags: true}, &read)
		return err
	})
	switch {
	case err == nil:
		b.details.Tags = read.Tags
		b.lost = append(b.lost, lost...)
	case request.IsAborted(err), breaker.IsUnreachable(err), store.ClassOf(err) == store.Throttled:
		return sourceErr(err)
	default:
		b.lost = append(b.lost, store.Loss{What: "tag", Reason: "the source's tags, if any, could not be read: " + errorCode(err)})
	}
	return nil
}

// readXattrs reads the source file's extended attributes if the job preserves them.
func (b *metadataBuilder) readXattrs(ctx context.Context) error {
	if !b.Options.KeepsXattrs() {
		return nil
	}
	err := b.Requests.RetryRead(ctx, func() (err error) {
		b.xattrs, err = xattr.Start(b.Options.Source, b.Options.Destination, b.src.Name())
		return err
	})
	return detailErr(err)
}

// finishXattrs is like readXattrs for content that is in memory. Its read may have shown that there are none.
func (b *metadataBuilder) finishXattrs(ctx context.Context) error {
	if b.Options.KeepsXattrs() && b.source.attrs.NoXattrs {
		b.xattrs = xattr.None(b.Options.Destination)
		return nil
	}
	return b.readXattrs(ctx)
}

// detailErr returns the error of a copy whose request for a property of the source has ended with err, which
// may be nil.
func detailErr(err error) error {
	if store.ClassOf(err) == store.NotFound {
		err = fmt.Errorf("%w: %w", handler.ErrVanished, err)
	}
	return sourceErr(err)
}
