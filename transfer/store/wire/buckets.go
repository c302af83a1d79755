package wire

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// OpListBuckets is the operation name for errors from listing buckets.
const OpListBuckets = "list buckets"

// Limits on a listing of buckets. No vendor allows an account more than a million buckets.
const (
	maxBuckets     = 1 << 20
	maxBucketPages = 1 << 14
)

// ListBuckets collects all pages of a listing of buckets. fetch returns the page that starts at a
// marker, which is "" for the first page, and the marker of the next page, or "" after the last.
func ListBuckets(fetch func(marker string) (page []store.Bucket, next string, err error)) ([]store.Bucket, error) {
	var all []store.Bucket
	marker := ""
	for range maxBucketPages {
		page, next, err := fetch(marker)
		if CauseOf(err) == CauseCorrected {
			page, next, err = fetch(marker) // the correction is lost when the listing ends
		}
		if e, ok := errors.AsType[*store.Error](FirstContact(err)); ok && CauseOf(e) == CauseBucket {
			e.Hint = "check the endpoint"
		}
		if err != nil {
			return nil, err
		}
		all = append(all, page...)
		if next == "" {
			return all, nil
		}
		if next == marker || len(all) > maxBuckets {
			break
		}
		marker = next
	}
	return nil, Permanent(OpListBuckets, "", errors.New("the server's listing does not end"))
}

// NoBucketList returns the error for a location whose buckets cannot be listed.
func NoBucketList(reason, hint string) error {
	return &store.Error{Op: OpListBuckets, Class: store.Permanent, Hint: hint, Err: fmt.Errorf("%w %s", store.ErrNoBucketList, reason)}
}

// BoundDomainError returns the error for listing buckets at a domain that is bound to one bucket.
func BoundDomainError() error { return NoBucketList("with bound_domain=true", "name the bucket") }

// NotABucketList returns the error for a successful response that is not a listing of buckets.
func NotABucketList(err error) error {
	err = fmt.Errorf("the response is not a list of buckets: %w", err)
	return &store.Error{Op: OpListBuckets, Class: store.Misconfigured, Hint: "check the endpoint", Err: err}
}

// NewBucket returns a Bucket. created is in RFC 3339 format, and is ignored if it is invalid.
func NewBucket(name, region, created string) store.Bucket {
	at, _ := time.Parse(time.RFC3339, created)
	return store.Bucket{Name: name, Region: region, Created: at.UTC()}
}

// xmlBuckets is one page of an S3-style listing of buckets. Amazon continues a listing with a
// token, and Alibaba and Tencent with a marker.
type xmlBuckets struct {
	XMLName xml.Name `xml:"ListAllMyBucketsResult"`
	Entries []struct {
		Name, CreationDate             string
		BucketRegion, Region, Location string
	} `xml:"Buckets>Bucket"`
	ContinuationToken string
	IsTruncated       bool
	NextMarker        string
}

// ReadBuckets decodes and closes a response with an S3-style listing of buckets. next is the query
// that requests the following page, or "" if there is none.
func ReadBuckets(ctx context.Context, resp *http.Response) (page []store.Bucket, next string, err error) {
	data, err := ReadDocument(resp)
	if err != nil {
		return nil, "", Wrap(ctx, OpListBuckets, "", err)
	}
	var doc xmlBuckets
	if err := xml.Unmarshal(data, &doc); err != nil {
		return nil, "", NotABucketList(err)
	}
	last := ""
	for _, b := range doc.Entries {
		page = append(page, NewBucket(b.Name, cmp.Or(b.BucketRegion, b.Region, b.Location), b.CreationDate))
		last = b.Name
	}
	switch {
	case doc.ContinuationToken != "":
		next = "continuation-token=" + EscapeQuery(doc.ContinuationToken)
	case doc.IsTruncated:
		next = "marker=" + EscapeQuery(cmp.Or(doc.NextMarker, last))
	}
	return page, next, nil
}

// Service returns a copy of c that sends every request to the root of the service at base.
func (c *Caller) Service(base url.URL) *Caller {
	service := *c
	service.URL = func(r *Request) (*url.URL, error) {
		u := base
		u.Path, u.RawQuery = u.Path+"/", r.Query
		return &u, nil
	}
	return &service
}

// BucketsInXML lists the buckets of a service with the S3-style protocol.
func (c *Caller) BucketsInXML(ctx context.Context) ([]store.Bucket, error) {
	return ListBuckets(func(query string) ([]store.Bucket, string, error) {
		resp, err := c.Do(ctx, Request{Op: OpListBuckets, Method: http.MethodGet, Bucket: true, Query: query})
		if err != nil {
			return nil, "", err
		}
		return ReadBuckets(ctx, resp)
	})
}
