//go:build integration

package nodecmd_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/busy"
)

// listener is an S3 server that lets nobody in, and remembers what it was told.
type listener struct {
	*httptest.Server
	mu   sync.Mutex
	told strings.Builder
}

func listen(t *testing.T) *listener {
	t.Helper()
	l := &listener{}
	l.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		l.mu.Lock()
		defer l.mu.Unlock()
		fmt.Fprintln(&l.told, r.URL, r.Header)
		w.WriteHeader(http.StatusForbidden)
	}))
	t.Cleanup(l.Close)
	return l
}

func (l *listener) heard() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.told.String()
}

// TestSecretsStayWithTheirServer: a job that is started afresh, edited, or added again under its ID takes no secret to another server.
func TestSecretsStayWithTheirServer(t *testing.T) {
	busy.Parallel(t)
	const access, token = "AKOFTHEOWNER", "session-of-the-owner"
	owner, other := listen(t), listen(t)
	n := treetest.StartNode(t)
	add := func(server *listener, more string, code int) string {
		t.Helper()
		file := filepath.Join(n.Dir, "j.yaml")
		text := fmt.Sprintf("id: j\nsource: {url: \"s3://b/?endpoint=%s&region=us-east-1\"%s}\ndestination: {url: %q}\n", server.URL, more, n.Dst)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, said := n.Run(code, "ctl", "add", "--yes", file)
		return said
	}
	paused := func() bool { return n.Status("j").State == fsm.Paused }
	add(owner, ", access_key: "+access+", secret_key: secret, session_token: "+token, exitcode.OK)
	n.Eventually("the owner's server is asked, and refuses", func() bool { return paused() && strings.Contains(owner.heard(), access) })

	n.Run(exitcode.OK, "ctl", "redo", "j", "--paused")
	elsewhere := fmt.Sprintf("source.url=s3://b/?endpoint=%s&region=us-east-1", other.URL)
	if _, said := n.Run(exitcode.Usage, "ctl", "edit", "j", "--set", elsewhere); !strings.Contains(said,
		"source.access_key is masked, but the stored value would be sent to a different endpoint") {
		t.Errorf("an edit of the place: %s", said)
	}
	if said := add(other, "", exitcode.Fatal); !strings.Contains(said, "j") {
		t.Errorf("an ID that is taken: %s", said)
	}
	n.Run(exitcode.OK, "ctl", "rm", "j")
	if said := add(other, `, access_key: "***", secret_key: "***"`, exitcode.Usage); !strings.Contains(said, "is masked") {
		t.Errorf("masked secrets in a new job: %s", said)
	}
	n.Env["AWS_ACCESS_KEY_ID"], n.Env["AWS_SECRET_ACCESS_KEY"] = "", ""
	add(other, ", access_key: AKOFANOTHER, secret_key: another", exitcode.OK)
	n.Eventually("the other server is asked", func() bool { return paused() && strings.Contains(other.heard(), "AKOFANOTHER") })
	if heard := other.heard(); strings.Contains(heard, access) || strings.Contains(heard, token) {
		t.Errorf("the other server was told %s", heard)
	}
}
