package cos

import (
	"cmp"
	"encoding/xml"
	"net/http"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Hints for COS errors.
const (
	hintBucket  = "check the bucket name, including its APPID, and the region"
	hintArchive = "the object is archived; restore it first"
	hintClass   = "the bucket does not support this storage class; set multi_az=true for a multi-AZ bucket, and omit it otherwise"
	hintArrears = "the account has overdue payments"
	hintKMS     = "check the account's KMS configuration"
	hintDomain  = "the default COS domains block downloads of app packages; bind a custom domain to the bucket and " +
		"set endpoint=files.example.com and bound_domain=true"
	hintSSEC = "the object is encrypted with a customer-provided key (SSE-C), which is not supported"
)

// ruleOf returns the class and hint for an error code, or false if the HTTP status should decide.
// The codes are listed at https://www.tencentcloud.com/document/product/436/7730.
func ruleOf(code string) (wire.Rule, bool) {
	switch code {
	case "AccessDenied", "AccessForbidden", "NoProcessAuthority", "UserNotSourceBucketOwner", "UserNotTargetBucketOwner":
		return wire.NewRule(store.Auth, wire.HintRights)
	case "InvalidAccessKeyId", "SignatureDoesNotMatch":
		return wire.NewRule(store.Auth, wire.HintKeys)
	case "ExpiredToken", "InvalidToken":
		return wire.NewRule(store.Auth, wire.HintToken)
	case "PaymentRequired", "UnavailableForLegalReasons":
		return wire.NewRule(store.Auth, hintArrears+", or the vendor has blocked the content")
	case "RequestTimeTooSkewed", "Request has expired", "RequestIsExpired", "RequestExpired":
		return wire.NewRule(store.Misconfigured, wire.HintClock)
	case "NoSuchKey", "NoSuchUpload", "NoSuchVersion", "NoSuchCopySource", "NoSuchTagSet":
		return wire.NewRule(store.NotFound, "")
	case "NoSuchBucket", "InvalidBucketName", "BucketNameTooLong", "InvalidRegionName", "PermanentRedirect", "InvalidHostname":
		return wire.NewRule(store.Misconfigured, hintBucket)
	case "BucketAccelerateNotEnabled", "ActionAccelerateNotSupported":
		return wire.NewRule(store.Misconfigured, "global acceleration is not enabled for the bucket; use the regional endpoint")
	case "SlowDown", "ServiceUnavailable", "KmsFreqControl", "RequestLimitExceeded", "TooManyRequests":
		return wire.NewRule(store.Throttled, "")
	case "FileAlreadyExists", "PreconditionFailed", "NotModified":
		return wire.NewRule(store.Precondition, "")
	case "InternalError", "RequestTimeout", "UserNetworkTooSlow", "IncompleteBody", "EntitySizeNotMatch", "UploadConflict", "KmsInternalException":
		return wire.NewRule(store.Transient, "")
	case "BadDigest", "InvalidDigest", "InvalidSHA1Digest":
		// Our checksum headers are well-formed, so the content must differ.
		return wire.NewRule(store.Mismatch, "")
	case "InvalidObjectState":
		return wire.NewRule(store.Archived, hintArchive)
	case "DownloadForbidden": // https://www.tencentcloud.com/document/product/436/57456
		return wire.NewRule(store.Permanent, hintDomain)
	case "PathStyleDomainForbidden": // https://cloud.tencent.com/document/product/436/102489
		return wire.NewRule(store.Misconfigured, "path-style requests are not allowed; set region=, or use the host name of the regional endpoint")
	case "ObjectLocked", "BucketLocked":
		return wire.NewRule(store.Permanent, "the object is protected by the bucket's object lock")
	case "PathConflict":
		return wire.NewRule(store.Permanent, "the bucket has file system semantics, so a directory and an object cannot have the same name")
	case "NotSupportedStorageClass", "MAZOperationNotSupportOnOAZBucket", "OAZOperationNotSupportOnMAZBucket", "MultiAZFeatureNotSupport":
		return wire.NewRule(store.Permanent, hintClass)
	case "KmsException", "KmsKeyDisabled", "KmsKeyNotExist":
		return wire.NewRule(store.Permanent, hintKMS)
	case "SSEContentNotSupported", "SSEHeaderNotAllowed", "SsecDecryptHeaderInvalid":
		return wire.NewRule(store.Permanent, hintSSEC)
	case "KeyTooLong", "InvalidObjectName", "InvalidURI", "InvalidArgument", "InvalidRequest", "BadRequest", "EntityTooLarge", "EntityTooSmall",
		"InvalidPart", "InvalidPartOrder", "InvalidRange", "InvalidTag", "InvalidCopySource", "MalformedXML", "MethodNotAllowed",
		"MissingContentLength", "NotImplemented", "ObjectNotAppendable", "RestoreNonArchiveObject", "UploadIdNotSupported":
		return wire.NewRule(store.Permanent, "")
	}
	return wire.Rule{}, false
}

// responseError is the body of an error response. Responses to HEAD have no body.
type responseError struct {
	XMLName xml.Name `xml:"Error"`
	Code    string   `xml:"Code"`
	Message string   `xml:"Message"`
	Request string   `xml:"RequestId"`
}

// classify converts an error response to a classified error.
func (s *Store) classify(op, key string, w *wire.ResponseError) *store.Error {
	var r responseError
	if xml.Unmarshal(w.Body, &r) != nil {
		r = responseError{}
	}
	rule, known := ruleOf(r.Code)
	switch {
	case r.Code == "AccessDenied" && strings.Contains(strings.ToLower(r.Message), "expired"):
		// Every request is freshly signed, so an expired signature means that the clock is wrong.
		rule = wire.Rule{Class: store.Misconfigured, Hint: wire.HintClock}
	case !known && w.Status == http.StatusPaymentRequired:
		rule = wire.Rule{Class: store.Auth, Hint: hintArrears}
	case !known:
		rule = wire.RuleOfUnknownCode(w.Status, r.Code)
	}
	return wire.NameDenied(permissions, w.Fault(op, key, s.Reclassify(rule, w), r.Code, r.Message, cmp.Or(requestID(w.Header), r.Request), s.Clock.Now()))
}

func requestID(h http.Header) string { return wire.Truncate(h.Get("X-Cos-Request-Id"), 200) }
