package s3

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/smithy-go"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// hintRegion is the hint for errors caused by a wrong region.
const hintRegion = "set region= to the bucket's region"

// hintRequestSize is the hint for content that is rejected with status 413.
const hintRequestSize = "the server or its proxy limits the size of a request; raise that limit"

// ruleOf returns the class and hint for an error code, or false if the HTTP status should decide.
// It covers the codes at https://docs.aws.amazon.com/AmazonS3/latest/API/ErrorResponses.html and
// those of versitygw, MinIO and Ceph.
func ruleOf(code string) (wire.Rule, bool) {
	if rejectsPathStyle(code) {
		return wire.NewRule(store.Misconfigured, hintPathStyle)
	}
	if wire.MeansSlowDown(code) {
		return wire.NewRule(store.Throttled, "")
	}
	switch code {
	case "AccessDenied", "AllAccessDisabled", "UnauthorizedAccess", "Forbidden":
		return wire.NewRule(store.Auth, wire.HintRights)
	case "SignatureDoesNotMatch":
		return wire.NewRule(store.Auth, wire.HintSecret)
	case "InvalidAccessKeyId", "InvalidSecurity", "XAdminUserNotFound", "AuthorizationQueryParametersError":
		return wire.NewRule(store.Auth, wire.HintKeys)
	case "ExpiredToken", "InvalidToken", "InvalidTokenId", "TokenRefreshRequired":
		return wire.NewRule(store.Auth, wire.HintToken)
	case "NoSuchKey", "NoSuchUpload", "NoSuchVersion", "NotFound":
		return wire.NewRule(store.NotFound, "")
	case "NoSuchBucket", "InvalidBucketName", "InvalidBucketState":
		return wire.NewRule(store.Misconfigured, wire.HintBucket)
	case "PermanentRedirect", "TemporaryRedirect", "Redirect", "AuthorizationHeaderMalformed", "IllegalLocationConstraintException", "InvalidRegion",
		"IncorrectRegion": // The last is Qiniu's.
		return wire.NewRule(store.Misconfigured, hintRegion)
	case "RequestTimeTooSkewed", "RequestExpired":
		return wire.NewRule(store.Misconfigured, wire.HintClock)
	case "PreconditionFailed":
		return wire.NewRule(store.Precondition, "")
	case "ConditionalRequestConflict", "OperationAborted", "RequestTimeout", "IncompleteBody", "InternalError", "InternalFailure":
		return wire.NewRule(store.Transient, "")
	case "BadDigest", "XAmzContentChecksumMismatch", "XAmzContentSHA256Mismatch", "ContentSHA256Mismatch",
		"InvalidDigest": // Garage; the MD5s that we send are always well-formed
		return wire.NewRule(store.Mismatch, "")
	case "QuotaExceeded", "InsufficientCapacity", "XMinioStorageFull", "XMinioAdminBucketQuotaExceeded", "StorageFull",
		"DiskFull", "ReadOnly", "XMinioReadOnly", "EntityQuotaExceeded":
		return wire.NewRule(store.Full, "")
	case "KeyTooLong", "KeyTooLongError", "InvalidArgument", "InvalidURI", "XMinioInvalidObjectName", "InvalidObjectName",
		"EntityTooLarge", "EntityTooSmall", "ObjectParentIsFile", "XMinioParentIsObject", "XMinioObjectExistsAsDirectory",
		"ObjectExistsAsDirectory", "DirectoryObjectContainsData", "InvalidStorageClass", "InvalidPart", "InvalidPartOrder",
		"InvalidRequest", "MetadataTooLarge", "NotImplemented", "MalformedXML", "InvalidRange",
		"MissingContentLength", "MethodNotAllowed", "ObjectLocked":
		return wire.NewRule(store.Permanent, "")
	case "InvalidObjectState":
		return wire.NewRule(store.Archived, wire.HintArchived)
	case "AccessControlListNotSupported":
		return wire.NewRule(store.Permanent, "the bucket does not allow ACLs; turn off preserve.acl")
	case "PublicEndpointForbidden": // https://www.alibabacloud.com/help/en/oss/user-guide/0048-00000401
		return wire.NewRule(store.Misconfigured, "accounts opened at Alibaba Cloud since 2025-03-20 cannot access their buckets through the public endpoint: use oss:// with "+
			"bound_domain=true, or use the -internal endpoint from within the region")
	case "InDebt", "InDebtOverdue", "InArrearOrInsufficientBalance":
		// These codes come from Alibaba and Huawei
		// (https://support.huaweicloud.com/api-obs/obs_errorcode_0002.md).
		return wire.NewRule(store.Auth, "the account has overdue payments; pay the outstanding balance")
	case "AccountProblem", "UserDisable", "FrozenUserId", "DeregisterUserId":
		// used by Amazon, Alibaba and Huawei
		return wire.NewRule(store.Auth, "the account is disabled or has overdue payments")
	case "ApkDownloadForbidden":
		return wire.NewRule(store.Permanent, "the provider's public endpoints block downloads of app packages; use oss:// with bound_domain=true")
	case "DownloadForbidden": // https://www.tencentcloud.com/document/product/436/57456
		return wire.NewRule(store.Permanent, "the provider's public endpoints block downloads of app packages; use cos:// with bound_domain=true")
	case "GlacierExpeditedRetrievalNotAvailable":
		return wire.NewRule(store.Throttled, "no capacity is currently available for restore.speed: Expedited; Standard is always available")
	}
	return wire.Rule{}, false
}

// responseError is a parsed error response.
type responseError struct {
	status  int
	code    string
	message string
	body    []byte
	header  http.Header
	sent    http.Header // the request's headers; nil if they are unknown
	region  string      // the bucket's region, if the response names it
}

// skewed reports whether a 403 without a body, such as a response to HEAD, may be due to clock
// skew. Amazon allows 15 minutes in either direction (see RequestTimeTooSkewed in
// https://docs.aws.amazon.com/AmazonS3/latest/API/ErrorResponses.html).
func (r *responseError) skewed(now time.Time) bool {
	server := wire.Date(r.header.Get("Date"))
	return r.code == "" && r.status == http.StatusForbidden && !server.IsZero() && server.Sub(now).Abs() > 14*time.Minute
}

// parseResponseError extracts the code, message and region from an error response.
func parseResponseError(w *wire.ResponseError) *responseError {
	r := &responseError{status: w.Status, body: w.Body, header: w.Header, sent: w.Sent(), region: w.Header.Get("X-Amz-Bucket-Region")}
	var doc struct {
		XMLName xml.Name `xml:"Error"`
		Code    string   `xml:"Code"`
		Message string   `xml:"Message"`
		Region  string   `xml:"Region"`
	}
	if xml.Unmarshal(w.Body, &doc) == nil {
		r.code, r.message, r.region = doc.Code, doc.Message, cmp.Or(doc.Region, r.region)
	}
	if m := expectedRegion.FindStringSubmatch(r.message); m != nil {
		r.region = m[1]
	}
	if to, err := url.Parse(w.Header.Get("Location")); r.region == "" && err == nil && amazonHost.MatchString(normalHost(to)) {
		r.region = amazonRegionInHost(normalHost(to))
	}
	return r
}

// expectedRegion extracts the correct region from an AuthorizationHeaderMalformed message.
var expectedRegion = lazyre.New(`expecting '([A-Za-z0-9_-]{1,64})'`)

// classify converts an error response to a classified error.
func (s *Store) classify(op, key string, r *responseError) *store.Error {
	rule, known := ruleOf(r.code)
	if !known {
		rule = wire.RuleOfUnknownCode(r.status, r.code)
	}
	if r.status == http.StatusRequestEntityTooLarge && (op == "put" || op == opUploadPart) {
		rule.Hint = hintRequestSize
	}
	if r.code == "AccessDenied" {
		rule.Hint = cmp.Or(r.hintOfWrongKeys(), rule.Hint)
	}
	rule = s.explainEncryption(op, r, rule)
	redirected := mayBeMisrouted(r.status) && r.status != http.StatusBadRequest
	elsewhere := r.status == http.StatusMovedPermanently || r.region != s.currentRegion() || r.region != s.region && rule.Hint == hintRegion
	switch region := wire.Truncate(r.region, 64); {
	case s.aws && r.status == http.StatusTemporaryRedirect:
		// DNS does not know a new bucket yet (https://docs.aws.amazon.com/AmazonS3/latest/API/RESTRedirect.html).
		rule = wire.Rule{Class: store.Transient}
	case region != "" && elsewhere && mayBeMisrouted(r.status):
		// The store would have followed the bucket if this endpoint could reach it.
		rule = wire.Rule{Class: store.Misconfigured, Hint: "set region=" + region + ", and use an endpoint in that region"}
		r.message = fmt.Sprintf("the bucket is in region %q", region)
	case redirected && r.header.Get("Location") != "":
		rule = wire.RuleOfStatus(r.status)
	}
	if (rule.Cause() == wire.CauseClock || r.skewed(s.now())) && s.clock.Correct(r.header) {
		rule = wire.Rule{Class: store.Transient, Hint: wire.HintCorrected}
	}
	rule = s.creds.signing().Reclassify(rule, r.sent)
	w := wire.ResponseError{Status: r.status, Header: r.header}
	return wire.NameDenied(s.permissions(), w.Fault(op, key, rule, r.code, r.message, requestID(r.header), s.now()))
}

// hintOfWrongKeys returns the hint for wrong keys that Garage reports as AccessDenied, or "".
func (r *responseError) hintOfWrongKeys() string {
	switch {
	case r.mentions("forbidden: invalid signature"):
		return wire.HintSecret
	case r.mentions("forbidden: no such key"):
		return wire.HintKeys
	}
	return ""
}

func requestID(h http.Header) string { return cmp.Or(h.Get("X-Amz-Request-Id"), h.Get("X-Request-Id")) }

// wrap classifies an error from the SDK or the transport.
func (s *Store) wrap(ctx context.Context, op, key string, err error) error {
	if err == nil {
		return nil
	}
	var api smithy.APIError
	if ctx.Err() == nil && errors.As(err, &api) {
		r := &responseError{code: api.ErrorCode(), message: api.ErrorMessage(), header: http.Header{}}
		if response, ok := errors.AsType[*awshttp.ResponseError](err); ok && response.HTTPResponse() != nil {
			r.status, r.header = response.HTTPStatusCode(), response.HTTPResponse().Header
			r.region = r.header.Get("X-Amz-Bucket-Region")
			if req := response.HTTPResponse().Request; req != nil {
				r.sent = req.Header
			}
		}
		return s.classify(op, key, r)
	}
	return wire.Wrap(ctx, op, key, causeError(err))
}

// causeError strips the SDK's wrappers from err and returns the underlying cause.
func causeError(err error) error {
	if errors.Is(err, wire.ErrCredentials) {
		return err // the full message shows which credential source failed
	}
	var send interface{ ConnectionError() bool }
	var op *smithy.OperationError
	for errors.As(err, &op) {
		err = op.Err
	}
	if errors.As(err, &send) {
		if inner := errors.Unwrap(send.(error)); inner != nil {
			return inner
		}
	}
	return err
}
