//go:build integration

package localcmd_test

import (
	"encoding/json"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
	"github.com/bucketbrigade/brigade/test/fakes/s3"
)

// realStoresBench returns a Bench with an empty source, whose file stores have all their interfaces.
func realStoresBench(t *testing.T) *treetest.Bench {
	t.Helper()
	b := treetest.NewBench(t)
	b.App.Stores = job.Providers()
	for _, name := range []string{"SRC_ACCESS", "SRC_SECRET", "DST_ACCESS", "DST_SECRET"} {
		b.Env["BRIGADE_"+name+"_KEY"] = "key-of-the-test"
	}
	if err := os.RemoveAll(filepath.Join(b.Src, "d")); err != nil {
		t.Fatal(err)
	}
	return b
}

// seededBucket starts a bucket in which each key holds "x", and returns the URL of the given prefix.
// A real server that is backed by a disk cannot hold the keys that these tests need.
func seededBucket(t *testing.T, prefix string, keys ...string) (*s3.Server, string) {
	t.Helper()
	server, endpoint := s3.Start(t, s3.Habits{})
	for _, key := range keys {
		data := []byte("x")
		o := &memory.Object{Key: key, Data: data, ETag: server.ETag(data), Modified: time.Now().Add(-time.Hour).Truncate(time.Second), Header: http.Header{}}
		o.Header.Set("Content-Type", "application/octet-stream")
		if err := server.Put(o, nil); err != nil {
			t.Fatal(err)
		}
	}
	return server, "s3://bkt/" + prefix + "?region=us-east-1&path_style=true&endpoint=" + url.QueryEscape(endpoint)
}

// passSummary holds the fields that a pass and a dry run print with --json.
type passSummary struct {
	Objects map[string]int64
	Lost    map[string]int64
}

// wantCounts runs a command with --json, and checks its exit code and the given object counts.
func wantCounts(t *testing.T, b *treetest.Bench, code int, want map[string]int64, args ...string) (got passSummary) {
	t.Helper()
	out, _ := b.Run(code, append(args, "--json")...)
	if err := json.Unmarshal([]byte(out), &got); err != nil {
		t.Fatalf("%v: %v in %s", args, err, out)
	}
	for name, n := range want {
		if got.Objects[name] != n {
			t.Fatalf("%v: objects.%s = %d, want %d: %s", args, name, got.Objects[name], n, out)
		}
	}
	return got
}

type objectCounts = map[string]int64
