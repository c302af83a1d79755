// Package s3 is the provider for any endpoint that speaks the S3 protocol.
//
// # Requests
//
// Copies and multipart bookkeeping use aws-sdk-go-v2. The hot paths (Put, UploadPart, Open, Stat,
// Delete, List) are built and signed here and sent with net/http. The SDK's middleware and signer
// cost several times as much as the rest of such a request, and its XML decoder dominates a
// listing; see BenchmarkPut4K and the benchmarks beside it. Tests check that our signatures and
// decoding match the libraries'. The SDK's requests are signed here too (see apiClient), so both
// paths share the connection pool, the watchdog, the error table and the route to the bucket's region.
//
// # Payloads
//
// Bodies are neither buffered nor hashed for the signature (UNSIGNED-PAYLOAD). The caller's
// checksums protect them instead: Content-MD5 and x-amz-checksum-crc64nvme are signed headers, and
// the server verifies them.
//
// # Checksums
//
// The SDK computes and validates checksums only where the protocol requires it, because many
// servers reject or ignore its trailers. Support for CRC64NVME is detected by sending it with the
// first request that has the sum. A response that echoes it confirms support. It is turned off if the
// server ignores it, or accepts a write only without it; see sendForms.
//
// # Content-Type
//
// An object without a Content-Type is sent without one, and gets the server's default
// ("binary/octet-stream" at AWS,
// https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutObject.html).
//
// # User metadata
//
// Names are lower-case. Values that are not plain ASCII, or would not survive in a header, are sent
// as RFC 2047 encoded words and decoded on read. S3 itself returns them that way
// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/UsingMetadata.html).
//
// # Validation
//
// A listing is rejected if its keys do not strictly increase, if they leave the prefix, or if it
// does not advance. Every response is read with a size limit.
package s3
