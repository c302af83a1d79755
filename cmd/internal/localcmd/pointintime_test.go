//go:build integration

package localcmd_test

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/servers"
)

// damagedServer has the versioned bucket "live", whose objects were changed after the time at, and
// the bucket "suspended", in which a later write replaced the only version of the key "lost".
type damagedServer struct {
	*servers.S3Server
	client *account.Client
	at     string
}

// contentThen is the content of the bucket "live" before it was damaged.
var contentThen = map[string]string{
	"null": "intact", "empty": "", "same": "intact", "encrypted": "intact", "deleted": "intact", "recreated": "intact",
	"large": strings.Repeat("a", account.PartSize+1),
}

func newDamagedServer(t *testing.T) *damagedServer {
	s, ctx := &damagedServer{S3Server: servers.StartVersityGW(t)}, t.Context()
	s.client = account.New(s.S3Server)
	put := func(bucket, key, text string) error {
		// With equal sizes and recorded times, only the content shows which version a copy is of.
		_, err := s.client.Put(ctx, bucket, key, account.Object{Data: []byte(text), Metadata: map[string]string{"mtime": "1700000000"}})
		return err
	}
	remove := func(key string) error { return s.client.Delete(ctx, "live", key, "") }
	err := errors.Join(
		s.client.CreateBucket(ctx, "suspended", account.Suspended), put("suspended", "lost", "1"), put("suspended", "kept", "1"),
		s.client.CreateBucket(ctx, "live", account.Unversioned), put("live", "null", "intact"), put("live", "empty", ""),
		s.client.SetVersioning(ctx, "live", account.Enabled), put("live", "same", "older"), put("live", "gone", "x"), remove("gone"))
	for _, key := range []string{"same", "encrypted", "deleted", "recreated", "large"} {
		err = errors.Join(err, put("live", key, contentThen[key]))
	}
	s.at = account.PointInTime().Format(time.RFC3339Nano)
	err = errors.Join(err, put("live", "encrypted", "XXXXXX"), put("live", "large", strings.Repeat("X", account.PartSize+1)),
		remove("deleted"), remove("recreated"), put("live", "recreated", "new"), put("live", "note", "pay"), put("suspended", "lost", "2"))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *damagedServer) url(path string) string {
	return fmt.Sprintf("s3://%s?endpoint=%s&region=%s", path, s.URL, s.Region)
}

func (s *damagedServer) authorize(b *treetest.Bench) *treetest.Bench {
	for _, side := range []string{"SRC", "DST"} {
		b.Env["BRIGADE_"+side+"_ACCESS_KEY"], b.Env["BRIGADE_"+side+"_SECRET_KEY"] = s.AccessKey, s.SecretKey
	}
	return b
}

// wantContent compares the files in dir, which may be a bucket of versitygw.
func wantContent(t *testing.T, dir string, want map[string]string) {
	t.Helper()
	got := map[string]string{}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if data, err := os.ReadFile(filepath.Join(dir, e.Name())); err == nil {
			got[e.Name()] = string(data)
		}
	}
	if !maps.Equal(got, want) {
		t.Errorf("%s has %.10q (%v), want %.10q", dir, got, err, want)
	}
}

func TestPointInTime(t *testing.T) {
	t.Parallel()
	s := newDamagedServer(t)
	live := s.url("live/")
	run := func(name string, test func(*testing.T, *treetest.Bench)) {
		t.Run(name, func(t *testing.T) { test(t, s.authorize(treetest.NewBench(t))) })
	}
	recovers := func(t *testing.T, b *treetest.Bench, destination, dir string) {
		b.Run(exitcode.OK, "copy", live, destination)
		b.Run(exitcode.Differs, "check", live, destination, "--at", s.at)
		for range 30 { // A pass keeps the objects that were written just before it began.
			b.Run(exitcode.OK, "sync", live, destination, "--at", s.at, "--yes", "--set", "delete.max_share=100%")
			if _, err := os.Stat(filepath.Join(dir, "note")); err != nil {
				break
			}
			time.Sleep(time.Second)
		}
		wantContent(t, dir, contentThen)
		b.Run(exitcode.OK, "check", live, destination, "--at", s.at)
		if d := b.Document(exitcode.OK, "copy", live, destination, "--at", s.at, "--id", "again"); d.Objects.Copied != 0 {
			t.Errorf("another copy wrote %d objects, want 0", d.Objects.Copied)
		}
		report := filepath.Join(b.Dir, "report.jsonl")
		b.Run(exitcode.OK, "ctl", "report", "again", "--local", "--output", report)
		b.Run(exitcode.OK, "verify-report", report, "--against", destination, "--reread")
	}
	run("sync recovers a directory", func(t *testing.T, b *treetest.Bench) { recovers(t, b, b.Dst, b.Dst) })
	run("sync recovers a bucket on the same server", func(t *testing.T, b *treetest.Bench) {
		name := s.NewBucket(t)
		recovers(t, b, s.url(name+"/"), filepath.Join(s.Dir, name))
	})
	run("check repairs from the old versions", func(t *testing.T, b *treetest.Bench) {
		name := s.NewBucket(t)
		b.Run(exitcode.OK, "check", live, s.url(name+"/"), "--at", s.at, "--repair")
		wantContent(t, filepath.Join(s.Dir, name), contentThen)
	})
	run("single objects and key lists", func(t *testing.T, b *treetest.Bench) {
		b.Run(exitcode.OK, "copy", s.url("live/deleted"), b.Dst, "--at", s.at)
		b.Write("keys", "encrypted\nnull\n")
		b.Run(exitcode.OK, "copy", live, b.Dst, "--at", s.at, "--files-from", filepath.Join(b.Src, "keys"))
		wantContent(t, b.Dst, map[string]string{"deleted": "intact", "encrypted": "intact", "null": "intact"})
	})
	run("previews", func(t *testing.T, b *treetest.Bench) {
		for _, args := range [][]string{{"ls", live}, {"copy", live, b.Dst, "--dry-run"}} {
			if out, _ := b.Run(exitcode.OK, append(args, "--at", s.at)...); !strings.Contains(out, "deleted") || strings.Contains(out, "note\n") {
				t.Errorf("brigade %q printed %q, want the key deleted but not the key note", args, out)
			}
		}
		if out, _ := b.Run(exitcode.OK, "plan", live, b.Dst, "--at", s.at, "--include", "deleted"); !strings.Contains(out, "6 B") {
			t.Errorf("plan printed %q, want the 6 B of the deleted object", out)
		}
	})
	run("a replaced null version fails its key", func(t *testing.T, b *treetest.Bench) {
		if d := b.Document(exitcode.Failed, "copy", s.url("suspended/"), b.Dst, "--at", s.at); d.Objects.Failed != 1 {
			t.Errorf("%d objects failed, want 1", d.Objects.Failed)
		}
		wantContent(t, b.Dst, map[string]string{"kept": "1"})
	})
	run("mistakes", func(t *testing.T, b *treetest.Bench) {
		for _, c := range []struct {
			code             int
			source, at, want string
		}{
			{exitcode.Usage, b.Src, s.at, "requires a source with versioning"},
			{exitcode.Usage, live, "2200-01-01", "is in the future"},
			{exitcode.Fatal, live, time.Now().Add(10 * time.Minute).Format(time.RFC3339), "the source's clock"},
			{exitcode.Fatal, s.url(s.NewBucket(t) + "/"), s.at, "never had versioning"},
		} {
			if _, errs := b.Run(c.code, "copy", c.source, b.Dst, "--at", c.at); !strings.Contains(errs, c.want) {
				t.Errorf("copy %s --at %s: stderr = %q, want %q", c.source, c.at, errs, c.want)
			}
		}
		wantContent(t, b.Dst, nil)
	})
	t.Run("a cluster's job keeps its time", func(t *testing.T) {
		n, name := treetest.StartNode(t), s.NewBucket(t)
		s.authorize(n.Bench)
		n.Run(exitcode.OK, "ctl", "add", live, s.url(name+"/"), "--id", "check", "--at", s.at, "--set", "type=verify")
		n.Reaches("check", fsm.Failed)
		if out, _ := n.Run(exitcode.OK, "ctl", "report", "check"); !strings.Contains(out, "--at "+s.at) {
			t.Errorf("ctl report printed %q, want a repair command with --at", out)
		}
		n.Run(exitcode.OK, "ctl", "add", live, s.url(name+"/"), "--id", "then", "--at", s.at)
		n.Reaches("then", fsm.Succeeded)
		wantContent(t, filepath.Join(s.Dir, name), contentThen)
		if _, errs := n.Run(exitcode.Fatal, "ctl", "edit", "then", "--set", "at=2020-01-01"); !strings.Contains(errs, "submit a new job") {
			t.Errorf("ctl edit: stderr = %q, want the advice to submit a new job", errs)
		}
	})
}
