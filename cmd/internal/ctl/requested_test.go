//go:build integration

package ctl_test

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/test/tlstest"
)

func TestClusterSealsCustomerKeys(t *testing.T) {
	const header = "X-Amz-Server-Side-Encryption-Customer-"
	keys := []string{strings.Repeat("1", 32), strings.Repeat("2", 32)}
	var mu sync.Mutex
	var used []string
	cert, fake := tlstest.SelfSigned(t), s3.New(s3.Habits{})
	url := cert.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(header+"Algorithm", r.Header.Get(header+"Algorithm"))
		if key, _ := base64.StdEncoding.DecodeString(r.Header.Get(header + "Key")); r.Method == http.MethodPut {
			mu.Lock()
			used = append(used, string(key))
			mu.Unlock()
		}
		fake.ServeHTTP(w, r)
	}), nil)
	certFile, _ := cert.Files(t)
	for name, value := range map[string]string{"AWS_CA_BUNDLE": certFile, "FIRST_KEY": keys[0], "SECOND_KEY": keys[1]} {
		t.Setenv(name, value)
	}
	n := treetest.StartNode(t)
	n.Env["BRIGADE_DST_ACCESS_KEY"], n.Env["BRIGADE_DST_SECRET_KEY"] = "access", "secret"
	dst := "s3://bkt/?region=us-east-1&endpoint=" + url

	c, err := n.Client()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	text := fmt.Sprintf(`{"source": {"url": %q}, "destination": {"url": %q, "sse_c_key": "env:FIRST_KEY"}}`, n.Src, dst)
	if _, err := c.Submit(t.Context(), []byte(text), make([]byte, 16)); err == nil || !strings.Contains(err.Error(), "nodes do not read") {
		t.Errorf("Submit(a job with a reference) = %v, want it rejected", err)
	}

	pass := func(number uint64, key string) {
		t.Helper()
		n.Eventually("the pass has succeeded", func() bool { s := n.Status("j"); return s.Pass == number && s.State == fsm.Succeeded })
		mu.Lock()
		defer mu.Unlock()
		if got := slices.Compact(used); !slices.Equal(got, []string{key}) {
			t.Errorf("pass %d wrote with the keys %q, want %q", number, got, key)
		}
		used = nil
	}
	n.Run(exitcode.OK, "ctl", "add", n.Src, dst, "--id", "j", "--dst-sse-c-key", "env:FIRST_KEY")
	pass(1, keys[0])
	n.Run(exitcode.OK, "ctl", "edit", "j", "--set", "compare=always")
	n.Run(exitcode.OK, "ctl", "run", "j")
	pass(2, keys[0])
	n.Run(exitcode.Usage, "ctl", "edit", "j", "--set", "destination.url="+strings.Replace(dst, "bkt", "other", 1),
		"--set", "destination.access_key=env:FIRST_KEY", "--set", "destination.secret_key=env:FIRST_KEY")
	n.Run(exitcode.OK, "ctl", "edit", "j", "--set", "destination.sse_c_key=env:SECOND_KEY")
	n.Run(exitcode.OK, "ctl", "run", "j")
	pass(3, keys[1])
	shown, _ := n.Run(exitcode.OK, "ctl", "look", "j")
	for _, key := range keys {
		if all := shown + n.Log.String(); strings.Contains(all, key) || strings.Contains(all, base64.StdEncoding.EncodeToString([]byte(key))) {
			t.Errorf("ctl look or the node's log shows a key:\n%s", all)
		}
	}
}

func TestComplianceLockNeedsAnAdmin(t *testing.T) {
	n := treetest.StartNode(t)
	n.Env["BRIGADE_DST_ACCESS_KEY"], n.Env["BRIGADE_DST_SECRET_KEY"] = "access", "secret"
	server := httptest.NewServer(s3.New(s3.Habits{}))
	defer server.Close()
	add := []string{"ctl", "add", n.Src, "s3://bkt/?endpoint=" + server.URL, "--lock-mode", "compliance", "--lock-until", "2100-01-01"}
	if _, errs := n.Run(exitcode.Usage, add...); !strings.Contains(errs, "--yes") {
		t.Errorf("ctl add printed %q, want a request for confirmation", errs)
	}
	add = append(add, "--yes")
	if _, errs := n.Run(exitcode.Usage, add...); !strings.Contains(errs, "allow_compliance_lock") {
		t.Errorf("ctl add --yes printed %q, want the name of the setting", errs)
	}
	n.Run(exitcode.OK, "ctl", "set", "allow_compliance_lock=on")
	n.Run(exitcode.OK, append(add, "--dry-run")...)
}

func TestWithdrawnPermissionStopsComplianceLocks(t *testing.T) {
	server := servers.StartVersityGW(t)
	if err := account.New(server).CreateBucket(t.Context(), "vault", account.Locked); err != nil {
		t.Fatal(err)
	}
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.URL.Host, _ = strings.Cut(server.URL, "://")
	}}
	var writing, withdrawn, locked atomic.Bool
	n := treetest.StartNode(t)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && strings.HasPrefix(r.URL.Path, "/vault/d/") {
			writing.Store(true)
			for !withdrawn.Load() && t.Context().Err() == nil {
				time.Sleep(time.Millisecond)
			}
			if r.URL.Query().Has("retention") {
				locked.Store(true)
			}
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	n.Env["BRIGADE_DST_ACCESS_KEY"], n.Env["BRIGADE_DST_SECRET_KEY"] = server.AccessKey, server.SecretKey
	n.Run(exitcode.OK, "ctl", "set", "allow_compliance_lock=on")
	n.Run(exitcode.OK, "ctl", "add", n.Src, "s3://vault/?region="+server.Region+"&endpoint="+front.URL, "--id", "j", "--yes",
		"--lock-mode", "compliance", "--lock-until", "2100-01-01")
	n.Eventually("the job writes", writing.Load)
	n.Run(exitcode.OK, "ctl", "set", "allow_compliance_lock=off")
	withdrawn.Store(true)
	n.Eventually("an object fails or is locked", func() bool { return locked.Load() || n.Status("j").Objects.Failed > 0 })
	if locked.Load() {
		t.Error("the job set a lock after allow_compliance_lock was turned off")
	}
}
