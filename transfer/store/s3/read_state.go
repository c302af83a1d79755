package s3

import (
	"context"
	"maps"
	"net/http"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// The states of an endpoint's support for x-amz-checksum-mode, which requests the stored checksums.
const (
	sumsUnknown uint32 = iota
	sumsReported
	sumsRefused // Backblaze B2 responds with 400
)

// readState records what earlier responses revealed about the endpoint's support for read features.
type readState struct {
	first *probeGate
	sums  atomic.Uint32
	// versions tracks support for If-Match on reads.
	versions atomic.Uint32
	pinned   *probeGate // admits one read at a time until If-Match support is known
	// gzip is set if the server decompresses gzip-encoded objects unless the request accepts gzip,
	// as Cloudflare R2 does.
	gzip atomic.Bool
	// firstVersion is set if the server supports ListObjects but not ListObjectsV2.
	firstVersion atomic.Bool
	// keyEncoding records how to read the keys of a listing that declares no EncodingType.
	keyEncoding atomic.Uint32
	// versionEncoding is like keyEncoding, for version listings.
	versionEncoding atomic.Uint32
	// stamps tracks whether a write can choose the ID and time of its version.
	stamps atomic.Uint32
	// noUploads is set if the server cannot list multipart uploads.
	noUploads atomic.Bool
	// hasAnnotations is set once the server has listed annotations, and noAnnotations if it has first shown
	// that it does not know the request.
	hasAnnotations, noAnnotations atomic.Bool
	// forGood is set if the last successful restore request omitted the Days element. The next
	// restore tries the same form first, because a bucket's objects tend to be alike.
	forGood atomic.Bool
	// support records which requests for single objects the server implements.
	support supportTable
}

// exchangeRead is like exchange for a HEAD or GET of an object. It retries without
// x-amz-checksum-mode if the endpoint rejects it, and makes sure that the server returns the stored
// bytes.
func (s *Store) exchangeRead(ctx context.Context, r request) (*http.Response, *responseError, error) {
	if s.reads.sums.Load() == sumsUnknown {
		done, err := s.reads.first.pass(ctx)
		if err != nil {
			return nil, nil, err
		}
		defer done(true) // open the gate regardless, because most responses are inconclusive
	}
	if s.reads.gzip.Load() {
		r = withGzip(r)
	}
	asked := s.reads.sums.Load()
	resp, refused, err := s.readOnce(ctx, r, asked != sumsRefused)
	switch {
	case err != nil:
		return nil, nil, err
	case refused != nil && refused.status == http.StatusBadRequest && asked == sumsUnknown && !refused.mentions("if-match"):
		if resp, refused, err = s.readOnce(ctx, r, false); err != nil {
			return nil, nil, err
		}
		if refused == nil || refused.status != http.StatusBadRequest {
			s.reads.sums.CompareAndSwap(sumsUnknown, sumsRefused)
		}
		if refused != nil {
			return nil, refused, nil
		}
	case refused != nil:
		return nil, refused, nil
	default:
		s.reads.sums.CompareAndSwap(sumsUnknown, sumsReported)
	}
	return s.storedForm(ctx, r, resp)
}

func (s *Store) readOnce(ctx context.Context, r request, sums bool) (*http.Response, *responseError, error) {
	given := r.header
	r.header = make(http.Header, 8) // signing modifies the headers
	maps.Copy(r.header, given)
	if r.ifMatch != "" {
		r.header["If-Match"] = []string{wire.Quote(r.ifMatch)}
	}
	if sums {
		r.header["X-Amz-Checksum-Mode"] = []string{"ENABLED"}
	}
	resp, refused, err := s.exchangeDecrypting(ctx, r)
	if resp != nil && resp.StatusCode == http.StatusOK && given["Range"] != nil && resp.Header["Content-Range"] != nil {
		resp.StatusCode = http.StatusPartialContent // "rclone serve s3" sends a range with status 200
	}
	return resp, refused, err
}
