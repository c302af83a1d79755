package s3

import (
	"context"
	"net/http"

	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// FirstPartSize returns the size in bytes of the first part of a multipart object, or 0 if the
// object does not have the given ETag or the server does not know parts. See partNumber in
// https://docs.aws.amazon.com/AmazonS3/latest/API/API_HeadObject.html.
func (s *Store) FirstPartSize(ctx context.Context, key, etag string) (int64, error) {
	// The request has no optional headers, because a rejection of the query would be blamed on them.
	r := request{op: "stat part", method: http.MethodHead, key: key, query: "partNumber=1"}
	r.header = s.withCustomerKey(http.Header{})
	resp, err := s.do(ctx, r)
	if err != nil {
		return 0, err
	}
	wire.DrainAndClose(resp.Body)
	if resp.Header.Get("X-Amz-Mp-Parts-Count") == "" || wire.Unquote(resp.Header.Get("Etag")) != etag {
		return 0, nil
	}
	return max(resp.ContentLength, 0), nil
}
