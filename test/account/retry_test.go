//go:build integration

package account

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
)

// failingTransport fails every request with a status, or with an error if the status is 0.
type failingTransport struct {
	status int
	bodies []string
}

func (f *failingTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	body, _ := io.ReadAll(req.Body)
	f.bodies = append(f.bodies, string(body))
	if f.status == 0 {
		return nil, errors.New("connection reset")
	}
	return &http.Response{StatusCode: f.status, Body: http.NoBody}, nil
}

func TestOnlyHarmlessRequestsAreRepeated(t *testing.T) {
	for _, c := range []struct {
		method           string
		status, attempts int
	}{
		{"GET", 0, maxAttempts}, {"HEAD", 500, maxAttempts}, {"PUT", 503, maxAttempts},
		{"GET", 200, 1}, {"GET", 501, 1}, {"PUT", 0, 1}, {"PUT", 500, 1}, {"DELETE", 500, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			server := &failingTransport{status: c.status}
			req := httptest.NewRequestWithContext(t.Context(), c.method, "/", strings.NewReader("x"))
			if resp, err := (retryingTransport{server}).RoundTrip(req); err == nil {
				resp.Body.Close()
			}
			if got, want := strings.Join(server.bodies, ""), strings.Repeat("x", c.attempts); got != want {
				t.Errorf("%s with status %d sent the bodies %q, want %q", c.method, c.status, got, want)
			}
		})
	}
}
