package s3

import (
	"context"
	"net/http"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// StatPart implements store.PartSizer. See partNumber in
// https://docs.aws.amazon.com/AmazonS3/latest/API/API_HeadObject.html.
func (s *Store) StatPart(ctx context.Context, key, etag string, number int) (store.PartInfo, error) {
	// The request has no optional headers, because a rejection of the query would be blamed on them.
	r := request{op: "stat part", method: http.MethodHead, key: key, query: "partNumber=" + strconv.Itoa(number)}
	r.header = s.withCustomerKey(http.Header{})
	resp, err := s.do(ctx, r)
	if err != nil {
		return store.PartInfo{}, err
	}
	wire.DrainAndClose(resp.Body)
	h := resp.Header
	// A replica may have the ETag of its original, but other parts.
	hasPartsOfETag := strings.HasSuffix(etag, "-"+h.Get("X-Amz-Mp-Parts-Count"))
	if !hasPartsOfETag || wire.Unquote(h.Get("Etag")) != etag {
		return store.PartInfo{}, nil
	}
	// Amazon encrypts every object with its own key, which leaves the ETag as it is
	// (https://docs.aws.amazon.com/AmazonS3/latest/API/API_Object.html).
	hasStoreKey := h.Get(headerSSE) != "" && !s.isAmazon()
	return store.PartInfo{
		Size: max(resp.ContentLength, 0), Encrypted: isEncrypted(h) || hasStoreKey, StandardETag: s.isAmazon() || s.isMinIO(),
	}, nil
}
