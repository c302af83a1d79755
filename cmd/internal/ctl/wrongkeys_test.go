//go:build integration

package ctl_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestAddWithWrongKeys: the refusal has the store's class. The answer is that of
// https://docs.aws.amazon.com/AmazonS3/latest/API/ErrorResponses.html.
func TestAddWithWrongKeys(t *testing.T) {
	t.Parallel()
	s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		_, _ = io.WriteString(w, "<Error><Code>InvalidAccessKeyId</Code></Error>")
	}))
	defer s3.Close()
	n := treetest.StartNode(t)
	file := filepath.Join(n.Dir, "wrong.yaml")
	text := fmt.Appendf(nil, "id: wrong\nsource: {url: %q}\ndestination: {url: %q, access_key: a, secret_key: hidden-secret}\n", n.Src, "s3://bucket/?region=r&endpoint="+s3.URL)
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	out, _ := n.Run(exitcode.Fatal, "ctl", "add", file, "--json")
	output.Contains(t, "stdout", out, `"class":"auth"`, "; wrong was not submitted; check the destination's credentials")
	if strings.Contains(out, "--yes") {
		t.Errorf("ctl add printed %q, want no advice to use --yes", out)
	}
}
