//go:build integration

package ctl_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestOldFilesDuringAnUpgrade: a node of the version before refuses keys that it does not know. Whoever brings a file of an old tool has not typed them, so
// that the job begins without, and the command says how it gets them later. What somebody typed is refused.
func TestOldFilesDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	addr, err := client.ReadAddr(n.Data)
	if err != nil {
		t.Fatal(err)
	}
	node, err := url.Parse("http://" + addr)
	if err != nil {
		t.Fatal(err)
	}
	pass := httputil.NewSingleHostReverseProxy(node)
	var unknown atomic.Value // the text of the key that the node rejects
	unknown.Store(`"schedule":`)
	before := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}
		if bytes.Contains(body, []byte(unknown.Load().(string))) {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusUnprocessableEntity)
			fmt.Fprintf(w, `{"type":"urn:brigade:problem:%s","title":"the job's description is wrong","status":422,"detail":"job:1:9: schedule: is not supported by this version"}`, client.CodeInvalidJob)
			return
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		pass.ServeHTTP(w, r)
	}))
	t.Cleanup(before.Close)
	n.Env["BRIGADE_ADDR"], n.Env["BRIGADE_TOKEN_FILE"] = before.Listener.Addr().String(), client.LocalTokenFile(n.Data)

	file := filepath.Join(n.Dir, "job.cfg")
	text := fmt.Sprintf("jobName=nightly\nisIncremental=true\nincrementalModeInterval=86400\nsrcType=local\nsrcPrefix=%s/\ndestType=nas\ndestMountDir=%s/\n", n.Src, n.Dst)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	_, errs := n.Run(exitcode.Usage, "ctl", "add", file, "--every", "1h")
	output.Contains(t, "what was typed", errs, "schedule: is not supported by this version")
	_, errs = n.Run(exitcode.OK, "ctl", "add", file)
	output.Contains(t, "the file", errs, "some nodes have not been upgraded", "brigade ctl edit nightly --set schedule.every=24h")
	n.Reaches("nightly", fsm.Succeeded)

	// A node that lacks only the newest keys still gets the schedule.
	unknown.Store(`"md5_hex":`)
	treetest.Rewrite(t, filepath.Join(n.Dir, "sys.properties"), "workerRecordMd5=true\n")
	treetest.Rewrite(t, file, strings.NewReplacer("nightly", "summed", n.Dst, n.Dst+"2").Replace(text))
	_, errs = n.Run(exitcode.OK, "ctl", "add", file)
	output.Contains(t, "the file", errs, "brigade ctl edit summed --set preserve.md5_hex=true\n")
	n.Reaches("summed", fsm.Waiting)
}
