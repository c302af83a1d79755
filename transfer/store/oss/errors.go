package oss

import (
	"cmp"
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"net/http"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Hints for OSS errors.
const (
	hintRegion  = "set endpoint= or region= to match the bucket's region"
	hintArrears = "the account has overdue payments; pay the outstanding balance"
	hintDomain  = "the default OSS domains block this download; bind a custom domain to the bucket and set " +
		"endpoint=files.example.com and bound_domain=true"
)

// ruleOf returns the class and hint for an error code, or false if the HTTP status should decide.
// The codes are listed at https://www.alibabacloud.com/help/en/oss/user-guide/http-status-codes and
// https://www.alibabacloud.com/help/en/oss/how-to-troubleshoot-403-status-code-when-you-access-oss.
func ruleOf(code string) (wire.Rule, bool) {
	switch code {
	case "AccessDenied":
		return wire.NewRule(store.Auth, wire.HintRights)
	case "InDebt", "InDebtOverdue":
		return wire.NewRule(store.Auth, hintArrears)
	case "UserDisable", "InvalidOwnerID", "AccountProblem":
		return wire.NewRule(store.Auth, "the account is disabled or has overdue payments")
	case "AbnormalBucketOwnerStatus", "BucketDisable":
		return wire.NewRule(store.Auth, "the bucket is disabled, or its owner's account is disabled or has overdue payments")
	case "InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidAccessKey":
		return wire.NewRule(store.Auth, wire.HintKeys)
	case "SecurityTokenExpired", "InvalidSecurityToken", "SecurityTokenNotSupported", "AccessKeyIdAndSecurityTokenNotMatch":
		return wire.NewRule(store.Auth, wire.HintToken)
	case "NoSuchKey", "NoSuchUpload", "NoSuchVersion":
		return wire.NewRule(store.NotFound, "")
	case "SymlinkTargetNotExist":
		return wire.NewRule(store.NotFound, "the target of the symbolic link does not exist")
	case "NoSuchBucket", "InvalidBucketName", "SecondLevelDomainForbidden":
		return wire.NewRule(store.Misconfigured, wire.HintBucket)
	case "RequestTimeTooSkewed", "RequestExpired":
		return wire.NewRule(store.Misconfigured, wire.HintClock)
	case "SlowDown", "ServiceUnavailable", "ServiceBusy", "QpsLimitExceeded", "TooManyRequests", "RequestLimitExceeded",
		"DownloadTrafficRateLimitExceeded", "UploadTrafficRateLimitExceeded", "TrafficRateLimitExceeded", "DownloadQpsLimitExceeded":
		return wire.NewRule(store.Throttled, "")
	case "FileAlreadyExists", "PreconditionFailed", "NotModified":
		return wire.NewRule(store.Precondition, "")
	case "InternalError", "RequestTimeout", "IncompleteBody", "ConnectionTimeout", "ObjectAlreadyExists":
		return wire.NewRule(store.Transient, "")
	case "BadRequest": // retried by oss/retry/retryable_error.go in https://github.com/aliyun/alibabacloud-oss-go-sdk-v2
		return wire.NewRule(store.Transient, "")
	case "InvalidDigest", "BadDigest":
		// Our checksum headers are well-formed, so the content must differ.
		return wire.NewRule(store.Mismatch, "")
	case "StorageCapacityExceeded", "QuotaExceeded", "BucketStorageExceeded":
		return wire.NewRule(store.Full, "")
	case "InvalidObjectState":
		return wire.NewRule(store.Archived, wire.HintArchived)
	case "ApkDownloadForbidden", "ExternalRedirectForbidden":
		// https://www.alibabacloud.com/help/en/oss/user-guide/what-to-do-with-apkdownloadforbidden-reporting-an-error,
		// https://help.aliyun.com/zh/oss/support/0048-00000300
		return wire.NewRule(store.Permanent, hintDomain)
	case "FileImmutable":
		return wire.NewRule(store.Permanent, "the object is protected by the bucket's retention policy")
	case "InvalidObjectName", "InvalidArgument", "EntityTooLarge", "EntityTooSmall", "InvalidPart", "InvalidPartOrder", "FilePartNotExist",
		"FilePartStale", "FilePartInterity", "InvalidRange", "MalformedXML", "NotImplemented", "OperationNotSupported",
		"ObjectNotAppendable", "InvalidTargetType", "MethodNotAllowed", "MissingContentLength", "InvalidStorageClass":
		return wire.NewRule(store.Permanent, "")
	}
	return wire.Rule{}, false
}

// responseError is the body of an error response.
type responseError struct {
	XMLName  xml.Name `xml:"Error"`
	Code     string   `xml:"Code"`
	Message  string   `xml:"Message"`
	Endpoint string   `xml:"Endpoint"` // the bucket's correct endpoint
	EC       string   `xml:"EC"`       // a more specific error code
}

// parseResponseError parses an error response. For HEAD, the error document is in the X-Oss-Err
// header.
func parseResponseError(w *wire.ResponseError) responseError {
	var r responseError
	body := w.Body
	if text := w.Header.Get("X-Oss-Err"); len(body) == 0 && text != "" {
		if plain, err := base64.StdEncoding.DecodeString(text); err == nil {
			body = plain
		}
	}
	if xml.Unmarshal(body, &r) != nil {
		r = responseError{}
	}
	r.EC = cmp.Or(r.EC, w.Header.Get("X-Oss-Ec"))
	return r
}

// classify converts an error response to a classified error.
func (s *Store) classify(op, key string, w *wire.ResponseError) *store.Error {
	r := parseResponseError(w)
	rule, known := ruleOf(r.Code)
	switch {
	case r.Endpoint != "" && strings.Contains(r.Message, "specified endpoint"):
		rule = wire.Rule{Class: store.Misconfigured, Hint: fmt.Sprintf("the bucket is at a different endpoint; set endpoint=%s", wire.Truncate(r.Endpoint, 100))}
	case r.Code == "PublicEndpointForbidden":
		rule = wire.Rule{Class: store.Misconfigured, Hint: s.hintWaysIn()}
	case r.Code == "InvalidArgument" && strings.Contains(r.Message, "signing region"):
		rule = wire.Rule{Class: store.Misconfigured, Hint: hintRegion}
	case !known:
		rule = wire.RuleOfUnknownCode(w.Status, r.Code)
	}
	e := wire.NameDenied(permissions, w.Fault(op, key, s.Reclassify(rule, w), r.Code, r.Message, requestID(w.Header), s.Clock.Now()))
	if r.EC != "" {
		e.Err = fmt.Errorf("%w (EC %s)", e.Err, wire.Truncate(r.EC, 40))
	}
	return e
}

// hintWaysIn returns a hint that explains how an account opened since 2025-03-20 can access a
// bucket in mainland China (https://www.alibabacloud.com/help/en/oss/user-guide/0048-00000401).
func (s *Store) hintWaysIn() string {
	region := cmp.Or(s.opts.region, "REGION")
	return "accounts opened since 2025-03-20 cannot access their buckets through the public endpoint: bind a custom domain to the bucket and set " +
		"endpoint=files.example.com, bound_domain=true and region=" + region +
		"; the domain needs its own certificate, or http:// in the endpoint" +
		"; or, from within the region, set endpoint=oss-" + region + "-internal" + vendorDomain
}

func requestID(h http.Header) string { return wire.Truncate(h.Get("X-Oss-Request-Id"), 200) }
