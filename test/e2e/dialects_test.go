//go:build integration

package e2e_test

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
	"github.com/bucketbrigade/brigade/test/fakes/s3"
)

// TestDialects writes to servers with the habits of vendors, verifies, reads back, and finds nothing to do in a second pass. What a
// server refuses costs some requests once, not one for each object.
func TestDialects(t *testing.T) {
	busy.Parallel(t)
	src := t.TempDir()
	writeFiles(t, src, 60, 100)
	writeFile(t, filepath.Join(src, "stream.bin"), 9<<20, 1)
	writeFile(t, filepath.Join(src, "parts.bin"), 17<<20, 2)
	for name, habits := range map[string]s3.Habits{
		"Amazon":               {},
		"Amazon, Object Lock":  {WantsSum: true},
		"Backblaze B2, locked": {NoConditions: true, NoSumsTold: true, NoSumsTaken: true, WantsSum: true},
		"Amazon, SSE-KMS":      {Encrypted: true},
		"Aliyun's S3":          {NoConditions: true, ForgetsSums: true, OtherETags: true},
		"Tencent's S3":         {ForgetsSums: true, OtherETags: true},
		"Backblaze B2":         {NoConditions: true, NoSumsTold: true, NoSumsTaken: true},
		"Ceph, old":            {FirstVersion: true, NoSumsTaken: true, KeepsChunked: true},
		"Cloudflare R2":        {Unpacks: true},
		"Google":               {ChangesEncoding: true},
		"OVHcloud":             {NoConditions: true, NoSumsTaken: true},
		"rclone serve s3":      {NoUploadList: true, NoConditions: true},
		"Scaleway":             {MostParts: 1000},
		"StorageGRID":          {NoConditions: true, Encrypted: true},
	} {
		t.Run(name, func(t *testing.T) {
			server, at := s3.Start(t, habits)
			c := command{env: driver.Credentials("a", "b", "SRC", "DST")}
			there := fmt.Sprintf("s3://bucket/x/?endpoint=%s&region=us-east-1", url.QueryEscape(at))
			const parts = "--set=multipart.threshold=16MiB"
			c.run(t, "import", parts, src, there).want(t, 0)
			learned(t, server, 1)
			if again := c.run(t, "import", parts, "--json", src, there).want(t, 0).document(t); again.Objects["skipped"] != 62 {
				t.Errorf("a second pass copied again: %v", again.Objects)
			}
			learned(t, server, 2)
			c.run(t, "import", "--type", "verify", src, there).want(t, 0)
			back := t.TempDir()
			c.run(t, "import", parts, there, back).want(t, 0)
			diff(t, src, back)
		})
	}
}

// learned checks that each thing that a server does not know cost requests of a run, not of an object. As a rule it is one a run; on a slow machine some
// more go ahead before the first answer comes.
func learned(t *testing.T, server *s3.Server, runs int) {
	t.Helper()
	for message, n := range server.Refused() {
		if n > 10*runs {
			t.Errorf("%d requests of %d runs were refused with %q", n, runs, message)
		}
		t.Logf("refused in %d runs: %d with %q", runs, n, message)
	}
}

// TestStoredFormIsKept copies what is stored packed, from a server that unpacks it, and drops how content once was sent.
func TestStoredFormIsKept(t *testing.T) {
	busy.Parallel(t)
	server, at := s3.Start(t, s3.Habits{Unpacks: true})
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, _ = z.Write(bytes.Repeat([]byte("body{color:red} "), 100))
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	put := func(key, encoding string, data []byte) {
		if err := server.Put(&memory.Object{Key: key, Data: data, ETag: "0", Header: http.Header{"Content-Encoding": {encoding}}}, nil); err != nil {
			t.Fatal(err)
		}
	}
	put("in/a.css", "gzip", packed.Bytes())
	put("in/b.txt", "aws-chunked", []byte("hello"))
	put("in/c.css", "gzip,aws-chunked", packed.Bytes())
	c := command{env: driver.Credentials("a", "b", "SRC", "DST")}
	location := func(prefix string) string {
		return fmt.Sprintf("s3://bucket/%s/?endpoint=%s&region=us-east-1", prefix, url.QueryEscape(at))
	}
	c.run(t, "import", location("in"), location("out")).want(t, 0)
	for key, want := range map[string]string{"out/a.css": "gzip", "out/b.txt": "", "out/c.css": "gzip"} {
		o := server.Get(key)
		if o == nil {
			t.Fatalf("%s is not there", key)
		}
		if got := o.Header.Get("Content-Encoding"); got != want || !bytes.Equal(o.Data, server.Get("in"+strings.TrimPrefix(key, "out")).Data) {
			t.Errorf("%s: Content-Encoding %q, want %q, %d bytes", key, got, want, len(o.Data))
		}
	}
}
