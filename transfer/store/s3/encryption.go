package s3

import (
	"context"
	"net/http"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

const headerSSE = "X-Amz-Server-Side-Encryption"

// writeDialect returns the headers and values defined at
// https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutObject.html.
func writeDialect() wire.WriteDialect {
	return wire.WriteDialect{
		ACLHeader: "X-Amz-Acl", SSEHeader: headerSSE, KeyHeader: headerSSE + "-Aws-Kms-Key-Id",
		ACLs: []string{
			"private", "public-read", "public-read-write", "authenticated-read", "aws-exec-read", "bucket-owner-read", "bucket-owner-full-control",
		},
		Managed: []string{"AES256"}, KMS: []string{"aws:kms", "aws:kms:dsse"}, NoDefault: "ServerSideEncryptionConfigurationNotFoundError",
	}
}

// WritePolicy implements store.WritePolicyReporter.
func (s *Store) WritePolicy() store.WritePolicy {
	policy := s.writes.Report()
	policy.Unconfirmed, policy.CustomerKey = s.ignoresSSE.Load(), s.customerKey != nil
	switch {
	case s.wroteKMS.Load():
		policy.Confirmed = store.EncryptionKMS
	case s.wroteEncrypted.Load():
		policy.Confirmed = store.EncryptionStore
	}
	return policy
}

// chooseEncryption removes a request for KMS from m if it could override the bucket's own key.
func (s *Store) chooseEncryption(ctx context.Context, m *store.Metadata) error {
	yields, err := s.writes.YieldsToBucket(m.Encryption, "encryption=", func(query string) (*http.Response, error) {
		return s.do(ctx, request{op: "get bucket setting", method: http.MethodGet, bucket: true, query: query})
	})
	if yields {
		m.Encryption = store.EncryptionUnknown
	}
	return err
}

// noteEncryption examines the response to a request that creates an object. It records whether
// ETags are MD5s, and whether the server seems to have ignored the sse option.
func (s *Store) noteEncryption(h http.Header) {
	s.noteConfirmed(h)
	if s.writes.Options.SSE != "" && h.Get(headerSSE) == "" {
		s.ignoresSSE.Store(true)
	}
}

// noteUploadEncryption examines any response of a multipart upload. One confirmation is enough,
// because MinIO (observed in RELEASE.2025-01-20) confirms the encryption only for parts.
func (s *Store) noteUploadEncryption(h http.Header) {
	if h.Get(headerSSE) != "" {
		s.encryptsUploads.Store(true)
	}
	s.noteConfirmed(h)
}

// noteConfirmed records the encryption that the response to a write shows.
func (s *Store) noteConfirmed(h http.Header) {
	if wire.Field(h, headerSSE) != "" {
		s.wroteEncrypted.Store(true)
	}
	if isEncrypted(h) {
		s.wroteKMS.Store(true)
		s.sums.etagOpaque.Store(true)
	}
}

// The hints for objects that are encrypted with a customer-provided key
// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/ServerSideEncryptionCustomerKeys.html).
const (
	hasCustomerKey  = "the object is encrypted with a customer-provided key (SSE-C)"
	giveCustomerKey = "give that key as source.sse_c_key or destination.sse_c_key, or exclude the object"
)

// hintSSEC returns the hint for such an object. It includes the changes without which useCustomerKey
// would refuse the key.
func (s *Store) hintSSEC() string {
	hint := hasCustomerKey + "; " + giveCustomerKey
	if s.base.Scheme != "https" {
		hint += "; that key requires an https endpoint"
	}
	if s.writes.Options.SSE != "" || s.writes.Options.KMSKeyID != "" {
		hint += "; that key cannot be used with the options sse and sse_kms_key_id"
	}
	return hint
}

// explainEncryption returns a more specific rule for an error that concerns encryption or the acl
// option. It returns any other rule unchanged.
func (s *Store) explainEncryption(op string, r *responseError, rule wire.Rule) wire.Rule {
	creates := op == "put" || op == "create upload" || op == "copy"
	rejected := rule.Class == store.Permanent
	switch options := s.writes.Options; {
	case rejected && r.mentions("stored using a form of server side encryption"): // Amazon S3 and MinIO
		rule.Hint = s.hintSSEC()
	case creates && options.ACL != "" && r.code == "AccessControlListNotSupported":
		return wire.Rule{Class: store.Misconfigured, Hint: "the bucket does not allow ACLs; remove the acl option, or set acl=bucket-owner-full-control"}
	case creates && op != "copy" && rejected && options.SSE != "" && r.isAboutEncryption():
		// The error of a copy may be about the source's key. The object is then streamed.
		return wire.Rule{Class: store.Misconfigured, Hint: "check the options sse and sse_kms_key_id, and that the server supports them"}
	}
	return rule
}

// isAboutEncryption reports whether an error's code or message refers to encryption or to KMS.
func (r *responseError) isAboutEncryption() bool {
	return strings.HasPrefix(r.code, "KMS.") || r.mentions("encryption") || r.mentions("kms")
}
