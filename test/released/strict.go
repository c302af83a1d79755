package released

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
)

// strictHost is a server with rules that a job must learn. It has the buckets of Store.Server.
const strictHost = "strict.example.test"

// StrictEndpoint is the URL of a server that rejects path-style requests, and uploads of more than
// StrictMaxParts parts.
const StrictEndpoint = "http://" + strictHost

// StrictMaxParts is the maximum number of parts per upload at StrictEndpoint.
const StrictMaxParts = 3

// applyStrictRules responds to a request that breaks a rule of strictHost, and then returns nil. It
// returns any other request in path style.
func applyStrictRules(w http.ResponseWriter, r *http.Request) *http.Request {
	bucket, isVirtual := strings.CutSuffix(r.Host, "."+strictHost)
	part, _ := strconv.Atoi(r.URL.Query().Get("partNumber")) // 0 if the request is not for a part
	switch {
	case r.Host == strictHost: // as Volcengine TOS does: https://github.com/apache/opendal/issues/6549
		reject(w, r, http.StatusForbidden, "InvalidPathAccess", "Forbidden path to access server")
		return nil
	case !isVirtual:
		return r
	case part > StrictMaxParts: // as swift/common/middleware/s3api of https://github.com/openstack/swift does
		message := fmt.Sprintf("Part number must be an integer between 1 and %d, inclusive", StrictMaxParts)
		reject(w, r, http.StatusBadRequest, "InvalidArgument", message)
		return nil
	}
	r = r.Clone(r.Context())
	r.URL.Path, r.URL.RawPath = "/"+bucket+r.URL.Path, ""
	return r
}

// reject reads the body of a request, and responds with an S3 error.
func reject(w http.ResponseWriter, r *http.Request, status int, code, message string) {
	_, _ = io.Copy(io.Discard, r.Body) // The client may have disconnected.
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, message)
}
