package bos

import (
	"cmp"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Hints for BOS errors.
const (
	hintBucket  = "check the bucket name, and that region= or endpoint= matches the bucket's region"
	hintRestore = "the object is archived; restore it first"
	hintClass   = "the bucket does not support this storage class; for a multi-AZ bucket, set multi_az=true"
)

// ruleOf returns the class and hint for an error code, or false if the HTTP status should decide.
// The codes are listed at https://cloud.baidu.com/doc/BOS/s/Ajwvysfpl. For cases that the page does
// not cover, we also accept the codes that similar services use.
func ruleOf(code string) (wire.Rule, bool) {
	switch code {
	case "AccessDenied":
		return wire.NewRule(store.Auth, wire.HintRights)
	case "AccountOverdue", "AccountForbidden", "OptInRequired":
		return wire.NewRule(store.Auth, "the account has overdue payments, is disabled, or has not activated BOS")
	case "InvalidAccessKeyId", "SignatureDoesNotMatch":
		return wire.NewRule(store.Auth, wire.HintKeys)
	case "InvalidHTTPAuthHeader":
		return wire.NewRule(store.Auth, "the request was modified in transit, or the access key contains invalid characters")
	case "InvalidSessionToken", "InvalidSecurityToken", "SecurityTokenExpired", "SessionTokenExpired":
		return wire.NewRule(store.Auth, wire.HintToken)
	case "RequestExpired", "RequestTimeTooSkewed":
		return wire.NewRule(store.Misconfigured, wire.HintClock)
	case "NoSuchBucket", "InvalidBucketName":
		return wire.NewRule(store.Misconfigured, hintBucket)
	case "NoSuchKey", "NoSuchUpload", "NoSuchVersion", "NoSuchObject":
		return wire.NewRule(store.NotFound, "")
	case "SymlinkTargetNotExist":
		return wire.NewRule(store.NotFound, "the target of the symbolic link does not exist")
	case "SlowDown", "ServiceUnavailable", "RequestRateLimitExceeded", "TooManyRequests":
		return wire.NewRule(store.Throttled, "")
	case "PreconditionFailed", "ObjectAlreadyExists", "FileAlreadyExists":
		return wire.NewRule(store.Precondition, "")
	case "InternalError", "RequestTimeout", "IncompleteBody":
		return wire.NewRule(store.Transient, "")
	case "BadDigest", "InvalidDigest", "CheckSumNotMatch":
		// Our checksum headers are well-formed, so the content must differ.
		return wire.NewRule(store.Mismatch, "")
	case "QuotaExceeded", "BucketQuotaExceeded", "StorageQuotaExceeded", "ExceedMaxBucketCapacity":
		return wire.NewRule(store.Full, "")
	case "InvalidObjectState", "ObjectNotRestored", "ObjectRestoreNotFinished":
		return wire.NewRule(store.Archived, hintRestore)
	case "InvalidStorageClass", "NotSupportStorageClass":
		return wire.NewRule(store.Permanent, hintClass)
	case "ObjectImmutable", "ObjectLocked":
		return wire.NewRule(store.Permanent, "the object is protected by the bucket's retention policy")
	case "InvalidEncryptionAlgorithm", "InvalidEncryptionCustomerKey", "InvalidEncryptionKmsMkid":
		return wire.NewRule(store.Permanent, "the object is encrypted with a key that these credentials cannot use")
	case "EntityTooLarge", "EntityTooSmall", "InappropriateJSON", "MalformedJSON", "InvalidArgument", "InvalidHTTPRequest", "InvalidObjectName",
		"InvalidPart", "InvalidPartOrder", "InvalidRange", "InvalidTargetType", "InvalidURI", "InvalidVersion", "MaxMessageLengthExceeded",
		"MetadataTooLarge", "MethodNotAllowed", "MissingContentLength", "NotImplemented", "ObjectUnappendable", "OffsetIncorrect":
		return wire.NewRule(store.Permanent, "")
	}
	return wire.Rule{}, false
}

// responseError is the body of an error response.
type responseError struct {
	Code    string `json:"code"`
	Message string `json:"message"`
	Request string `json:"requestId"`
}

// classify converts an error response to a classified error. A response to HEAD has no body, so it
// is classified by its status.
func (s *Store) classify(op, key string, w *wire.ResponseError) *store.Error {
	var r responseError
	if json.Unmarshal(w.Body, &r) != nil {
		r = responseError{}
	}
	rule, known := ruleOf(r.Code)
	switch {
	case r.Code == "AccessDenied" && strings.Contains(r.Message, "rate is too high"):
		rule = wire.Rule{Class: store.Throttled} // Baidu's own tool also treats this as throttling
	case !known:
		rule = wire.RuleOfUnknownCode(w.Status, r.Code)
	}
	return wire.NameDenied(permissions, w.Fault(op, key, s.Reclassify(rule, w), r.Code, r.Message, cmp.Or(requestID(w.Header), strings.TrimSpace(r.Request)), s.Clock.Now()))
}

func requestID(h http.Header) string { return wire.Truncate(h.Get("X-Bce-Request-Id"), 200) }
