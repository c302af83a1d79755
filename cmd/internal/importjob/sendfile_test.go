package importjob_test

import (
	"bufio"
	"bytes"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/test/sink"
)

// A socket refers to the pages of a file that sendfile has queued, so the server receives a change
// that is made after the data was hashed. The change is then undone, which leaves the MD5 in the
// response as the only sign of it.
func TestFileChangesBetweenHashingAndSending(t *testing.T) {
	t.Parallel()
	const parts, partSize, changedByte = 5, 16 << 20, 20_000
	b, dir := treetest.NewBench(t), t.TempDir()
	content, mtime := make([]byte, parts*partSize), time.Now().Add(-time.Hour)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	file, err := os.Create(filepath.Join(dir, "k"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	write := func(p []byte, off int) {
		if _, err := file.WriteAt(p, int64(off)); err != nil {
			t.Error(err)
		}
		if err := os.Chtimes(file.Name(), mtime, mtime); err != nil {
			t.Error(err)
		}
	}
	write(content, 0)

	bucket := sink.New(sink.Options{Keep: 256 << 20, MD5Only: true})
	var changed atomic.Bool
	var corrupt atomic.Int64 // stays 0 on file systems that are not sent with sendfile
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		part, _ := strconv.Atoi(r.URL.Query().Get("partNumber"))
		if part > 2 && r.Header.Get("Content-Md5") == "" && !changed.Swap(true) {
			// Once a byte has arrived, the client has hashed the first piece of the part.
			body := bufio.NewReaderSize(r.Body, 16)
			_, _ = body.Peek(1)
			at := (part-1)*partSize + changedByte
			write([]byte{^content[at]}, at)
			data, _ := io.ReadAll(body)
			write(content[at:at+1], at)
			if data[changedByte] != content[at] {
				corrupt.Add(1)
			}
			r.Body = io.NopCloser(bytes.NewReader(data))
		}
		bucket.ServeHTTP(w, r)
	}))
	defer server.Close()
	b.Env["BRIGADE_DST_ACCESS_KEY"], b.Env["BRIGADE_DST_SECRET_KEY"] = "test-credential", "test-credential"
	b.Run(0, "import", dir+"/", "s3://bucket/?region=us-east-1&endpoint="+server.URL, "--yes", "--concurrency", "2")

	get, stored := httptest.NewRequest(http.MethodGet, "/bucket/k", nil), httptest.NewRecorder()
	get.Header.Set("Authorization", "AWS4-HMAC-SHA256 unchecked")
	bucket.ServeHTTP(stored, get)
	if !changed.Load() {
		t.Error("no part was sent without an MD5, so the file was never changed")
	}
	if sent := bucket.Stats().Requests["UploadPart"]; sent != parts+corrupt.Load() {
		t.Errorf("%d parts were sent, want %d and the %d that arrived corrupt", sent, parts, corrupt.Load())
	}
	if !bytes.Equal(stored.Body.Bytes(), content) {
		t.Errorf("the bucket holds %d bytes that differ from the file", stored.Body.Len())
	}
}
