package wire

import (
	"bytes"
	"encoding/base64"
	"io"
	"net/http"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/internal/leaf/redact"
)

// keyName extracts the access key ID from each vendor's Authorization header, and signaturePart
// extracts the signature at its end.
var (
	keyName       = lazyre.New(`(?:Credential=|^AWS |^OSS |^OBS |^Qiniu |^UpToken |^UPYUN |q-ak=|^bce-auth-v[0-9]+/)([^/:&, ]+)`)
	signaturePart = lazyre.New(`(?i)(?:signature=|^bce-auth-v[0-9]+/.*/|^[a-z]+ [^ :]+:)([^&, ]+)$`)
)

// SecretsOf collects the credentials and signatures in a request, and adds them to the given values.
func SecretsOf(req *http.Request, values ...string) *redact.Secrets {
	for name, given := range req.Header {
		switch {
		case name == "Authorization":
			for _, value := range given {
				values = append(values, authorizationParts(value)...)
			}
		case redact.IsSecretHeader(name) && !strings.Contains(name, "-Meta-"):
			// user metadata is never a credential, whatever its name
			values = append(values, given...)
		}
	}
	for name, given := range req.URL.Query() {
		if redact.IsSecretParameter(name) {
			values = append(values, given...)
		}
	}
	return redact.New(values...)
}

// authorizationParts returns the parts of an Authorization header that a response might echo
// separately.
func authorizationParts(value string) []string {
	scheme, token, _ := strings.Cut(value, " ")
	parts := []string{value, token}
	for _, part := range []*lazyre.Regexp{keyName, signaturePart} {
		if found := part.FindStringSubmatch(value); found != nil {
			parts = append(parts, found[1])
		}
	}
	if login, err := base64.StdEncoding.DecodeString(token); err == nil && strings.EqualFold(scheme, "Basic") {
		_, password, _ := strings.Cut(string(login), ":")
		parts = append(parts, string(login), password)
	}
	return parts
}

// redactResponse removes the request's credentials from a response. Servers echo them in error
// messages, which anyone who can view the job gets to see. It does not alter successful reads,
// which contain object data, or the upload IDs that later requests need. It also skips a 404
// response to HEAD, which carries no message and occurs for every new object.
func redactResponse(req *http.Request, resp *http.Response) {
	reads := req.Method == http.MethodGet || req.Method == http.MethodHead
	if resp.StatusCode < 300 && (reads || resp.ContentLength == 0 || createsUpload(req)) || resp.StatusCode == http.StatusNotFound && req.Method == http.MethodHead {
		return
	}
	if resp.StatusCode >= 300 {
		secrets := SecretsOf(req)
		for _, values := range resp.Header {
			for i, value := range values {
				values[i] = secrets.HideText(value)
			}
		}
	}
	resp.Body = &redactedBody{ReadCloser: resp.Body, req: req, isError: resp.StatusCode >= 300}
}

// createsUpload reports whether req starts a multipart upload. The returned upload ID may contain
// the access key ID.
func createsUpload(req *http.Request) bool {
	return req.Method == http.MethodPost && (req.URL.Query().Has("uploads") || strings.HasSuffix(req.URL.Path, "/uploads"))
}

// redactedBody is a response body with the request's credentials removed. The first Read buffers
// the whole body, because a secret could span two reads.
type redactedBody struct {
	io.ReadCloser
	req     *http.Request
	isError bool
	text    *bytes.Reader
	err     error
}

// Read implements io.Reader.
func (b *redactedBody) Read(p []byte) (int, error) {
	if b.text == nil {
		var text []byte
		response := io.Reader(Bounded(b.ReadCloser))
		if b.isError {
			response = io.LimitReader(b.ReadCloser, maxErrorBody)
		}
		text, b.err = io.ReadAll(response)
		switch {
		case len(text) == 0:
		case b.isError:
			text = SecretsOf(b.req).Hide(text)
		default:
			text = SecretsOf(b.req).HideWhole(text)
		}
		b.text = bytes.NewReader(text)
	}
	n, err := b.text.Read(p)
	if err != nil && b.err != nil {
		err = b.err
	}
	return n, err
}
