//go:build integration

package ctl_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const oldServer, newServer = "s3://?endpoint=old.test", "s3://?endpoint=new.test"

// dirServers replaces the S3 provider of a bench with one whose servers and buckets are directories.
type dirServers struct {
	*treetest.Bench
	secret   atomic.Value // the secret key that the servers accept
	unlisted atomic.Bool  // whether listing buckets fails
}

// newDirServers creates the buckets on both servers, with one object in each source bucket.
func newDirServers(b *treetest.Bench, buckets ...string) *dirServers {
	s := &dirServers{Bench: b}
	s.secret.Store("first")
	for _, side := range []string{"SRC", "DST"} {
		b.Env["BRIGADE_"+side+"_ACCESS_KEY"], b.Env["BRIGADE_"+side+"_SECRET_KEY"] = "key", "first"
	}
	s3 := b.App.Stores["s3"]
	b.App.Stores["s3"] = store.Provider{Validate: s3.Validate, Options: s3.Options, Open: s.open, ListBuckets: s.list}
	for _, name := range buckets {
		s.add(name)
	}
	return s
}

func (s *dirServers) path(server string, names ...string) string {
	return filepath.Join(s.Src, server, filepath.Join(names...))
}

func (s *dirServers) check(err error) {
	s.T.Helper()
	if err != nil {
		s.T.Fatal(err)
	}
}

func (s *dirServers) add(bucket string) {
	s.Write("old.test/"+bucket+"/key-"+bucket, bucket)
	s.check(os.MkdirAll(s.path("new.test", bucket), 0o755))
}

func (s *dirServers) open(ctx context.Context, cfg store.Config) (store.Destination, error) {
	dir := s.path(cfg.Location.Options.Get("endpoint"), cfg.Location.Bucket)
	if _, err := os.Stat(dir); err != nil || cfg.Credentials.SecretKey != s.secret.Load() {
		return nil, &store.Error{Op: "open", Class: store.Auth, Err: errors.New("access denied")}
	}
	cfg.Location, cfg.Role = store.Location{Scheme: "file", Path: filepath.ToSlash(dir)}, store.RoleDestination
	return s.Open(ctx, cfg)
}

func (s *dirServers) list(_ context.Context, cfg store.Config) (buckets []store.Bucket, err error) {
	if s.unlisted.Load() || cfg.Credentials.SecretKey != s.secret.Load() {
		return nil, &store.Error{Op: "list buckets", Class: store.Auth, Err: errors.New("listing denied")}
	}
	entries, err := os.ReadDir(s.path(cfg.Location.Options.Get("endpoint")))
	for _, e := range entries {
		buckets = append(buckets, store.Bucket{Name: e.Name()})
	}
	return buckets, err
}

// checkObjects compares the objects on the new server with want, which lists them as BUCKET/KEY.
func (s *dirServers) checkObjects(want string) {
	s.T.Helper()
	names, err := filepath.Glob(s.path("new.test", "*", "key-*"))
	s.check(err)
	got := filepath.ToSlash(strings.ReplaceAll(strings.Join(names, " "), s.path("new.test")+string(filepath.Separator), ""))
	if got != want {
		s.T.Errorf("the new server has %q, want %q", got, want)
	}
}

func allBuckets(command string, more ...string) []string {
	args := append(strings.Fields(command), oldServer, newServer, "--all-buckets", "--set", "buckets.create=false", "--set", "buckets.settings=none")
	return append(args, more...)
}

func TestCopyOfAllBucketsFollowsTheSource(t *testing.T) {
	s := newDirServers(treetest.NewBench(t), "aaa", "bbb", "ccc")
	s.check(os.Remove(s.path("new.test", "bbb")))
	if d := s.Document(exitcode.Failed, allBuckets("copy")...); d.State != fsm.Failed || !strings.Contains(d.Reason, "1 of 3 buckets failed (bbb)") {
		t.Errorf("with a bucket that cannot be opened, the job is %s: %s; want it to fail and name the bucket", d.State, d.Reason)
	}
	s.checkObjects("aaa/key-aaa ccc/key-ccc")

	s.add("ddd")
	s.check(errors.Join(os.RemoveAll(s.path("old.test", "ccc")), os.Mkdir(s.path("new.test", "xxx"), 0o755)))
	renamed := allBuckets("copy", "--set", "buckets.rename=bbb=xxx")
	if d := s.Document(exitcode.OK, renamed...); d.Objects.Copied != 2 || d.Objects.Skipped != 1 || d.Buckets.States["vanished"] != 1 {
		t.Errorf("second run: %+v and %+v; want 2 copied, 1 skipped and 1 vanished bucket", d.Objects, d.Buckets)
	}
	s.checkObjects("aaa/key-aaa ccc/key-ccc ddd/key-ddd xxx/key-bbb")

	s.unlisted.Store(true)
	if _, errs := s.Run(exitcode.Fatal, renamed...); !strings.Contains(errs, "listing denied") {
		t.Errorf("stderr = %q, want the error from listing the buckets", errs)
	}
	s.unlisted.Store(false)
	if d := s.Document(exitcode.OK, renamed...); d.Objects.Skipped != 3 {
		t.Errorf("third pass skipped %d objects, want 3", d.Objects.Skipped)
	}
	check := []string{"check", oldServer, newServer, "--all-buckets", "--set", "buckets.settings=none", "--set", "buckets.rename=bbb=xxx"}
	s.Run(exitcode.OK, check...)
	s.Write("old.test/ddd/key-late", "late")
	s.Run(exitcode.Differs, check...)
}

func TestCopyOfAllBucketsRejectsMistakes(t *testing.T) {
	s := newDirServers(treetest.NewBench(t), "aaa", "bbb")
	for _, c := range []struct {
		code int
		want string
		args []string
	}{
		{exitcode.Usage, "the same server", []string{"copy", oldServer, oldServer, "--all-buckets"}},
		{exitcode.Usage, "without a bucket", []string{"copy", "s3://aaa?endpoint=old.test", newServer, "--all-buckets"}},
		{exitcode.Usage, "requires an object store", []string{"copy", s.Src, s.Dst, "--all-buckets"}},
		{exitcode.Usage, "to watch a directory", []string{"copy", s.Src, newServer, "--all-buckets", "--watch"}},
		{exitcode.Fatal, "select none", allBuckets("copy", "--set", "buckets.include=zzz")},
		{exitcode.Fatal, "would both be copied", allBuckets("copy", "--set", "buckets.rename=aaa=bbb")},
	} {
		if _, errs := s.Run(c.code, c.args...); !strings.Contains(errs, c.want) {
			t.Errorf("brigade %q: stderr = %q, want %q", c.args, errs, c.want)
		}
	}
	s.checkObjects("")
}

func TestInterruptedCopyOfAllBucketsResumes(t *testing.T) {
	t.Parallel()
	s := newDirServers(treetest.NewBench(t), "aaa", "bbb", "ccc")
	var interrupted atomic.Bool // The write that is interrupted hangs until job.StopTimeout.
	s.Put = func(ctx context.Context, key string) error {
		if key != "key-bbb" || interrupted.Swap(true) {
			return nil
		}
		s.Signals <- os.Interrupt
		<-ctx.Done()
		return ctx.Err()
	}
	s.Run(exitcode.Interrupted, allBuckets("copy")...)
	if d := s.Document(exitcode.OK, allBuckets("copy")...); d.Pass != 1 || d.Objects.Copied != 3 {
		t.Errorf("the second run ended pass %d with %d copies, want pass 1 with 3", d.Pass, d.Objects.Copied)
	}
	s.checkObjects("aaa/key-aaa bbb/key-bbb ccc/key-ccc")
}

func TestDeleteLimitsApplyToEachBucket(t *testing.T) {
	s := newDirServers(treetest.NewBench(t), "aaa", "bbb")
	for _, name := range []string{"aaa/key-1", "bbb/key-1", "bbb/key-2"} {
		s.Write("new.test/"+name, "extra")
	}
	time.Sleep(300 * time.Millisecond) // A pass never deletes what was written in the 200 ms before it.
	s.Run(exitcode.Failed, allBuckets("import", "--set", "delete.mode=apply", "--set", "delete.max=1", "--set", "delete.max_share=100%")...)
	s.checkObjects("aaa/key-aaa bbb/key-1 bbb/key-2 bbb/key-bbb")
}

func TestNodeRunsAParentJob(t *testing.T) {
	n := &treetest.Node{Bench: treetest.NewBench(t)}
	s := newDirServers(n.Bench, "aaa", "bbb")
	n.Data = filepath.Join(n.Dir, "data")
	n.Env["BRIGADE_DATA"] = n.Data
	n.Start()
	s.check(os.Remove(s.path("new.test", "bbb")))
	s.Write("new.test/aaa/key-old", "old")
	if _, errs := n.Run(exitcode.Fatal, allBuckets("ctl add")...); !strings.Contains(errs, "aaa/key-old") {
		t.Errorf("stderr of ctl add = %q, want it to name the object at the destination", errs)
	}
	s.check(os.Remove(s.path("new.test", "aaa", "key-old")))
	n.Run(exitcode.OK, allBuckets("ctl add", "--id", "all", "--yes")...)
	n.Reaches("all", fsm.Failed)
	s.checkObjects("aaa/key-aaa")

	s.add("bbb")
	s.secret.Store("second")
	s.Write("secret", "second")
	secret := "file:" + s.path("secret")
	n.Run(exitcode.OK, "ctl", "edit", "all", "--set", "source.secret_key="+secret, "--set", "destination.secret_key="+secret)
	n.Run(exitcode.OK, "ctl", "retry", "all")
	n.Reaches("all", fsm.Succeeded)
	s.checkObjects("aaa/key-aaa bbb/key-bbb")

	s.add("ccc")
	n.Run(exitcode.OK, "ctl", "run", "all")
	n.Eventually("the second pass has succeeded", func() bool {
		d := n.Status("all")
		return d.Pass == 2 && d.State == fsm.Succeeded
	})
	s.checkObjects("aaa/key-aaa bbb/key-bbb ccc/key-ccc")

	n.Run(exitcode.OK, "ctl", "redo", "all")
	n.Reaches("all", fsm.Succeeded)
	if d := n.Status("all"); d.Pass != 1 || d.Objects.Skipped != 3 {
		t.Errorf("after redo, pass %d skipped %d objects, want pass 1 and 3", d.Pass, d.Objects.Skipped)
	}

	// Stored credentials stay valid for fewer buckets, but not for other ones.
	n.Run(exitcode.OK, "ctl", "edit", "all", "--set", "buckets.include=aaa,bbb", "--set", "buckets.exclude=bbb")
	for key, value := range map[string]string{"buckets.include": "ccc", "buckets.exclude": "[]", "buckets.rename": "aaa=zzz"} {
		if _, errs := n.Run(exitcode.Usage, "ctl", "edit", "all", "--set", key+"="+value); !strings.Contains(errs, key+" changes") {
			t.Errorf("stderr of the edit of %s = %q, want it to ask for the credentials", key, errs)
		}
	}
	n.Run(exitcode.OK, "ctl", "rm", "all")
	n.Run(exitcode.Fatal, "ctl", "status", "all~aaa")
}

func TestPassOverSomeBucketsDoesNotCompleteAnEarlierCopy(t *testing.T) {
	s := newDirServers(treetest.NewBench(t), "aaa", "bbb")
	old := time.Now().Add(-48 * time.Hour)
	s.check(errors.Join(os.Chtimes(s.path("old.test", "bbb", "key-bbb"), old, old), os.Remove(s.path("new.test", "bbb"))))
	s.Run(exitcode.Failed, allBuckets("copy")...)
	s.Run(exitcode.OK, allBuckets("copy", "--set", "buckets.include=aaa")...)
	s.check(os.Mkdir(s.path("new.test", "bbb"), 0o755))
	s.Run(exitcode.OK, allBuckets("copy", "--since", "1h")...)
	s.checkObjects("aaa/key-aaa bbb/key-bbb")
}
