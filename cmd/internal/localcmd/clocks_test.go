//go:build integration

package localcmd_test

import (
	"fmt"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
	fake "github.com/bucketbrigade/brigade/test/fakes/oss"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestClocksApart: two minutes between the clocks of both sides lose nothing of what --since selects, nor what is overwritten right after its copy by
// content of the same size.
func TestClocksApart(t *testing.T) {
	t.Parallel()
	for _, off := range []struct{ source, destination time.Duration }{
		{-2 * time.Minute, 0}, {2 * time.Minute, 0}, {0, 2 * time.Minute}, {0, -2 * time.Minute}, {-time.Minute, time.Minute}, {time.Minute, -time.Minute},
	} {
		t.Run(fmt.Sprint(off.source, off.destination), func(t *testing.T) {
			t.Parallel()
			b := treetest.NewBench(t)
			b.App.Stores["oss"] = job.Providers()["oss"]
			b.Env["BRIGADE_SRC_ACCESS_KEY"], b.Env["BRIGADE_SRC_SECRET_KEY"] = "source", "secret"
			b.Env["BRIGADE_DST_ACCESS_KEY"], b.Env["BRIGADE_DST_SECRET_KEY"] = "destination", "secret"
			start := func(key, bucket string, off time.Duration) (*memory.Bucket, string) {
				s := fake.New(fake.Options{AccessKey: key, SecretKey: "secret", Now: func() time.Time { return time.Now().Add(off) }})
				at := httptest.NewServer(s)
				t.Cleanup(at.Close)
				return s.NewBucket(bucket), "oss://" + bucket + "/?region=cn-hangzhou&endpoint=" + url.QueryEscape(at.URL)
			}
			from, src := start("source", "from-bucket", off.source)
			to, dst := start("destination", "to-bucket", off.destination)
			since := time.Now().Add(-time.Hour).Truncate(time.Second)
			command := []string{"import", src, dst, "--since", since.Format(time.RFC3339), "--yes"}
			// The ETag of an object made of parts tells nothing: times decide.
			put := func(text string, at time.Time) {
				t.Helper()
				o := &memory.Object{Key: "k", Data: []byte(text), ETag: "0123456789ABCDEF0123456789ABCDEF-2", Type: "Multipart", Modified: at.Add(off.source)}
				if err := from.Put(o, nil); err != nil {
					t.Fatal(err)
				}
			}
			put("first", since.Add(10*time.Second))
			_, errs := b.Run(exitcode.OK, command...)
			output.Contains(t, "stderr", errs, "clocks: the ")
			for i, text := range []string{"other", "third"} {
				put(text, time.Now().Add(time.Duration(2*i)*time.Second)) // stores list whole seconds
				b.Run(exitcode.OK, command...)
				if o := to.Get("k"); o == nil || string(o.Data) != text {
					t.Fatalf("%+v, want %q", o, text)
				}
			}
		})
	}
}
