//go:build integration && linux

package gate

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/needs"
)

// breakpoint is a moment at which the program of --switch-with waits for the test.
type breakpoint struct {
	name   string // for example, "before hold" or "after switch"
	code   string // the exit code of the step; "" before it
	time   time.Time
	resume chan<- bool // false makes the program exit at once, as if it had been killed
}

// withBreakpoints returns a program that runs another one, and stops before and after each step.
func withBreakpoints(t *testing.T, program string) (path string, reached <-chan breakpoint) {
	t.Helper()
	breakpoints := make(chan breakpoint, 100)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		resume := make(chan bool, 1)
		breakpoints <- breakpoint{r.FormValue("name"), r.FormValue("code"), time.Now(), resume}
		select {
		case ok := <-resume:
			if ok {
				return
			}
		case <-t.Context().Done():
		}
		w.WriteHeader(http.StatusGone)
	}))
	t.Cleanup(server.Close)
	path = filepath.Join(t.TempDir(), "switch")
	writeScript(t, path, fmt.Sprintf(`stop() { '%s' -sf --noproxy '*' "%s/?$1" || exit 1; }
stop "name=before+$1"
'%s' "$@"
code=$?
stop "name=after+$1&code=$code"
exit $code`, needs.Tool(t, "curl", "curl"), server.URL, program))
	return path, breakpoints
}
