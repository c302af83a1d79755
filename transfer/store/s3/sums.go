package s3

import (
	"crypto/md5"
	"encoding/base64"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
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
	parts *probeGate    // admits one part at a time until CRC64NVME support is known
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
	// second and secondParts track support for both checksums at once, in whole objects and in parts.
	second, secondParts atomic.Uint32
}

// WantSums implements store.SumChooser. A server can verify Content-MD5 even if its ETags are not MD5s.
// WantSums then asks for the MD5 if the endpoint checks no CRC64NVME or, with the sse option or a
// customer key, until it has checked one.
func (s *Store) WantSums() store.SumKinds {
	crc64, crc64Parts, opaque := s.sums.crc64.Load(), s.sums.crc64Parts.Load(), s.sums.etagOpaque.Load()
	encrypts := s.writes.Options.SSE != "" || s.customerKey != nil
	wantsMD5 := !opaque || crc64 == headerRejected || encrypts && crc64 != headerAccepted
	return store.SumKinds{
		MD5: wantsMD5, CRC64NVME: crc64 != headerRejected, Announced: s.sums.announced.Load(),
		PartsByMD5: crc64 == headerRejected || crc64Parts == headerRejected || opaque && crc64Parts != headerAccepted, ReplacesParts: true,
		RejectsMD5: s.sums.md5.Load() == headerRejected,
	}
}

// HasOpaqueETags reports whether the bucket's ETags are known not to be MD5s, as with KMS.
func (s *Store) HasOpaqueETags() bool { return s.sums.etagOpaque.Load() }

// setSums adds the headers for the known checksums that the current form of w has.
func (s *Store) setSums(w *write, h http.Header, body store.Body) {
	sums := body.Sums
	hasCRC := sums.CRC64NVME != "" && s.include(w, optCRC64)
	if hasCRC {
		h[headerCRC64] = []string{base64.StdEncoding.EncodeToString([]byte(sums.CRC64NVME))}
	}
	isSecond := hasCRC && w.untested&optCRC64 == 0
	if sums.MD5 != "" && (!isSecond || s.include(w, optSecondSum)) && s.include(w, optMD5) {
		h[headerMD5] = []string{base64.StdEncoding.EncodeToString([]byte(sums.MD5))}
	}
	s.announce(h, body)
}

// announce computes and adds Content-MD5 if the endpoint requires a checksum, the request has none,
// and the body is in memory.
func (s *Store) announce(h http.Header, body store.Body) {
	if s.sums.announced.Load() && s.sums.md5.Load() != headerRejected && !hasSum(h) && (body.Bytes != nil || body.Size == 0) {
		sum := md5.Sum(body.Bytes)
		h[headerMD5] = []string{base64.StdEncoding.EncodeToString(sum[:])}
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
