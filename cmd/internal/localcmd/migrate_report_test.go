//go:build integration

package localcmd_test

import (
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestReportIsGreenUnlessSomethingStaysBehind(t *testing.T) {
	t.Parallel()
	b, ctx := treetest.NewBench(t), t.Context()
	b.App.Stores = job.Providers() // The bench's directories cannot keep owners.
	src, dst := servers.StartMinIO(t), servers.StartMinIO(t)
	b.Env["BRIGADE_SRC_ACCESS_KEY"], b.Env["BRIGADE_SRC_SECRET_KEY"] = src.AccessKey, src.SecretKey
	b.Env["BRIGADE_DST_ACCESS_KEY"], b.Env["BRIGADE_DST_SECRET_KEY"] = dst.AccessKey, dst.SecretKey
	at := func(s *servers.S3Server, bucket string) string {
		return "s3://" + bucket + "?endpoint=" + s.URL + "&region=" + s.Region
	}
	old := account.New(src)
	for _, bucket := range []string{"one", "two"} {
		mustSucceed(t, old.CreateBucket(ctx, bucket, account.Unversioned))
		_, err := old.Put(ctx, bucket, "a", account.Object{Data: []byte("1"), ContentType: "text/plain"})
		mustSucceed(t, err)
	}
	report := filepath.Join(b.Dir, "report.html")
	final := func(from, to, answer string) (printed string) {
		t.Helper()
		out, _ := b.Run(exitcode.OK, "migrate", from, to, "--final", "--yes", "-o", report)
		page, err := os.ReadFile(report)
		mustSucceed(t, err)
		if !strings.Contains(string(page), `class="answer `+answer+`"`) || strings.Contains(out, "keep the source") == (answer == "yes") {
			t.Errorf("migrate %s printed:\n%s\nwant the answer %s, and advice that agrees", from, out, answer)
		}
		verified, _ := b.Run(exitcode.OK, "verify-report", report)
		return out + verified
	}
	output.Contains(t, "directories", final(b.Src, b.Dst, "yes"), "objects verified")

	b.Run(exitcode.OK, "migrate", at(src, ""), at(dst, ""), "--yes")
	out := final(at(src, ""), at(dst, ""), "yes")
	output.Contains(t, "servers", out, "All 2 objects verified (2 B)", "2 copies (2 B)")
	if strings.Contains(out, "quotas") || strings.Contains(out, "tiers") {
		t.Errorf("the migration printed:\n%s\nwant nothing about quotas and tiers", out)
	}

	location, err := store.Parse(at(src, "two"))
	mustSucceed(t, err)
	keys := store.Credentials{AccessKey: src.AccessKey, SecretKey: src.SecretKey}
	admin, err := job.Providers().Open(ctx, store.Config{Location: location, Credentials: keys, Concurrency: 1})
	mustSucceed(t, err)
	defer admin.Close()
	_, err = admin.(store.AdminCaller).CallAdmin(ctx, store.AdminRequest{
		Method: http.MethodPut, Path: "set-bucket-quota", Query: url.Values{"bucket": {"two"}},
		Body: []byte(`{"quota":1000000,"size":1000000,"quotatype":"hard"}`),
	})
	mustSucceed(t, err)
	final(at(src, "one"), at(dst, "three"), "yes")
	output.Contains(t, "a bucket with a quota", final(at(src, "two"), at(dst, "four"), "conditional"), "quotas in two: never copied")
}
