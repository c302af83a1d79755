package objectcopy

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// readAnnotations records a loss if the source object has annotations. It precedes the write,
// because a later pass would skip a copy whose check had failed. A move checks them when it deletes
// the source.
func (b *metadataBuilder) readAnnotations(ctx context.Context) error {
	b.annotations = nil
	if !b.Learned.Annotated.Load() {
		return nil
	}
	return b.Requests.RetryRead(ctx, func() (err error) {
		b.annotations, err = properties.LostAnnotations(ctx, b.Requests.Source(), b.Options.Source, b.src.Name())
		return err
	})
}

// lostAnnotations returns the loss that readAnnotations has found, unless the server has copied
// them (AnnotationDirective in
// https://docs.aws.amazon.com/AmazonS3/latest/API/API_CopyObject.html).
func (b *metadataBuilder) lostAnnotations() []store.Loss {
	if b.res.How == "server-side" && b.res.Parts == 0 {
		return nil
	}
	return b.annotations
}
