package s3

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// The states of an endpoint's support for CRC64NVME.
const (
	crc64Unknown uint32 = iota
	crc64Proven
	crc64None
)

// Headers that carry checksums.
const (
	headerMD5    = "Content-Md5"
	headerCRC64  = "X-Amz-Checksum-Crc64nvme"
	headerCRC32C = "X-Amz-Checksum-Crc32c"
	headerSHA256 = "X-Amz-Checksum-Sha256"
	headerCRC32  = "X-Amz-Checksum-Crc32"
	headerSHA1   = "X-Amz-Checksum-Sha1"
)

// knownSums lists the checksums that S3 may report for an object.
var knownSums = []string{"md5", "crc64nvme", "crc32c", "crc32", "sha256", "sha1", "etag"}

// sumState records what earlier responses revealed about the endpoint's checksum support.
type sumState struct {
	first *probeGate
	crc64 atomic.Uint32 // CRC64NVME support for whole objects
	// refused is the error response with which the endpoint rejected a CRC64NVME.
	refused atomic.Pointer[responseError]
	// guessed is set if the CRC64NVME is only suspected of causing a rejection. The rejected
	// request had a streamed body, so it could not be resent without the checksum to confirm that.
	guessed atomic.Bool
	parts   *probeGate // admits one part at a time until CRC64NVME support is known
	// crc64Parts tracks CRC64NVME support for parts. It is separate because we create uploads
	// without a checksum algorithm, and some servers then accept the checksum for objects but
	// reject it for parts.
	crc64Parts atomic.Uint32
	// etagOpaque is set once a response shows a kind of encryption with which ETags are not MD5s.
	etagOpaque atomic.Bool
	// announced is set once the endpoint has rejected an upload because it had no checksum.
	announced atomic.Bool
	bare      *probeGate    // admits one upload without a checksum at a time, until one succeeds or is rejected
	md5       atomic.Uint32 // Content-MD5 support
	// refusedMD5 is the error with which the endpoint rejected Content-MD5.
	refusedMD5 atomic.Pointer[store.Error]
}

// WantSums implements store.SumChooser. A server can verify Content-MD5 even if its ETags are not MD5s.
// WantSums then asks for the MD5 if the endpoint checks no CRC64NVME or, with the sse option or a
// customer key, until it has checked one.
func (s *Store) WantSums() store.SumKinds {
	crc64, crc64Parts, opaque := s.sums.crc64.Load(), s.sums.crc64Parts.Load(), s.sums.etagOpaque.Load()
	encrypts := s.writes.Options.SSE != "" || s.customerKey != nil
	wantsMD5 := !opaque || crc64 == crc64None || encrypts && crc64 != crc64Proven
	return store.SumKinds{
		MD5: wantsMD5, CRC64NVME: crc64 != crc64None, Announced: s.sums.announced.Load(),
		PartsByMD5: crc64 == crc64None || crc64Parts == crc64None || opaque && crc64Parts != crc64Proven, ReplacesParts: true,
	}
}

// setSums adds headers for the known checksums. It reports whether this request probes for
// CRC64NVME support.
func (s *Store) setSums(h http.Header, body store.Body, crc64 *atomic.Uint32) (probing bool) {
	defer s.announce(h, body)
	sums := body.Sums
	if sums.MD5 != "" && s.sums.md5.Load() != md5Refused {
		h[headerMD5] = []string{base64.StdEncoding.EncodeToString([]byte(sums.MD5))}
	}
	if sums.CRC64NVME == "" {
		return false
	}
	known := crc64.Load()
	if known != crc64None {
		h[headerCRC64] = []string{base64.StdEncoding.EncodeToString([]byte(sums.CRC64NVME))}
	}
	return known == crc64Unknown
}

// announce computes and adds Content-MD5 if the endpoint requires a checksum, the request has none,
// and the body is in memory.
func (s *Store) announce(h http.Header, body store.Body) {
	if s.sums.announced.Load() && s.sums.md5.Load() != md5Refused && !hasSum(h) && (body.Bytes != nil || body.Size == 0) {
		sum := md5.Sum(body.Bytes)
		h[headerMD5] = []string{base64.StdEncoding.EncodeToString(sum[:])}
	}
}

// learnSums records CRC64NVME support, based on whether the response echoes the checksum that was
// sent.
func learnSums(response http.Header, crc64 *atomic.Uint32) {
	state := crc64None
	if response.Get(headerCRC64) != "" {
		state = crc64Proven
	}
	crc64.CompareAndSwap(crc64Unknown, state)
}

// mayBeAboutSums reports whether an error could come from a server that does not support CRC64NVME.
// Many such servers report only a generic bad request.
func mayBeAboutSums(r *responseError) bool {
	return (r.status == http.StatusBadRequest || r.status == http.StatusNotImplemented) && !contentErrorCodes[r.code]
}

// contentErrorCodes lists the codes of 400 and 501 responses that are not caused by an unsupported
// header (https://docs.aws.amazon.com/AmazonS3/latest/API/ErrorResponses.html).
var contentErrorCodes = map[string]bool{
	"XAmzContentChecksumMismatch": true, "BadDigest": true, "InvalidDigest": true, "IncompleteBody": true, "EntityTooLarge": true, "EntityTooSmall": true,
	"KeyTooLongError": true, "MetadataTooLarge": true, "InvalidStorageClass": true, "InvalidTag": true, "RequestTimeout": true, "ExpiredToken": true,
	"InvalidToken": true, "AuthorizationHeaderMalformed": true, "InvalidBucketName": true, "InvalidURI": true,
}

// lacksSums records that the endpoint rejected a CRC64NVME.
func (s *Store) lacksSums(crc64 *atomic.Uint32, r *responseError) {
	s.sums.refused.Store(r)
	crc64.CompareAndSwap(crc64Unknown, crc64None)
	// An "unsupported header" error for a part means that whole objects cannot use the header
	// either.
	if strings.Contains(strings.ToLower(r.message), "unsupported header") {
		s.sums.crc64.CompareAndSwap(crc64Unknown, crc64None)
	}
}

// sumsOf returns the checksums of a whole object or part from the response headers.
func (s *Store) sumsOf(h http.Header) store.Checksums {
	var c store.Checksums
	if wire.Field(h, "X-Amz-Checksum-Type") != "COMPOSITE" {
		c.CRC64NVME = wire.DecodeSum(wire.Field(h, headerCRC64), 8)
		c.CRC32C = wire.DecodeSum(wire.Field(h, headerCRC32C), 4)
		c.SHA256 = wire.DecodeSum(wire.Field(h, headerSHA256), 32)
		c.CRC32 = wire.DecodeSum(wire.Field(h, headerCRC32), 4)
		c.SHA1 = wire.DecodeSum(wire.Field(h, headerSHA1), 20)
	}
	if isEncrypted(h) {
		s.sums.etagOpaque.Store(true)
		return c
	}
	return c.Merge(s.sumsOfETag(wire.Unquote(wire.Field(h, "Etag"))))
}

// sumsOfETag interprets an ETag as an MD5 or a multipart ETag, unless an earlier response showed
// that this endpoint's ETags are not based on MD5.
func (s *Store) sumsOfETag(etag string) store.Checksums {
	if s.sums.etagOpaque.Load() {
		return store.Checksums{}
	}
	return store.SumsOfETag(etag)
}

// isEncrypted reports whether an object is encrypted with SSE-KMS or SSE-C, in which case its ETag
// is not an MD5 (see ETag in https://docs.aws.amazon.com/AmazonS3/latest/API/API_Object.html).
func isEncrypted(h http.Header) bool {
	return strings.HasPrefix(wire.Field(h, "X-Amz-Server-Side-Encryption"), "aws:kms") || usesCustomerKey(h)
}

// The states of an endpoint's support for Content-MD5.
const (
	md5Unknown uint32 = iota
	md5Taken
	md5Refused // the endpoint responded with 501, or a 400 that names the header
)

// sendKnown calls sendSummed. If the endpoint rejects Content-MD5, it retries once without that
// header.
func (s *Store) sendKnown(ctx context.Context, r request, body store.Body) (*http.Response, error) {
	state := &s.sums.md5
	before := state.Load()
	resp, err := s.sendSummed(ctx, r, body)
	if before != md5Unknown || body.Sums.MD5 == "" {
		return resp, err
	}
	if err == nil {
		state.CompareAndSwap(md5Unknown, md5Taken)
		return resp, nil
	}
	var e *store.Error
	named := mentionsMD5(err)
	if !errors.As(err, &e) || !named && e.Code != "NotImplemented" {
		return resp, err
	}
	if !named && s.conditions.state.Load() == conditionsUnknown && (r.header.Get("If-None-Match") != "" || r.header.Get("If-Match") != "") {
		return resp, err // the condition is the likelier cause, so drop it first
	}
	if body.Bytes == nil && body.Size > 0 {
		if named && state.CompareAndSwap(md5Unknown, md5Refused) {
			e.Class = store.Transient // the body was consumed; the caller's retry omits the checksum
		}
		return resp, err
	}
	body.Sums.MD5 = ""
	resp, again := s.sendSummed(ctx, r, body)
	if again == nil && state.CompareAndSwap(md5Unknown, md5Refused) {
		s.sums.refusedMD5.Store(e)
	}
	return resp, again
}

// mentionsMD5 reports whether err indicates that the server does not support Content-MD5.
func mentionsMD5(err error) bool {
	var e *store.Error
	return errors.As(err, &e) && (e.Class == store.Permanent || e.Class == store.Transient) && !contentErrorCodes[e.Code] && !wantsSum(err) &&
		strings.Contains(strings.ToLower(fmt.Sprint(e.Err)), "content-md5")
}

// wasMD5 reports whether an earlier error, which named no header, has since been attributed to
// Content-MD5.
func (s *Store) wasMD5(refused error) bool {
	var e *store.Error
	known := s.sums.refusedMD5.Load()
	return known != nil && errors.As(refused, &e) && e.Code == known.Code && fmt.Sprint(e.Err) == fmt.Sprint(known.Err)
}
