package importjob_test

import (
	"bufio"
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/sink"
)

const (
	mappedParts    = 5
	mappedPartSize = 16 << 20 // the default part size
	changedByte    = 20_000   // an offset within the first write of a part
)

// mapSparseFile creates a file on tmpfs and maps it. Writes to the changedByte of a part do not update
// the file's timestamps, because those pages are already dirty.
func mapSparseFile(t *testing.T) (dir string, content []byte) {
	t.Helper()
	dir, err := os.MkdirTemp("/dev/shm", "brigade-test-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	file, err := os.Create(filepath.Join(dir, "k"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if err := file.Truncate(mappedParts * mappedPartSize); err != nil {
		t.Fatal(err)
	}
	content, err = unix.Mmap(int(file.Fd()), 0, mappedParts*mappedPartSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Munmap(content) })
	for i := range mappedParts {
		content[i*mappedPartSize+changedByte] = byte(i + 1)
	}
	return dir, content
}

// uploadWhileChanging copies a mapped file to an MD5-only bucket, checks the copy, and returns the
// number of parts sent. It calls change once, with the offset of a byte that has been hashed and queued
// in the socket. The server receives the rest of that part when change calls receive.
func uploadWhileChanging(t *testing.T, change func(content []byte, at int, receive func())) int64 {
	t.Helper()
	b := treetest.NewBench(t)
	dir, content := mapSparseFile(t)
	bucket := sink.New(sink.Options{Keep: 256 << 20, MD5Only: true})
	var changed atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		part, _ := strconv.Atoi(r.URL.Query().Get("partNumber"))
		if part == mappedParts && r.Header.Get("Content-Md5") == "" && !changed.Swap(true) {
			body := bufio.NewReaderSize(r.Body, 16)
			_, _ = body.Peek(1) // waits until the client has hashed the first write
			change(content, (part-1)*mappedPartSize+changedByte, func() {
				data, _ := io.ReadAll(body)
				r.Body = io.NopCloser(bytes.NewReader(data))
			})
		}
		bucket.ServeHTTP(w, r)
	}))
	defer server.Close()
	b.Env["BRIGADE_DST_ACCESS_KEY"], b.Env["BRIGADE_DST_SECRET_KEY"] = "test-credential", "test-credential"
	b.Run(0, "import", dir+"/", "s3://bucket/?region=us-east-1&endpoint="+server.URL, "--yes", "--concurrency", "2")

	if !changed.Load() {
		t.Fatal("the last part was sent with an MD5, so the file was never changed")
	}
	get, stored := httptest.NewRequest(http.MethodGet, "/bucket/k", nil), httptest.NewRecorder()
	get.Header.Set("Authorization", "AWS4-HMAC-SHA256 unchecked")
	bucket.ServeHTTP(stored, get)
	want, err := os.ReadFile(filepath.Join(dir, "k")) // reading the mapping would allocate the holes
	if err != nil || !bytes.Equal(stored.Body.Bytes(), want) {
		t.Errorf("the bucket holds %d bytes that differ from the file (read error: %v)", stored.Body.Len(), err)
	}
	return bucket.Stats().Requests["UploadPart"]
}

// A socket refers to the pages that sendfile has queued, so the server receives a change that was made
// after the hashing. Once the change is undone, the MD5 in the response is the only sign of it.
func TestPartThatChangesInTheSocketIsSentAgain(t *testing.T) {
	needs.Long(t)
	t.Parallel()
	sent := uploadWhileChanging(t, func(content []byte, at int, receive func()) {
		content[at]++
		receive()
		content[at]--
	})
	if sent != mappedParts+1 {
		t.Errorf("%d parts were sent, want %d", sent, mappedParts+1)
	}
}

// Sending only the changed part again would mix two versions of the file.
func TestMismatchRevealsAChangeToAnEarlierPart(t *testing.T) {
	needs.Long(t)
	t.Parallel()
	uploadWhileChanging(t, func(content []byte, at int, receive func()) {
		content[changedByte]++
		content[at]++
		receive()
	})
}
