//go:build integration

package localcmd_test

import (
	"bytes"
	"context"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/sink"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
)

func TestStreamToAFile(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	file := filepath.Join(b.Dst, "dump")
	for _, step := range []struct {
		line, input string
		code        int
		want        string
	}{
		{"rcat", "", exitcode.OK, ""},
		{"rcat", "", exitcode.OK, ""},
		{"pipe", "a", exitcode.OK, "a"},
		{"cp -", "b", exitcode.OK, "b"},
		{"copyto --size 1 -", "c", exitcode.OK, "c"},
		{"s3 cp --expected-size 9 -", "d", exitcode.OK, "d"},
		{"rcat", "", exitcode.Fatal, "d"},
		{"rcat --size 2", "e", exitcode.Fatal, "d"},
		{"rcat --size 2", "eee", exitcode.Fatal, "d"},
		{"rcat --dry-run", "e", exitcode.OK, "d"},
		{"rcat --ignore-existing", "e", exitcode.Usage, "d"},
		{"rcat --set backup_dir=old", "e", exitcode.Usage, "d"},
		{"rcat --expected-size much", "e", exitcode.Usage, "d"},
		{"cp --update -", "e", exitcode.Usage, "d"},
		{"cp --allow-empty -", "", exitcode.OK, ""},
	} {
		b.App.In = strings.NewReader(step.input)
		b.Run(step.code, append(strings.Fields(step.line), file)...)
		if got, _ := b.Run(exitcode.OK, "copyto", file, "-"); got != step.want {
			t.Errorf("after %s with the input %q, the file holds %q, want %q", step.line, step.input, got, step.want)
		}
	}
	b.Run(exitcode.Usage, "rcat", b.Dst)
	b.Env["MC_HOST_m"] = "http://access:secret@" + treetest.ClosedPort(t) // A remote needs a longer name.
	b.Run(exitcode.Usage, "pipe", "m/bucket/key", "--dry-run")
	if entries, err := os.ReadDir(b.Dst); len(entries) != 1 {
		t.Errorf("the directory holds %v, %v, want one file", entries, err)
	}
}

// twoParts is a bucket whose uploads have at most two parts.
type twoParts struct{ *s3.Store }

func (twoParts) PartLimits() (smallest, largest int64, limit int) { return 1 << 20, 1 << 30, 2 }

func TestStreamPastItsLimit(t *testing.T) {
	t.Parallel()
	b, bucket := treetest.NewBench(t), sink.New(sink.Options{})
	server := httptest.NewServer(bucket)
	defer server.Close()
	provider := b.App.Stores["s3"]
	provider.Open = func(ctx context.Context, cfg store.Config) (store.Destination, error) {
		opened, err := job.Providers()["s3"].Open(ctx, cfg)
		if err != nil {
			return nil, err
		}
		return twoParts{opened.(*s3.Store)}, nil
	}
	b.App.Stores["s3"] = provider
	b.Env["BRIGADE_DST_ACCESS_KEY"], b.Env["BRIGADE_DST_SECRET_KEY"] = "access", "secret"
	rcat := func(code, size int, flags ...string) string {
		t.Helper()
		b.App.In = bytes.NewReader(make([]byte, size))
		_, stderr := b.Run(code, append([]string{"rcat", "s3://bucket/key?region=us-east-1&endpoint=" + server.URL}, flags...)...)
		return stderr
	}
	const small = "--set=multipart.part_size=5MiB"
	output.Contains(t, "stderr", rcat(exitcode.Fatal, 10<<20+1, small), "10485760 bytes", "--expected-size")
	if sent := bucket.Stats().Requests; sent["AbortMultipartUpload"] != 1 || sent["CompleteMultipartUpload"] != 0 {
		t.Errorf("the server received %v, want an abort and no completion", sent)
	}
	output.Contains(t, "stderr", rcat(exitcode.Fatal, 10<<20+1, small, "--expected-size=1MiB"), "raise --expected-size")
	rcat(exitcode.OK, 10<<20, small)
	rcat(exitcode.OK, 10<<20+1, small, "--expected-size=10MiB")
	output.Contains(t, "stderr", rcat(exitcode.Fatal, 17<<20, "--memory=8MiB"), "--memory")
	rcat(exitcode.OK, 17<<20, "--memory=9MiB") // The second part is larger than the first.
}
