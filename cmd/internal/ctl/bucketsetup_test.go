//go:build integration

package ctl_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/servers"
)

// setupServer is a real S3 server on one side of a bench's jobs.
type setupServer struct {
	*account.Client
	t      *testing.T
	server *servers.S3Server
}

// useServer gives a bench the credentials of a server. side is SRC or DST.
func useServer(b *treetest.Bench, side string, s *servers.S3Server) setupServer {
	b.Env["BRIGADE_"+side+"_ACCESS_KEY"], b.Env["BRIGADE_"+side+"_SECRET_KEY"] = s.AccessKey, s.SecretKey
	return setupServer{account.New(s), b.T, s}
}

func (s setupServer) url(bucket string) string {
	return fmt.Sprintf("s3://%s?endpoint=%s&region=%s", bucket, s.server.URL, s.server.Region)
}

func (s setupServer) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// add creates a bucket with one object and the given settings, as far as the server supports them.
func (s setupServer) add(bucket string, kind account.Kind, settings ...string) {
	s.t.Helper()
	s.must(s.CreateBucket(s.t.Context(), bucket, kind))
	_, err := s.Put(s.t.Context(), bucket, "key", account.Object{})
	s.must(err)
	for _, name := range settings {
		s.must(s.SetSetting(s.t.Context(), bucket, name, 1))
	}
}

func (s setupServer) settings(bucket string) map[string]string {
	s.t.Helper()
	settings, err := s.ReadSettings(s.t.Context(), bucket)
	s.must(err)
	return settings
}

func checkOutcomes(t *testing.T, d client.Job, want string) {
	t.Helper()
	var got []string
	for _, s := range d.Bucket.Settings {
		got = append(got, s.Name+":"+s.Outcome)
	}
	if strings.Join(got, ", ") != want {
		t.Errorf("settings = %+v, want %s", d.Bucket.Settings, want)
	}
}

func TestAllBucketsAreCreatedWithTheirSettings(t *testing.T) {
	testAllBucketsAreCreated(t, servers.StartVersityGW)
}

func testAllBucketsAreCreated(t *testing.T, start func(testing.TB) *servers.S3Server) {
	b := treetest.NewBench(t)
	src, dst := useServer(b, "SRC", start(t)), useServer(b, "DST", start(t))
	src.add("locked", account.Locked, account.AllSettings()...)
	src.add("paused", account.Suspended, account.Tags)
	src.add("plain", account.Unversioned, account.Policy)
	src.add("there", account.Enabled, account.Tags, account.Policy)
	dst.add("there", account.Unversioned)
	args := func(command string, more ...string) []string {
		return slices.Concat([]string{command, src.url(""), dst.url(""), "--all-buckets", "--set", "buckets.settings=all"}, more)
	}

	d := b.Document(exitcode.Failed, args("copy", "--set=buckets.rename=plain=Not_Valid", "--set=buckets.settings=default")...)
	if !strings.Contains(d.Reason, "1 of 4 buckets failed") || !strings.Contains(d.Reason, "buckets.rename") {
		t.Errorf("with an invalid name, the reason is %q, want one failure that mentions buckets.rename", d.Reason)
	}
	const rename = "--set=buckets.rename=plain=renamed"
	if got := b.Document(exitcode.OK, args("copy", rename)...).Buckets; got.Created != 3 || got.NotCopied != 1 || got.Adapted != 1 {
		t.Errorf("buckets = %+v, want 3 created, 1 adapted and 1 with settings that were not copied", got)
	}
	for from, to := range map[string]string{"locked": "locked", "paused": "paused", "plain": "renamed"} {
		if diff := cmp.Diff(src.settings(from), dst.settings(to)); diff != "" {
			t.Errorf("settings of %s (-source +destination):\n%s", from, diff)
		}
	}
	if got := dst.settings("there"); len(got) > 0 {
		t.Errorf("the bucket that existed has the settings %v, want none", got)
	}
	if got := b.Document(exitcode.Differs, args("check", rename)...).Buckets; got.Differing != 1 || got.Failed != 1 {
		t.Errorf("check found %+v, want only the bucket that existed to differ", got)
	}
}

func TestCreateBucketAppliesLateSettingsOnlyOnRequest(t *testing.T) {
	b, server := treetest.NewBench(t), servers.StartVersityGW(t)
	src, dst := useServer(b, "SRC", server), useServer(b, "DST", server)
	src.add("old", account.Unversioned, account.Tags, account.Policy)
	args := []string{"copy", src.url("old"), dst.url("new"), "--create-bucket"}

	b.Run(exitcode.Fatal, args[:3]...)
	b.Run(exitcode.Fatal, "copy", src.url("misspelled"), dst.url("new"), "--create-bucket")
	b.Run(exitcode.OK, append(args, "--dry-run")...)
	b.Run(exitcode.OK, append([]string{"plan"}, args[1:]...)...)
	if state, err := dst.Read(t.Context(), ""); err != nil || len(state) != 1 {
		t.Fatalf("before the copy, the server has %d buckets (error %v), want only the source", len(state), err)
	}

	checkOutcomes(t, b.Document(exitcode.OK, args...), "tags:copied, policy:not copied")
	if got := dst.settings("new")[account.Policy]; got != "" {
		t.Errorf("the new bucket has the policy %s, want none", got)
	}
	checkOutcomes(t, b.Document(exitcode.OK, append(args, "--set", "buckets.settings=all")...), "tags:copied, policy:adapted")

	check := []string{"check", args[1], args[2], "--set", "buckets.settings=all"}
	checkOutcomes(t, b.Document(exitcode.OK, check...), "tags:same, policy:same")
	dst.must(dst.SetSetting(t.Context(), "new", account.Tags, 2))
	checkOutcomes(t, b.Document(exitcode.Differs, check...), "tags:differs, policy:same")
}

func TestNodeCreatesTheBucketOfADirectory(t *testing.T) {
	n := treetest.StartNode(t)
	dst := useServer(n.Bench, "DST", servers.StartVersityGW(t))
	out, errs := n.Run(exitcode.OK, "ctl", "add", n.Src, dst.url("new"), "--create-bucket", "--set", "id=a")
	if strings.Contains(out+errs, "NoSuchBucket") {
		t.Errorf("ctl add printed %q, want no warning about the missing bucket", out+errs)
	}
	n.Reaches("a", fsm.Succeeded)
	if d := n.Status("a"); d.Objects.Copied != 10 || !d.Bucket.Created {
		t.Errorf("the job has %+v and %+v, want 10 copies in a created bucket", d.Objects, d.Bucket)
	}
}

func TestLateSettingsFollowDeletionsAndSnapshots(t *testing.T) {
	b, server := treetest.NewBench(t), servers.StartVersityGW(t)
	src, dst := useServer(b, "SRC", server), useServer(b, "DST", server)
	src.add("old", account.Enabled, account.Policy)
	flags := []string{"--create-bucket", "--set", "buckets.settings=policy"}
	sync := append([]string{"sync", src.url("old"), dst.url("new"), "--yes", "--set", "delete.max_share=100%"}, flags...)
	b.Document(exitcode.OK, sync...)
	_, err := dst.Put(t.Context(), "new", "extra", account.Object{})
	dst.must(err)
	old := time.Now().Add(-time.Hour) // A recent object would be spared.
	dst.must(os.Chtimes(filepath.Join(server.Dir, "new", "extra"), old, old))
	if got := b.Document(exitcode.OK, sync...).Objects; got.Deleted != 1 {
		t.Errorf("the second sync counted %+v, want 1 deletion", got)
	}
	snapshot := append([]string{"copy", src.url("old"), dst.url("past"), "--at", "2020-01-01T00:00:00Z"}, flags...)
	checkOutcomes(t, b.Document(exitcode.OK, snapshot...), "versioning:not copied, policy:adapted")
}

// publish lets anyone read a bucket. condition holds further fields of the statement, or is "".
func (s setupServer) publish(bucket, condition string) {
	s.t.Helper()
	policy := `{"Version":"2012-10-17","Statement":[{` + condition +
		`"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::` + bucket + `/*"}]}`
	_, err := s.S3.PutBucketPolicy(s.t.Context(), &s3.PutBucketPolicyInput{Bucket: &bucket, Policy: &policy})
	s.must(err)
}

func TestPublicPoliciesAreReported(t *testing.T) {
	b := treetest.NewBench(t)
	src, dst := useServer(b, "SRC", servers.StartVersityGW(t)), useServer(b, "DST", servers.StartVersityGW(t))
	src.add("open", account.Unversioned)
	src.publish("open", "")
	src.must(src.CreateBucket(t.Context(), "there", account.Unversioned))
	dst.add("there", account.Unversioned)
	dst.publish("there", "")
	expect := func(command string, parts ...string) {
		t.Helper()
		out, errs := b.Run(exitcode.OK, append(strings.Fields(command), src.url(""), dst.url(""), "--all-buckets")...)
		for _, part := range parts {
			if !strings.Contains(out+errs, part) {
				t.Errorf("%s printed\n%s\nwant %q in it", command, out+errs, part)
			}
		}
	}
	const all = " --set=buckets.settings=all"
	expect("plan"+all, "open: would get a public policy", "there: the destination bucket has a public policy")
	expect("copy -q", "warning: bucket settings were not copied", "): there\n")
	expect("copy --settle"+all, "bucket policy in open: waits for the last pass")
	if got := dst.settings("open")[account.Policy]; got != "" {
		t.Errorf("after --settle, the bucket has the policy %s, want none", got)
	}
	expect("copy"+all, "now public at the destination: open")

	_, err := src.S3.DeleteBucketPolicy(t.Context(), &s3.DeleteBucketPolicyInput{Bucket: new("open")})
	src.must(err)
	_, err = src.S3.DeleteBucket(t.Context(), &s3.DeleteBucketInput{Bucket: new("there")})
	src.must(err)
	expect("copy", "bucket policy in open: differs", "kept at the destination: there")
	expect("copy" + all)
	if got := dst.settings("open")[account.Policy]; got != "" {
		t.Errorf("after its removal at the source, the policy is %s, want none", got)
	}
}

func TestDefaultSettingsFollowAnEditOfCreate(t *testing.T) {
	n := treetest.StartNode(t)
	src, dst := useServer(n.Bench, "SRC", servers.StartVersityGW(t)), useServer(n.Bench, "DST", servers.StartVersityGW(t))
	src.add("locked", account.Locked, account.Tags)
	n.Run(exitcode.OK, "ctl", "add", src.url(""), dst.url(""), "--all-buckets", "--set=id=a", "--set=buckets.create=false", "-y")
	n.Reaches("a", fsm.Failed)
	n.Run(exitcode.OK, "ctl", "edit", "a", "--set=buckets.create=true")
	n.Run(exitcode.OK, "ctl", "retry", "a")
	n.Reaches("a", fsm.Succeeded)
	if diff := cmp.Diff(src.settings("locked"), dst.settings("locked")); diff != "" {
		t.Errorf("settings (-source +destination):\n%s", diff)
	}
	n.Run(exitcode.OK, "ctl", "edit", "a", "--set=buckets.create=false")
}

func TestPoliciesDoNotPublishBackups(t *testing.T) {
	b, server := treetest.NewBench(t), servers.StartVersityGW(t)
	src, dst := useServer(b, "SRC", server), useServer(b, "DST", server)
	src.add("old", account.Unversioned)
	src.publish("old", "")
	args := []string{"copy", src.url("old"), dst.url("new"), "--create-bucket"}
	b.Document(exitcode.OK, append(args, "--backup-dir", "saved")...)
	_, err := dst.Put(t.Context(), "new", "saved/key", account.Object{})
	dst.must(err)
	final := slices.Concat(args, []string{"--set", "buckets.settings=all"}) // It no longer names the directory.
	if got := b.Document(exitcode.OK, final...).Leftovers; len(got) != 2 || got[1].Cause != "covers_backups" {
		t.Errorf("with backups, the leftovers are %+v, want the saved object and the policy", got)
	}
	_, err = dst.S3.DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: new("new"), Key: new("saved/key")})
	dst.must(err)
	checkOutcomes(t, b.Document(exitcode.OK, final...), "policy:adapted")

	policy := `{"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::new/www/*"}]}`
	_, err = dst.S3.PutBucketPolicy(t.Context(), &s3.PutBucketPolicyInput{Bucket: new("new"), Policy: &policy})
	dst.must(err)
	if _, errs := b.Run(exitcode.Fatal, append(args[:3:3], "--backup-dir", "www/saved")...); !strings.Contains(errs, "private objects") {
		t.Errorf("a copy with backups in a public directory printed %q, want a refusal", errs)
	}
}

func TestCutoverNamesWhatStaysBehind(t *testing.T) {
	n := treetest.StartNode(t)
	server := servers.StartVersityGW(t)
	src, dst := useServer(n.Bench, "SRC", server), useServer(n.Bench, "DST", server)
	src.add("old", account.Unversioned, account.Policy)
	n.Run(exitcode.OK, "ctl", "add", src.url("old"), dst.url("new"), "--create-bucket", "--set=id=a", "--set=watch.source=webhook", "-y")
	out, _ := n.Run(exitcode.OK, "ctl", "cutover", "a", "--step", "wait", "--timeout", treetest.Patience.String())
	if before, _, _ := strings.Cut(out, "stop all writes"); !strings.Contains(before, "bucket policy in old: not requested") {
		t.Errorf("ctl cutover printed\n%s\nwant the policy before the request to stop writes", out)
	}
}
