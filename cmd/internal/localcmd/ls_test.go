//go:build integration

package localcmd_test

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file"
)

func TestLsAndSize(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	top := filepath.Join(b.Src, "top.txt")
	b.Write("top.txt", "text")
	b.Write("e/f/\x1b[2J", "")
	at := time.Date(2024, 1, 31, 12, 0, 0, 0, time.Local)
	list := filepath.Join(b.Dir, "keys")
	mustSucceed(t, os.Chtimes(top, at, at), os.Mkdir(filepath.Join(b.Src, "empty"), 0o755), os.WriteFile(list, []byte("top.txt\nd/1\n"), 0o600))
	b.App.Terminals.Out = true
	for _, test := range []struct {
		line []string
		want string
	}{
		{[]string{"ls", b.Src, "--exclude", "d/[1-9]"}, "d/0\n\\b64:ZS9mLxtbMko=\ntop.txt\n"},
		{[]string{"ls", "-l", top}, "           4 2024-01-31 12:00:00 top.txt\n"},
		{[]string{"ls", "--dirs", b.Src}, "d/\ne/\nempty/\n"},
		{[]string{"ls", "--dirs", b.Src, "--min-size", "1B", "--exclude", "empty/", "--json"}, `{"key":"d/","size":0,"dir":true}` + "\n"},
		{[]string{"ls", filepath.Join(b.Src, "empty")}, ""},
		{[]string{"size", b.Src}, "12 objects, 94 B (94 bytes)\n"},
		{[]string{"size", b.Src, "--since", "24h", "--json"}, `{"bytes":90,"objects":11}` + "\n"},
		{[]string{"size", b.Src, "--set", "filter.keys_from=" + list}, "2 objects, 13 B (13 bytes)\n"},
	} {
		if got, stderr := b.Run(exitcode.OK, test.line...); got != test.want || stderr != "" {
			t.Errorf("%q printed %q and %q, want %q", test.line, got, stderr, test.want)
		}
	}
	mustSucceed(t, os.Remove(top))
	got, stderr := b.Run(exitcode.Failed, "ls", b.Src, "--set", "filter.keys_from="+list)
	output.Contains(t, "a list with a missing key", got+stderr, "d/1\nwarning: cannot read top.txt")
	b.Run(exitcode.Fatal, "size", top)
	if _, err := os.Stat(b.Env["XDG_STATE_HOME"]); !os.IsNotExist(err) {
		t.Errorf("the state directory was created: %v", err)
	}
}

func TestLsIgnoresAClosedPipe(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	r, w, err := os.Pipe()
	mustSucceed(t, err, r.Close())
	b.App.Out = w
	if _, stderr := b.Run(exitcode.OK, "ls", b.Src); stderr != "" {
		t.Errorf("ls into a closed pipe printed %q", stderr)
	}
	mustSucceed(t, w.Close())
	_, stderr := b.Run(exitcode.Fatal, "ls", b.Src)
	output.Contains(t, "other write errors", stderr, fs.ErrClosed.Error())
}

func TestLsListsBuckets(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Env["XDG_CONFIG_HOME"], b.Env["BRIGADE_SRC_ACCESS_KEY"], b.Env["BRIGADE_SRC_SECRET_KEY"] = b.Dir, "from-environment", "secret"
	s3 := b.App.Stores["s3"]
	s3.ListBuckets = func(_ context.Context, cfg store.Config) ([]store.Bucket, error) {
		return []store.Bucket{{Name: cfg.Location.Options.Get("region")}, {Name: cfg.Credentials.AccessKey}}, nil
	}
	b.App.Stores["s3"] = s3
	if got, _ := b.Run(exitcode.OK, "ls", "s3://?region=west"); got != "from-environment\nwest\n" {
		t.Errorf("ls of a URL without a bucket printed %q", got)
	}
	b.Run(exitcode.OK, "remote", "add", "store", "--provider", "s3", "--region", "east")
	got, _ := b.Run(exitcode.OK, "ls", "store:", "--json")
	output.Contains(t, "ls of a remote", got, `{"name":"east"}`)
	b.Run(exitcode.Usage, "ls", "s3://?regoin=west")
	b.Run(exitcode.Usage, "size", b.Src, "--all-buckets")
}

// countedListings is a source that counts the entries that it lists.
type countedListings struct {
	store.Destination
	listed *atomic.Int64
}

func (c countedListings) List(opts store.ListOptions) store.Lister {
	opts.Page = 100
	return countedLister{c.Destination.List(opts), c.listed}
}

type countedLister struct {
	store.Lister
	listed *atomic.Int64
}

func (c countedLister) Next(ctx context.Context) ([]store.Object, error) {
	page, err := c.Lister.Next(ctx)
	c.listed.Add(int64(len(page)))
	return page, err
}

func TestLsDirsSkipsLargeDirectories(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	for i := range 1500 {
		mustSucceed(t, os.Link(filepath.Join(b.Src, "d", "0"), filepath.Join(b.Src, "d", fmt.Sprint("link", i))))
	}
	b.Write("d0/x", "")
	b.Write("d/\U0010FFFFz", "")
	var listed atomic.Int64
	b.App.Stores["file"] = store.Provider{Validate: file.Validate, Open: func(ctx context.Context, cfg store.Config) (store.Destination, error) {
		d, err := file.Open(ctx, cfg)
		return countedListings{d, &listed}, err
	}}
	got, _ := b.Run(exitcode.OK, "ls", "--dirs", b.Src)
	if strings.Join(strings.Fields(got), " ") != "d/ d0/" || listed.Load() > 1200 {
		t.Errorf("ls --dirs printed %q after listing %d entries, want d/ and d0/ after at most 1200", got, listed.Load())
	}
}
