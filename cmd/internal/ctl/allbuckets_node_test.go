//go:build integration

package ctl_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/test/sink"
)

// page signs in to the node's web UI, and returns the page at a path.
func (p *remotePair) page(path string) string {
	p.T.Helper()
	addr, err := client.ReadAddr(p.Data)
	p.check(err)
	token, err := os.ReadFile(client.LocalTokenFile(p.Data))
	p.check(err)
	origin, form := "http://"+strings.TrimPrefix(addr, "http://"), url.Values{"token": {string(token)}, "back": {path}}
	req, err := http.NewRequestWithContext(p.T.Context(), http.MethodPost, origin+"/session", strings.NewReader(form.Encode()))
	p.check(err)
	req.Header = http.Header{"Origin": {origin}, "Accept": {"text/html"}, "Content-Type": {"application/x-www-form-urlencoded"}}
	jar, err := cookiejar.New(nil)
	p.check(err)
	browser := &http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := browser.Do(req)
	p.check(err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	p.check(err)
	return string(body)
}

func TestCommandsWorkOnAParentWithClusterRemotes(t *testing.T) {
	t.Parallel()
	p := newRemotePair(t)
	p.addRemote("ctl remote add from", p.oldServer.URL, p.oldServer.AccessKey, p.oldServer.SecretKey)
	p.addRemote("ctl remote add to", p.newServer.URL, p.newServer.AccessKey, p.newServer.SecretKey)
	for _, bucket := range []string{"aaa", "bbb", "ccc"} {
		p.fill(p.src, bucket, "1")
	}
	_, err := p.src.Put(t.Context(), "aaa", "large", account.Object{Data: make([]byte, 2<<20)})
	p.check(err)
	p.fill(p.dst, "aaa")
	p.fill(p.dst, "ccc")

	p.prints(exitcode.OK, "ctl add from: to: --all-buckets --create-bucket=false --id all --yes --bandwidth 10K")
	p.Eventually("a bucket has failed", func() bool { return p.Status("all").Buckets.Failed == 1 })
	p.prints(exitcode.Fatal, "ctl pause all~aaa", "pause that job instead")
	p.prints(exitcode.OK, "ctl pause all")
	p.prints(exitcode.OK, "ctl buckets all", "aaa  queued")
	p.prints(exitcode.OK, "ctl continue all")
	p.prints(exitcode.OK, "ctl edit all --set limits.bandwidth=1G")
	p.Reaches("all", fsm.Failed)
	p.prints(exitcode.Failed, "ctl status all --watch", "2 succeeded, 1 failed")
	p.prints(exitcode.OK, "ctl errors all", "bbb/", "NoSuchBucket")
	p.prints(exitcode.OK, "ctl why all aaa/large", "it was copied")
	if page := p.page("/jobs/all?after=aaa"); !strings.Contains(page, "/jobs/all~ccc") || strings.Contains(page, "/jobs/all~aaa") {
		t.Errorf("the page of buckets after aaa is:\n%s\nwant a link to ccc, and none to aaa", page)
	}
	if page := p.page("/jobs/all~aaa"); !strings.Contains(page, `<a href="/jobs/all">`) {
		t.Errorf("the page of a child is:\n%s\nwant a link to its parent", page)
	}

	c, err := p.Client()
	p.check(err)
	defer c.Close()
	for after, next := range map[string]string{"": "aaa", "aaa": "bbb", "bbb": ""} {
		if page, err := c.Buckets(t.Context(), "all", after, 1); err != nil || len(page.Buckets) != 1 || page.Next != next {
			t.Errorf("Buckets(after %q) = %+v, %v; want one bucket and next = %q", after, page, err, next)
		}
	}
	p.Eventually("the parent has a throughput history", func() bool {
		history, err := c.JobRates(t.Context(), "all", time.Time{}, 0)
		return err == nil && slices.ContainsFunc(history.Rates, func(r client.RatePoint) bool { return r.BytesPerSecond > 0 })
	})
	p.Run(exitcode.Fatal, "ctl", "report", "all", "--output", filepath.Join(p.Dir, "incomplete.csv"))
	p.Run(exitcode.Failed, "verify-report", filepath.Join(p.Dir, "incomplete.csv"), "--against", "new:")

	p.fill(p.dst, "bbb")
	p.prints(exitcode.OK, "ctl retry all")
	p.Reaches("all", fsm.Succeeded)
	for _, name := range []string{"all.csv", "all.jsonl", "all.parquet"} {
		p.Run(exitcode.OK, "ctl", "report", "all", "--output", filepath.Join(p.Dir, name))
		p.Run(exitcode.OK, "verify-report", filepath.Join(p.Dir, name), "--against", "new:")
	}
	output.Contains(t, "the signed page", p.page("/jobs/all/report.html?lang=zh"), "<h2>暂时不要停用源端", "3 个存储桶", "累计复制 2.1 MB")
	p.Run(exitcode.OK, "ctl", "export", "all~aaa", "--format", "ossimport", filepath.Join(p.Dir, "export"))

	p.fill(p.src, "ddd", "1")
	p.fill(p.dst, "ddd")
	p.prints(exitcode.OK, "ctl edit all --set schedule.every=1h")
	p.Eventually("the next pass is planned", func() bool { return p.Status("all").NextPassAt != nil })
	p.prints(exitcode.OK, "ctl run all")
	p.Eventually("the next pass has copied the new bucket", func() bool {
		keys, err := p.dst.List(t.Context(), "ddd")
		return err == nil && len(keys) == 1
	})
}

func TestParentSendsOneEmail(t *testing.T) {
	t.Parallel()
	mail, p := servers.StartMail(t), newRemotePair(t)
	p.Write("password", mail.Password)
	p.Run(exitcode.OK, "ctl", "set", "mail.from=brigade@test.local", "mail.to=ops@test.local", "mail.host=localhost",
		fmt.Sprint("mail.port=", mail.StartTLS), "mail.security=starttls", "mail.ca_file="+mail.CAFile,
		"mail.user="+mail.User, "mail.password=file:"+filepath.Join(p.Src, "password"))
	p.fill(p.src, "aaa", "1")
	p.fill(p.src, "bbb", "1")
	p.fill(p.dst, "aaa")
	p.prints(exitcode.OK, "ctl add old: new: --all-buckets --create-bucket=false --id all --yes")
	p.Eventually("an email has arrived", func() bool { return len(mail.Kept(t)) > 0 })
	text := bytes.ReplaceAll(bytes.ReplaceAll(mail.Kept(t)[0].Message, []byte("\r"), nil), []byte("=\n"), nil)
	if !bytes.Contains(text, []byte("1 of 2 buckets failed (bbb)")) || bytes.Contains(text, []byte("all~")) {
		t.Errorf("the first email is:\n%s\nwant the parent's failure, and no notice of a child", text)
	}
}

// regionalSink serves buckets that accept only requests signed for their own regions, and lists those
// regions as Amazon does (https://docs.aws.amazon.com/AmazonS3/latest/API/API_ListBuckets.html).
func regionalSink(s *sink.Server, regions map[string]string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		bucket, _, _ := strings.Cut(r.URL.Path[1:], "/")
		switch {
		case bucket == "":
			fmt.Fprint(w, "<ListAllMyBucketsResult><Buckets>")
			for name, region := range regions {
				fmt.Fprintf(w, "<Bucket><Name>%s</Name><BucketRegion>%s</BucketRegion></Bucket>", name, region)
			}
			fmt.Fprint(w, "</Buckets></ListAllMyBucketsResult>")
		case strings.Contains(r.Header.Get("Authorization"), "/"+regions[bucket]+"/"):
			s.ServeHTTP(w, r)
		default:
			w.Header().Set("X-Amz-Bucket-Region", regions[bucket])
			w.WriteHeader(http.StatusMovedPermanently)
		}
	}
}

func TestParentCopiesBucketsInDifferentRegions(t *testing.T) {
	s := sink.New(sink.Options{Keep: 1 << 20})
	t.Setenv("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "false")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_ENDPOINT_URL_S3", fakehttp.Start(t, regionalSink(s, map[string]string{
		"syn1-10": "us-east-1", "syn2-10": "eu-west-1", "one": "ap-south-1", "two": "us-east-1",
	})))
	n := &treetest.Node{Bench: treetest.NewBench(t)}
	n.Data = filepath.Join(n.Dir, "data")
	n.Env["BRIGADE_DATA"] = n.Data
	for _, side := range []string{"SRC", "DST"} {
		n.Env["BRIGADE_"+side+"_ACCESS_KEY"], n.Env["BRIGADE_"+side+"_SECRET_KEY"] = side, "secret"
	}
	n.Start()
	const server = "s3://?region=us-east-1"
	for _, command := range []string{"plan", "copy", "ctl add --id all --yes"} {
		n.Run(exitcode.OK, append(strings.Fields(command), server, server, "--all-buckets",
			"--set", "buckets.settings=none", "--set", "buckets.rename=syn1-10=one,syn2-10=two")...)
	}
	n.Reaches("all", fsm.Succeeded)
	if one, two := len(s.Sizes("one")), len(s.Sizes("two")); one != 1 || two != 2 {
		t.Errorf("the destination buckets have %d and %d objects, want 1 and 2", one, two)
	}
	n.Run(exitcode.OK, "ctl", "report", "all", "--output", filepath.Join(n.Dir, "all.csv"))
	n.Run(exitcode.OK, "verify-report", filepath.Join(n.Dir, "all.csv"), "--against", server)
}

func TestRepeatedLocalPassesDoNotApplyLateSettings(t *testing.T) {
	t.Parallel()
	p := newRemotePair(t)
	p.fill(p.src, "aaa", "1")
	p.check(p.src.SetSetting(t.Context(), "aaa", account.Policy, 1))
	for _, flag := range []string{"--settle", ""} {
		p.prints(exitcode.OK, "import old: new: --all-buckets --set buckets.settings=policy "+flag)
		settings, err := p.dst.ReadSettings(t.Context(), "aaa")
		if got, want := settings[account.Policy] != "", flag == ""; err != nil || got != want {
			t.Errorf("after a run with the flag %q, the bucket has a policy: %t (%v), want %t", flag, got, err, want)
		}
	}
}
