package wire

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// fileUpload is an upload whose Reader returns the complement of each byte in its file, so that the
// server's data shows where each byte came from.
type fileUpload struct {
	file         *os.File
	stored, read []byte
	body         store.Body
}

func newFileUpload(t *testing.T, offset, size int) *fileUpload {
	t.Helper()
	content := make([]byte, offset+size+100)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	file, err := os.Create(filepath.Join(t.TempDir(), "file"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = file.Close() })
	if _, err := file.Write(content); err != nil {
		t.Fatal(err)
	}
	raw, err := file.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	u := &fileUpload{file: file, stored: content[offset : offset+size]}
	for _, b := range u.stored {
		u.read = append(u.read, ^b)
	}
	u.body = store.Body{Reader: bytes.NewReader(u.read), Size: int64(size), File: store.FileOffset{File: raw, Offset: int64(offset)}}
	return u
}

// send uploads the body with package http1 or net/http, and returns the data that the server received.
func (u *fileUpload) send(t *testing.T, scheme string, direct bool, head []byte) []byte {
	t.Helper()
	received := make(chan []byte, 1)
	server := schemes[scheme](http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		data, _ := io.ReadAll(r.Body)
		received <- data
	}))
	defer server.Close()
	client := newBodyClient(server, direct)
	req, err := http.NewRequest(http.MethodPut, server.URL, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("User-Agent", "test") // package http1 leaves other requests to net/http
	payload, err := NewPayload(t.Context(), u.body)
	if err != nil {
		t.Fatal(err)
	}
	payload.Frame(head, nil)
	payload.Attach(req)
	if _, refused, err := client.Exchange(t.Context(), req, payload, client.Idle); err != nil || refused != nil {
		t.Fatalf("Exchange() = %v, %v; want no error", refused, err)
	}
	return <-received
}

func newBodyClient(server *httptest.Server, direct bool) *Client {
	transport := server.Client().Transport.(*http.Transport)
	transport.DialContext = Dialer().DialContext
	Tune(transport, 1)
	client := NewClient(transport)
	if direct {
		client.SendDirectly()
	}
	return client
}

func TestBodyIsSentFromItsFile(t *testing.T) {
	for _, size := range []int{1, slowWriteSize + 1, gatherSize, 8<<20 + 3} {
		for _, offset := range []int{0, 4097} {
			u := newFileUpload(t, offset, size)
			if got := u.send(t, "http", true, nil); !bytes.Equal(got, u.stored) {
				t.Errorf("%d bytes at offset %d: the server received %d bytes that differ from the file", size, offset, len(got))
			}
		}
	}
}

// net/http first fills the buffer that holds the headers, and passes only the rest to ReadFrom.
func TestFileOffsetFollowsEarlierReads(t *testing.T) {
	u := newFileUpload(t, 4097, 1<<20)
	got, buffered := u.send(t, "http", false, nil), 0
	for buffered < len(got) && got[buffered] == u.read[buffered] {
		buffered++
	}
	if buffered > 2*smallBody || !bytes.Equal(got[buffered:], u.stored[buffered:]) {
		t.Errorf("the server received %d bytes from the reader, want at most %d and the rest from the file", buffered, 2*smallBody)
	}
}

func TestReaderSuppliesWhatTheFileCannot(t *testing.T) {
	const size, left = 1 << 20, 100_000
	u := newFileUpload(t, 0, size)
	if err := u.file.Truncate(left); err != nil {
		t.Fatal(err)
	}
	if got := u.send(t, "http", true, nil); !bytes.Equal(got, slices.Concat(u.stored[:left], u.read[left:])) {
		t.Errorf("truncated file: the server did not receive %d bytes from the file and the rest from the reader", left)
	}
	u = newFileUpload(t, 0, size)
	_ = u.file.Close()
	if got := u.send(t, "http", true, nil); !bytes.Equal(got, u.read) {
		t.Error("closed file: the server did not receive the reader's bytes")
	}
	u = newFileUpload(t, 0, size)
	if got := u.send(t, "https", true, nil); !bytes.Equal(got, u.read) {
		t.Error("TLS: the server did not receive the reader's bytes")
	}
	u = newFileUpload(t, 0, size)
	if got := u.send(t, "http", true, []byte("head")); !bytes.Equal(got, slices.Concat([]byte("head"), u.read)) {
		t.Error("framed body: the server did not receive the head and the reader's bytes")
	}
}
