package gs

import (
	"encoding/json"
	"encoding/xml"
	"net/http"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

const (
	hintToken   = wire.HintGoogleToken
	hintBucket  = "check the bucket name"
	hintUniform = "the bucket uses uniform bucket-level access, so objects cannot have ACLs; turn off preserve.acl"
	hintHeld    = "the object is protected by a hold or by the bucket's retention policy"
	hintPayer   = "the bucket has Requester Pays enabled; set user_project=PROJECT to the project to bill"
	hintQuota   = "the project's quota is exhausted; raise the quota or lower the request rate"
)

// ruleOf returns the class and hint for a JSON API reason or an XML API code, or false if the HTTP
// status should decide (https://cloud.google.com/storage/docs/json_api/v1/status-codes,
// https://cloud.google.com/storage/docs/xml-api/reference-status).
func ruleOf(code string) (wire.Rule, bool) {
	switch code {
	case "authError", "required", "AuthenticationRequired", "ExpiredToken", "InvalidToken", "InvalidSecurity", "MissingSecurityHeader":
		return wire.NewRule(store.Auth, hintToken)
	case "forbidden", "insufficientPermissions", "AccessDenied", "InsufficientPermissions":
		return wire.NewRule(store.Auth, wire.HintRights)
	case "accountDisabled", "AccountProblem", "BillingDisabled", "billingNotEnabled", "UserAccountProblem", "ProjectAccountProblem":
		return wire.NewRule(store.Auth, "the account or the billing of the project is disabled")
	case "rateLimitExceeded", "userRateLimitExceeded", "SlowDown", "TooManyRequests", "ServiceUnavailable", "usageLimits":
		return wire.NewRule(store.Throttled, "")
	case "quotaExceeded", "dailyLimitExceeded", "QuotaExceeded":
		return wire.NewRule(store.Throttled, hintQuota)
	case "userProjectMissing", "UserProjectMissing", "userProjectAccountProblem", "UserProjectAccountProblem", "userProjectInvalid",
		"UserProjectInvalid", "userProjectAccessDenied", "UserProjectAccessDenied":
		return wire.NewRule(store.Misconfigured, hintPayer)
	case "conditionNotMet", "PreconditionFailed":
		return wire.NewRule(store.Precondition, "")
	case "NoSuchBucket", "InvalidBucketName":
		return wire.NewRule(store.Misconfigured, hintBucket)
	case "NoSuchKey", "NoSuchUpload":
		return wire.NewRule(store.NotFound, "")
	case "BadDigest", "InvalidDigest":
		// Our checksums are well-formed, so the content must differ.
		return wire.NewRule(store.Mismatch, "")
	case "retentionPolicyNotMet", "RetentionPolicyNotMet", "objectUnderActiveHold", "ObjectUnderActiveHold", "softDeleted":
		return wire.NewRule(store.Permanent, hintHeld)
	case "backendError", "internalError", "InternalError", "RequestTimeout", "IncompleteBody", "uploadBrokenConnection":
		return wire.NewRule(store.Transient, "")
	}
	return wire.Rule{}, false
}

// responseError is the content of an error response.
type responseError struct {
	Code    string // the reason in the JSON API, or the code in the XML API
	Message string
}

// parseResponseError parses an error response from either API.
func parseResponseError(w *wire.ResponseError) responseError {
	var j struct {
		Error struct {
			Message string `json:"message"`
			Errors  []struct {
				Reason  string `json:"reason"`
				Message string `json:"message"`
			} `json:"errors"`
		} `json:"error"`
	}
	if json.Unmarshal(w.Body, &j) == nil && (j.Error.Message != "" || len(j.Error.Errors) > 0) {
		r := responseError{Message: j.Error.Message}
		if len(j.Error.Errors) > 0 {
			r.Code = j.Error.Errors[0].Reason
		}
		return r
	}
	var x struct {
		XMLName xml.Name `xml:"Error"`
		Code    string   `xml:"Code"`
		Message string   `xml:"Message"`
		Details string   `xml:"Details"`
	}
	if xml.Unmarshal(w.Body, &x) != nil {
		return responseError{}
	}
	return responseError{Code: x.Code, Message: strings.TrimSpace(x.Message + " " + x.Details)}
}

// ruleOfMessage recognizes errors that can be identified only by their message.
func ruleOfMessage(status int, text string) (wire.Rule, bool) {
	text = strings.ToLower(text)
	switch {
	case strings.Contains(text, "bucket does not exist"):
		return wire.NewRule(store.Misconfigured, hintBucket)
	case status == http.StatusBadRequest && strings.Contains(text, "match calculated"):
		return wire.NewRule(store.Mismatch, "")
	case status == http.StatusBadRequest && strings.Contains(text, "uniform bucket-level access"):
		return wire.NewRule(store.Permanent, hintUniform)
	case status == http.StatusBadRequest && strings.Contains(text, "requester pays"):
		return wire.NewRule(store.Misconfigured, hintPayer)
	}
	return wire.Rule{}, false
}

// classify converts an error response to a classified error.
func (s *Store) classify(op, key string, w *wire.ResponseError) *store.Error {
	parsed := parseResponseError(w)
	rule, known := ruleOfMessage(w.Status, parsed.Message)
	if !known {
		if rule, known = ruleOf(parsed.Code); !known {
			rule = wire.RuleOfUnknownCode(w.Status, parsed.Code)
		}
	}
	if w.Status == http.StatusUnauthorized {
		rule = wire.Rule{Class: store.Auth, Hint: hintToken}
		switch {
		case s.tokens.Load().keys.Rejected(w.Sent(), true):
			rule = wire.Rule{Class: store.Transient, Hint: "a new access token will be requested"}
		case w.Sent().Get("Authorization") == "":
			rule.Hint = "the bucket is not public; provide credentials"
		}
	}
	return wire.NameDenied(permissions, w.Fault(op, key, rule, parsed.Code, parsed.Message, requestID(w.Header), s.now()))
}

func requestID(h http.Header) string { return wire.Truncate(h.Get("X-Guploader-Uploadid"), 200) }
