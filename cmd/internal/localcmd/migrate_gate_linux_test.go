//go:build integration

package localcmd_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/cmd/internal/localcmd"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/gate"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/servers"
)

// gatedPair is two servers behind HAProxy. The old one has the bucket data.
type gatedPair struct {
	*treetest.Bench
	src, dst   *servers.S3Server
	old, fresh *account.Client
	gate       *gate.Gate
	from, to   string
	program    string
}

func newGatedPair(t *testing.T) *gatedPair {
	t.Parallel()
	p := &gatedPair{Bench: treetest.NewBench(t), src: servers.StartMinIO(t)}
	dst, err := servers.RunMinIO(t.TempDir(), p.src.AccessKey, p.src.SecretKey)
	mustSucceed(t, err)
	t.Cleanup(func() { dst.Stop() })
	p.dst, p.old, p.fresh = dst, account.New(p.src), account.New(dst)
	p.from, p.to = serverPair(p.Bench, p.src, dst, "")
	p.gate = gate.Start(t, gate.Options{Old: p.src.URL, New: dst.URL})
	p.program = p.gate.Program
	mustSucceed(t, p.old.CreateBucket(t.Context(), "data", account.Unversioned))
	_, err = p.old.Put(t.Context(), "data", "key", account.Object{Data: []byte("1")})
	mustSucceed(t, err)
	return p
}

func (p *gatedPair) migrate(code int, from, to string, more ...string) (stdout, stderr string) {
	args := []string{"migrate", from, to, "--watch", "--switch-with", p.program, "--switch-deadline", "30s", "-o", filepath.Join(p.Dir, "r.html")}
	return p.Run(code, append(args, more...)...)
}

func (p *gatedPair) at(endpoint, path string) string {
	return "s3://" + path + "?endpoint=" + endpoint + "&region=" + p.src.Region
}

// unmarkedAddress returns an address of the gate that neither its program nor its responses reveal.
func (p *gatedPair) unmarkedAddress(t *testing.T) string {
	target, err := url.Parse(p.gate.URL)
	mustSucceed(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ModifyResponse = func(r *http.Response) error {
		r.Header.Del("Brigade-Gate")
		return nil
	}
	server := httptest.NewServer(proxy)
	t.Cleanup(server.Close)
	return server.URL
}

func TestSwitchRefusals(t *testing.T) {
	p := newGatedPair(t)
	for _, c := range []struct{ from, to, flags, want string }{
		{p.from, p.to, "", "requires --yes"},
		{p.from, p.to, "--yes --set buckets.rename=data=other", "renames a bucket"},
		{p.at(p.src.URL, "data"), p.at(p.dst.URL, "other"), "--yes --switch-partial", "renames a bucket"},
		{p.at(p.src.URL, "data"), p.at(p.dst.URL, "data/sub"), "--yes --switch-partial", "changes the keys"},
		{p.from, t.TempDir(), "--yes", "not both S3 servers"},
		{p.at(p.src.URL, "data"), p.at(p.dst.URL, "data"), "--yes", "copies only data"},
		{p.from, p.to, "--yes --set buckets.exclude=logs", "selects buckets"},
		{p.from, p.to, "--yes --exclude *.tmp", "filters objects"},
		{p.from, p.to, "--yes --set delete.mode=off", "does not apply deletions"},
		{p.at(p.gate.URL, ""), p.to, "--yes", "source through the gate"},
		{p.from, p.at(p.gate.URL, ""), "--yes", "destination through the gate"},
		{p.at(p.unmarkedAddress(t), ""), p.to, "--yes", "source through the gate"},
	} {
		_, log := p.migrate(exitcode.Usage, c.from, c.to, strings.Fields(c.flags)...)
		output.Contains(t, "the refusal", log, c.want)
	}
	for _, flag := range []string{"--switch-partial", "--switch-deadline=30s", "--switch-with=" + p.program} {
		_, log := p.Run(exitcode.Usage, "migrate", p.from, p.to, flag)
		output.Contains(t, "the refusal", log, "requires --")
	}
	onTerminal(p.Bench, strings.NewReader("yes\nno\n"))
	p.migrate(exitcode.Fatal, p.from, p.to, "--users")
	if got := p.gate.Upstream(t); got != "old" {
		t.Fatalf("the gate points at the %s server, want the old one", got)
	}
	onTerminal(p.Bench, strings.NewReader("yes\nyes\n"))
	out, _ := p.migrate(exitcode.OK, p.from, p.to, "--users", "--exclude", "*.tmp", "--switch-partial")
	output.Contains(t, "the result", out, "applications use the destination")
}

func TestSwitchKeepsMovedObjectsProtected(t *testing.T) {
	p := newGatedPair(t)
	alias := p.unmarkedAddress(t)
	dirWith := func(name string) string {
		dir := t.TempDir()
		mustSucceed(t, os.WriteFile(filepath.Join(dir, name), []byte(name), 0o600))
		return dir
	}
	p.Run(exitcode.OK, "move", dirWith("direct"), p.at(p.src.URL, "data/m"), "--yes", "--set", "move.min_age=0s")
	p.Run(exitcode.OK, "move", dirWith("gated"), p.at(alias, "data/m"), "--yes", "--set", "move.min_age=0s")
	mustSucceed(t, p.old.SetSetting(t.Context(), "data", account.Policy, 1))
	for range 2 { // The second run only compares.
		var result localcmd.MigrationResult
		out, log := p.migrate(exitcode.OK, p.from, p.to, "--yes", "--json")
		last := out[strings.LastIndexByte(strings.TrimSpace(out), '\n')+1:]
		if err := json.Unmarshal([]byte(last), &result); err != nil || !result.SafeToSwitch {
			t.Errorf("migrate --json printed %s%s(%v), want the result in the last line", out, log, err)
		}
	}
	if policy, err := p.fresh.ReadSetting(t.Context(), "data", account.Policy); policy == "" {
		t.Errorf("the destination has no policy (%v), want the source's", err)
	}
	for _, endpoint := range []string{p.gate.URL, p.dst.URL} {
		p.Run(exitcode.OK, "sync", dirWith("new"), p.at(endpoint, "data/m"), "--yes", "--max-delete", "unlimited")
		keys, err := p.fresh.List(t.Context(), "data")
		if keys["m/direct"] == nil || keys["m/gated"] == nil {
			t.Fatalf("a sync to %s left %v (%v), want both moved objects", endpoint, keys, err)
		}
	}
}

func TestSwitchWaitsForAnUploadAndSettlesALapse(t *testing.T) {
	p := newGatedPair(t)
	bucket, key := "data", "big file"
	mustSucceed(t, p.old.CreateBucket(t.Context(), "other", account.Unversioned))
	upload, err := p.old.S3.CreateMultipartUpload(t.Context(), &s3.CreateMultipartUploadInput{Bucket: &bucket, Key: &key})
	mustSucceed(t, err)
	// The program ends the first hold just before the switch.
	p.program = filepath.Join(t.TempDir(), "program")
	script := "#!/bin/sh\ngate=" + p.gate.Program + "\n" +
		`if [ $1 = switch ] && mkdir "$0.lapsed" 2>/dev/null; then $gate release; fi; exec $gate $1`
	mustSucceed(t, os.WriteFile(p.program, []byte(script), 0o700))
	var lists atomic.Int64
	target, _ := url.Parse(p.src.URL)
	direct := httputil.NewSingleHostReverseProxy(target)
	source := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/data/"+key && lists.Add(1) == 5 { // Brigade keeps listing its parts.
			p.old.S3.AbortMultipartUpload(t.Context(), &s3.AbortMultipartUploadInput{Bucket: &bucket, Key: &key, UploadId: upload.UploadId})
		}
		direct.ServeHTTP(w, r)
	}))
	defer source.Close()
	_, log := p.migrate(exitcode.OK, p.at(source.URL, ""), p.to, "--yes")
	output.Contains(t, "the log", log, "the hold had lapsed", "switched to the destination")
	if n := lists.Load(); n < 5 {
		t.Errorf("the gate switched after %d looks at an open upload, want it to wait for the upload's end", n)
	}
}
