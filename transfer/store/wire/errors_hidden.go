package wire

import (
	"bytes"
	"context"
	"encoding/xml"
	"io"
	"net/http"
	"strings"
)

// A server may send status 200 before it has done the work, and then report a failure in the body
// (https://docs.aws.amazon.com/AmazonS3/latest/API/API_CompleteMultipartUpload.html). The client gives such a
// response the status of an error as soon as it arrives, so that no caller and no Pacer sees a success.

type documentKey struct{}

// ForDocument returns a context for a GET request whose response is a document of the API. The response to
// any other GET request is never examined, because an object may contain anything.
func ForDocument(ctx context.Context) context.Context {
	return context.WithValue(ctx, documentKey{}, true)
}

// mayHideError reports whether a successful response could be an error document.
func mayHideError(req *http.Request, resp *http.Response) bool {
	switch {
	case resp.StatusCode != http.StatusOK, resp.Body == http.NoBody:
		return false
	case strings.Contains(resp.Header.Get("Content-Type"), "json"): // See Caller.Failed.
		return false
	}
	return req.Method != http.MethodGet || req.Context().Value(documentKey{}) != nil
}

// exposeError corrects the status of a response whose root element is Error. The body remains complete.
func exposeError(resp *http.Response) {
	var examined bytes.Buffer
	d := xml.NewDecoder(io.TeeReader(Bounded(resp.Body), &examined))
	if root := rootOf(d); root.Name.Local == "Error" {
		var failure struct{ Code string }
		_ = d.DecodeElement(&failure, &root) // It is an error even without a code.
		resp.StatusCode = statusOfCode(failure.Code)
	}
	resp.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(&examined, resp.Body), resp.Body}
}

// statusOfCode returns the status that stands for an error code.
func statusOfCode(code string) int {
	switch {
	case MeansSlowDown(code):
		return http.StatusServiceUnavailable
	case strings.HasPrefix(code, "NoSuch"):
		return http.StatusNotFound
	}
	return http.StatusInternalServerError
}

// MeansSlowDown reports whether an error code of the S3 API asks the client to send fewer requests.
func MeansSlowDown(code string) bool {
	switch code {
	case "SlowDown", "SlowDownRead", "SlowDownWrite", "ServiceUnavailable", "Throttling", "ThrottlingException",
		"RequestLimitExceeded", "TooManyRequests", "BandwidthLimitExceeded", "ServerBusy":
		return true
	}
	return false
}
