//go:build integration

package localcmd_test

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
	fake "github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/test/output"
)

// newVendorBench returns a bench, and a server with its bucket's URL.
func newVendorBench(t *testing.T, habits fake.Habits) (b *treetest.Bench, server *fake.Server, bucket string) {
	b = treetest.NewBench(t)
	for _, side := range []string{"SRC", "DST"} {
		b.Env["BRIGADE_"+side+"_ACCESS_KEY"], b.Env["BRIGADE_"+side+"_SECRET_KEY"] = "access", "secret"
	}
	server, endpoint := fake.Start(t, habits)
	return b, server, "s3://bucket/?region=us-east-1&endpoint=" + endpoint
}

func TestLimitsOnParts(t *testing.T) {
	t.Parallel()
	content := make([]byte, 33<<20)
	for _, c := range []struct {
		habits         fake.Habits
		option, remedy string
	}{
		{fake.Habits{MostParts: 2}, "max_parts=2", "add max_parts=2 to the destination's URL or remote; give the stream's size with --expected-size"},
		{fake.Habits{FixedPart: 8 << 20}, "part_size=8MiB", "such as 8MiB"},
	} {
		t.Run(c.option, func(t *testing.T) {
			b, server, bucket := newVendorBench(t, c.habits)
			dir := t.TempDir()
			if err := os.WriteFile(filepath.Join(dir, "large"), content, 0o600); err != nil {
				t.Fatal(err)
			}
			copyTo := func(url string) (stderr string) {
				_, stderr = b.Run(exitcode.OK, "copy", dir+"/", url, "--set=multipart.threshold=32MiB")
				if o := server.Get("large"); o == nil || !bytes.Equal(o.Data, content) || len(server.Uploads()) > 0 {
					t.Errorf("the copy to %s is missing or wrong, or an upload is open", url)
				}
				server.Delete("large")
				return stderr
			}
			output.Contains(t, "stderr", copyTo(bucket), "add "+c.option)
			if stderr := copyTo(bucket + "&" + c.option); strings.Contains(stderr, c.option+" to") {
				t.Errorf("a copy with %s printed %q, want no advice", c.option, stderr)
			}

			object := strings.Replace(bucket, "/?", "/stream?", 1)
			b.App.In = bytes.NewReader(content)
			_, stderr := b.Run(exitcode.Fatal, "rcat", object, "--set=multipart.part_size=9MiB")
			output.Contains(t, "stderr", stderr, c.remedy)
			b.App.In = bytes.NewReader(content)
			b.Run(exitcode.OK, "rcat", object+"&"+c.option, "--expected-size=33MiB")
		})
	}
}

func TestRestoreKeepsTheTimeOfB2Clients(t *testing.T) {
	t.Parallel()
	b, server, bucket := newVendorBench(t, fake.Habits{})
	header := http.Header{"X-Amz-Meta-Src_last_modified_millis": {"1262304000000"}}
	old := &memory.Object{Key: "old", Data: []byte("x"), ETag: server.ETag([]byte("x")), Header: header, Modified: time.Now()}
	if err := server.Put(old, func(*memory.Object) error { return nil }); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	stdout, stderr := b.Run(exitcode.OK, "copy", bucket, dir+"/")
	if info, err := os.Stat(filepath.Join(dir, "old")); err != nil || info.ModTime().Unix() != 1262304000 {
		t.Errorf("Stat() = %v, %v, want a file of 2010", info, err)
	}
	if strings.Contains(stdout+stderr, "user metadata") {
		t.Errorf("copy printed %q, want no loss of metadata", stdout+stderr)
	}
}
