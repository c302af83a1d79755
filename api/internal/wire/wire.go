// Package wire holds the details of the HTTP protocol that the server and the client share, and
// that users of the client do not need.
package wire

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"
	"unicode"

	"github.com/bucketbrigade/brigade/internal/leaf/clip"
)

// The media types of requests and responses.
const (
	MediaJSON    = "application/json"
	MediaYAML    = "application/yaml"
	MediaProblem = "application/problem+json"
	MediaBytes   = "application/octet-stream"
	MediaEvents  = "text/event-stream"
	MediaText    = "text/plain" // for metrics; the parameters give the format version
)

const (
	// ProblemPrefix precedes the code in the type of a problem document.
	ProblemPrefix = "urn:brigade:problem:"
	// MaxSmall is the maximum number of bytes read from a token file or a short response.
	MaxSmall = 4 << 10
	// MaxEcho is the maximum number of bytes of a request's path or parameter that a message
	// quotes.
	MaxEcho = 160
	// NonceSize is the size of a job's nonce, and of a generated idempotency key, in bytes.
	NonceSize = 16
	// SnapshotIdleTimeout is how long a snapshot download may make no progress before it is
	// aborted.
	SnapshotIdleTimeout = 5 * time.Minute
)

// NewIdempotencyKey returns a random idempotency key.
func NewIdempotencyKey() string {
	key := make([]byte, NonceSize)
	rand.Read(key) // rand.Read never returns an error
	return hex.EncodeToString(key)
}

// DecodeProblem decodes the body of an error response into problem and returns it. If the body is
// not a problem document, it returns an error that names source instead.
func DecodeProblem(source string, resp *http.Response, body []byte, problem error) error {
	var head struct{ Type string }
	isProblem := strings.HasPrefix(resp.Header.Get("Content-Type"), MediaProblem)
	if !isProblem || json.Unmarshal(body, &head) != nil || head.Type == "" || json.Unmarshal(body, problem) != nil {
		return fmt.Errorf("%s responded with %s and does not appear to be a Brigade node", source, resp.Status)
	}
	return problem
}

// Sanitize replaces unprintable characters in text from a request, and truncates it to limit bytes.
func Sanitize(text string, limit int) string {
	text = strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return '\uFFFD'
		}
		return r
	}, text)
	return clip.Fit(text, limit, "…")
}

// Concat concatenates strings with length prefixes, so that different lists always give different
// results.
func Concat(texts ...string) (all []byte) {
	for _, text := range texts {
		all = binary.BigEndian.AppendUint64(all, uint64(len(text)))
		all = append(all, text...)
	}
	return all
}
