package s3

import (
	"context"
	"encoding/xml"
	"errors"
	"net/http"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// MayHaveAnnotations implements store.Annotator. An unrecognized server may be Amazon's behind a proxy.
func (s *Store) MayHaveAnnotations() bool {
	switch {
	case s.aws:
		return true
	case s.isPublicCloud(), s.reads.noAnnotations.Load():
		return false
	}
	return s.Software() == "" || s.Software() == softwareAmazon
}

// annotationList is the part of a response to ListObjectAnnotations that shows whether there are any.
type annotationList struct {
	XMLName xml.Name
	Count   int        `xml:"AnnotationCount"`
	Entries []struct{} `xml:"Annotations>AnnotationEntry"`
}

// annotationLosses returns a loss if an object has annotations
// (https://docs.aws.amazon.com/AmazonS3/latest/API/API_ListObjectAnnotations.html).
func (s *Store) annotationLosses(ctx context.Context, key string) ([]store.Loss, error) {
	lost, err := s.listAnnotations(ctx, key)
	switch {
	case err == nil:
		s.reads.hasAnnotations.Store(true)
	case errors.Is(err, errors.ErrUnsupported) && !s.reads.hasAnnotations.Load():
		s.reads.noAnnotations.Store(true)
	}
	return lost, err
}

func (s *Store) listAnnotations(ctx context.Context, key string) ([]store.Loss, error) {
	const op = "list annotations"
	unsupported := wire.Permanent(op, key, errors.ErrUnsupported)
	if !s.MayHaveAnnotations() {
		return nil, unsupported
	}
	r := request{op: op, method: http.MethodGet, key: key, query: "annotation=&max-annotation-results=1"}
	resp, refused, err := s.exchange(ctx, r)
	switch {
	case err != nil:
		return nil, s.wrap(ctx, op, key, err)
	case refused != nil && s.lacksAnnotations(refused):
		return nil, unsupported
	case refused != nil:
		return nil, s.classify(op, key, refused)
	case resp.Header.Get("Etag") != "": // The server has ignored the query, and sends the object.
		_ = resp.Body.Close()
		return nil, unsupported
	}
	data, err := wire.ReadDocument(resp)
	if err != nil {
		return nil, s.wrap(ctx, op, key, err)
	}
	var list annotationList
	err = xml.Unmarshal(data, &list)
	switch {
	case list.Count > 0, len(list.Entries) > 0:
		return []store.Loss{{What: store.LossAnnotation, Reason: "Brigade does not copy it"}}, nil
	case !strings.Contains(list.XMLName.Local, "Annotation") && !s.aws:
		return nil, unsupported
	}
	return nil, s.wrap(ctx, op, key, err)
}

// lacksAnnotations reports whether an error response shows that the server does not know the request.
func (s *Store) lacksAnnotations(refused *responseError) bool {
	knowsRequest := s.aws || s.reads.hasAnnotations.Load()
	return refused.isUnsupported() || !knowsRequest && refused.status == http.StatusBadRequest
}
