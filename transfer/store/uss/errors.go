package uss

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Hints for USS errors.
const (
	hintOperator = wire.HintUSSPassword
	hintGiven    = wire.HintUSSOperator
	hintRights   = "the operator does not have permission for this operation; grant read, write or delete permission in the console"
	hintBlocked  = "UPYUN has blocked access; check the console"
	hintBucket   = "check the service name; use the name shown in the console, not a domain"
	hintNames    = "a directory has the same name as this file, or a file has the same name as one of its parent " +
		"directories; USS does not allow both"
)

// Error codes that get special handling.
const (
	codeFolderExists = 40600002
	codePartExists   = 40011062
	codePartTwice    = 40001031 // the current table's equivalent of codePartExists
)

// rules maps error codes to their class and hint (https://help.upyun.com/knowledge-base/errno/).
// Other codes are classified by HTTP status. Upload errors have two series of codes: 400010xx in
// UPYUN's current table, and 400110xx in the one from 2017
// (http://support.upyun.com/hc/kb/article/148184/).
var rules = map[int]wire.Rule{
	40100001: {Class: store.Misconfigured, Hint: "a proxy is removing the Date header"},
	40100002: {Class: store.Misconfigured, Hint: wire.HintClock},
	40100003: {Class: store.Auth, Hint: hintOperator},
	40100004: {Class: store.Misconfigured, Hint: "a proxy is removing the Authorization header"},
	40100005: {Class: store.Auth, Hint: hintOperator},
	40100006: {Class: store.Auth, Hint: hintGiven},
	40100007: {Class: store.Auth, Hint: hintBlocked},
	40100008: {Class: store.Auth, Hint: hintBlocked},
	40100009: {Class: store.Auth, Hint: hintOperator},
	40100010: {Class: store.Auth, Hint: hintOperator},
	40100011: {Class: store.Auth, Hint: hintBlocked},
	40100012: {Class: store.Misconfigured, Hint: hintBucket},
	40100013: {Class: store.Auth, Hint: hintBlocked},
	40100014: {Class: store.Misconfigured, Hint: "the service has been deleted"},
	40100015: {Class: store.Full, Hint: "the service is read-only"},
	40100016: {Class: store.Misconfigured, Hint: wire.HintClock},
	40100017: {Class: store.Auth, Hint: hintRights},

	40000003: {Class: store.Misconfigured, Hint: hintBucket},
	40001001: {Class: store.Mismatch},
	40001023: {Class: store.NotFound},
	40001034: {Class: store.Mismatch},
	40001035: {Class: store.NotFound},
	40001045: {Class: store.NotFound},
	40001046: {Class: store.Mismatch},
	40001055: {Class: store.Transient}, // another client wrote the file concurrently
	40000006: {Class: store.Mismatch},
	40011056: {Class: store.NotFound},
	40011058: {Class: store.NotFound},
	40011059: {Class: store.Mismatch},
	40300001: {Class: store.Permanent},
	40300002: {Class: store.Permanent},
	40300003: {Class: store.Permanent},
	40300004: {Class: store.Full, Hint: "the service is out of storage space"},
	40300005: {Class: store.Permanent, Hint: "the directory is not empty"},
	40300006: {Class: store.Misconfigured, Hint: wire.HintClock},
	40300007: {Class: store.Mismatch},
	40300008: {Class: store.Permanent},
	40300009: {Class: store.Permanent},
	40300010: {Class: store.Permanent, Hint: "the service does not allow this file type"},
	40300011: {Class: store.Auth, Hint: hintRights},
	40300015: {Class: store.Permanent, Hint: hintNames},
	40300018: {Class: store.Permanent, Hint: "the service accepts only images"},
	40300024: {Class: store.Permanent},
	40300025: {Class: store.Permanent},
	40300027: {Class: store.Permanent},
	40300028: {Class: store.Misconfigured, Hint: wire.HintClock},
	40600001: {Class: store.Permanent, Hint: hintNames},
	40600002: {Class: store.Permanent, Hint: hintNames},
}

// ruleOf returns the class and hint for an error, based on its code, message and HTTP status.
func ruleOf(code int, message string, status int) wire.Rule {
	if rule, known := rules[code]; known && code != 40600001 {
		return rule
	}
	switch text := strings.ToLower(message); {
	case strings.Contains(text, "md5") && strings.Contains(text, "not match"):
		return wire.Rule{Class: store.Mismatch} // UPYUN's FAQ says that 406 can also mean this
	case code == 40600001, status == http.StatusNotAcceptable:
		return rules[40600001]
	case code/100000 == 503:
		return wire.Rule{Class: store.Transient} // these are all internal errors; throttling uses 429
	case status == http.StatusUnauthorized && code == 0:
		// a response to HEAD has no error code
		return wire.Rule{Class: store.Auth, Hint: wire.HintUSSAccess}
	case code != 0:
		return wire.RuleOfUnknownCode(status, strconv.Itoa(code))
	}
	return wire.RuleOfStatus(status)
}

// responseError is the body of an error response.
type responseError struct {
	Message string      `json:"msg"`
	Code    json.Number `json:"code"`
	ID      string      `json:"id"`
}

// parseResponseError parses an error response. A response to HEAD has no body, so the code may come
// from a header.
func parseResponseError(w *wire.ResponseError) (r responseError, code int) {
	if json.Unmarshal(w.Body, &r) != nil {
		r = responseError{}
	}
	r.Code = cmp.Or(r.Code, json.Number(w.Header.Get("X-Error-Code")))
	code, err := strconv.Atoi(r.Code.String())
	if err != nil || code < 0 {
		return r, 0
	}
	return r, code
}

// classify converts an error response to a classified error.
func (s *Store) classify(op, key string, w *wire.ResponseError) *store.Error {
	r, code := parseResponseError(w)
	text := ""
	if code != 0 {
		text = strconv.Itoa(code)
	}
	e := w.Fault(op, key, ruleOf(code, r.Message, w.Status), text, r.Message, cmp.Or(r.ID, requestID(w.Header)), s.now())
	if e.Hint == hintRights {
		return permissions.Deny(e)
	}
	return wire.NameDenied(permissions, e)
}

// codeOf returns the numeric USS error code, or 0 if there is none.
func codeOf(e *store.Error) int {
	code, err := strconv.Atoi(e.Code)
	if err != nil {
		return 0
	}
	return code
}

// hasCode reports whether err has the given USS error code.
func hasCode(err error, code int) bool {
	var e *store.Error
	return errors.As(err, &e) && codeOf(e) == code
}

func requestID(h http.Header) string { return wire.Truncate(h.Get("X-Request-Id"), 200) }
