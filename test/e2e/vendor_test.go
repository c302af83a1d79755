//go:build integration

package e2e_test

import (
	"crypto/md5"
	"encoding/hex"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/test/fakes/memory"
)

// vendor is a bucket at the server of a vendor, as the binary and the vendor's own client see it.
type vendor interface {
	// location is the bucket's URL for the binary, with options on top.
	location(prefix string, options ...string) string
	// env holds the account for sides "SRC" and "DST".
	env(sides ...string) []string
	// holdings reads all objects under a prefix by the vendor's client.
	holdings(t *testing.T, prefix string) map[string]object
	// onRequest has a function see the requests to the server first.
	onRequest(hook func(w http.ResponseWriter, r *http.Request) bool)
	// checkLargeObject checks the metadata of a file that was uploaded in parts, and that no upload is open.
	checkLargeObject(t *testing.T, key string)
}

// pageKeeper is a vendor that stores HTTP headers with an object.
type pageKeeper interface {
	// checkPage checks that an object has the headers of pageHeaders.
	checkPage(t *testing.T, key string)
}

// serverCopier is a vendor that copies objects on the server.
type serverCopier interface {
	// seed writes the object "from/a b+", and possibly more under that prefix.
	seed(t *testing.T)
	classify(r *http.Request) requestKind
	// checkCopy checks the copy of that object.
	checkCopy(t *testing.T, key string)
}

// requestKind says how a request moves content.
type requestKind int

const (
	otherRequest    requestKind = iota
	contentTransfer             // The client reads or writes content.
	serverCopy                  // The server copies content.
)

// resumer is a vendor whose multipart uploads can be resumed.
type resumer interface {
	// watchUpload prepares for an upload to key, and opens a foreign one there if the vendor can.
	// It returns a function that counts the parts stored so far, and a check to run at the end.
	watchUpload(t *testing.T, key string) (parts func() int, check func())
}

// served is a vendor whose server can be called from a request hook.
type served interface{ handler() http.Handler }

// bigFile is the size of a file that goes in parts, in bytes.
const bigFile = 70<<20 + 12345

// vendorTree writes files with names that signatures and listings may break, one that goes in parts, and an empty one.
func vendorTree(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "source")
	for i, name := range []string{"a b", "a+b", "a%20b", "a&b=c", "日本語/キー", "🪣", "deep/er/and/deeper", "ü", "e'\"<>", "a~b", "x*y!(z)"} {
		writeFile(t, filepath.Join(dir, name), int64(i*1000+1), uint64(i))
	}
	writeFile(t, filepath.Join(dir, "empty"), 0, 1)
	writeFile(t, filepath.Join(dir, "streamed"), 5<<20, 2)
	writeFile(t, filepath.Join(dir, "big/in parts"), bigFile, 3)
	return dir
}

// objectOf reads the content of an object, and closes it.
func objectOf(t *testing.T, key string, r io.ReadCloser) object {
	t.Helper()
	h := md5.New()
	n, err := io.Copy(h, r)
	_ = r.Close()
	if err != nil {
		t.Fatalf("read %q: %v", key, err)
	}
	return object{n, hex.EncodeToString(h.Sum(nil))}
}

// isPut tells requests that write, of most vendors.
func isPut(r *http.Request) bool { return r.Method == http.MethodPut }

// hasPart tells requests about one part, of most vendors.
func hasPart(r *http.Request) bool { return r.URL.Query().Has("partNumber") }

// isPart tells requests that send part n of an upload.
func isPart(r *http.Request, n string) bool {
	return r.Method == http.MethodPut && r.URL.Query().Get("partNumber") == n
}

// isLastPart tells requests that send the last part of a large file, of most vendors.
func isLastPart(r *http.Request) bool { return isPart(r, "5") }

// partsOf counts the parts that a bucket holds of uploads of a key.
func partsOf(held *memory.Bucket, key string) (n int) {
	for _, u := range held.Uploads() {
		if u.Key == key {
			parts, _ := held.Parts(key, u.ID)
			n += len(parts)
		}
	}
	return n
}

// wantUploads checks that exactly the given uploads are open.
func wantUploads(t *testing.T, held *memory.Bucket, want ...string) {
	t.Helper()
	var got []string
	for _, u := range held.Uploads() {
		got = append(got, u.ID)
	}
	if !slices.Equal(got, want) {
		t.Errorf("uploads %q are open, want %q", got, want)
	}
}

// isCompletion tells requests that complete an upload, of most vendors.
func isCompletion(r *http.Request) bool {
	return r.Method == http.MethodPost && r.URL.Query().Has("uploadId")
}

// counts counts the requests that are of some kind.
func counts(b vendor, is func(*http.Request) bool) *atomic.Int64 {
	n := new(atomic.Int64)
	b.onRequest(func(_ http.ResponseWriter, r *http.Request) bool {
		if is(r) {
			n.Add(1)
		}
		return false
	})
	return n
}

// wantPageHeaders holds the headers of a copy at a vendor against what its original has; prefix is that of user metadata.
func wantPageHeaders(t *testing.T, h http.Header, prefix string) {
	t.Helper()
	got := headers{h.Get("Content-Type"), h.Get("Cache-Control"), h.Get("Content-Disposition"), h.Get("Content-Encoding"),
		h.Get("Content-Language"), h.Get("Expires"), map[string]string{"owner": h.Get(prefix + "Owner"), "mtime": h.Get(prefix + "Mtime")}}
	if diff := cmp.Diff(pageHeaders(), got); diff != "" {
		t.Errorf("metadata at the vendor:\n%s", diff)
	}
}

// failsOnce answers the first request of a kind to the upload of a large file: it arrives all the same.
func failsOnce(t *testing.T, b vendor, is func(*http.Request) bool, answer http.HandlerFunc) {
	t.Helper()
	source := filepath.Join(t.TempDir(), "source")
	writeFile(t, filepath.Join(source, "big"), bigFile, 3)
	var failed atomic.Bool
	b.onRequest(func(w http.ResponseWriter, r *http.Request) bool {
		if !is(r) || failed.Swap(true) {
			return false
		}
		answer(w, r)
		return true
	})
	c := command{env: b.env("DST")}
	doc := c.run(t, "import", source, b.location("x/"), "--yes", "--json").want(t, 0).document(t)
	if doc.Objects["copied"] != 1 || !failed.Load() {
		t.Errorf("%v, failed once: %v", doc.Objects, failed.Load())
	}
	b.onRequest(nil)
	same(t, b.holdings(t, "x/"), holdings(t, source))
}

// flipAt changes one byte of what is read.
type flipAt struct {
	r  io.Reader
	at int // bytes before it
}

// Read reads.
func (f *flipAt) Read(p []byte) (int, error) {
	n, err := f.r.Read(p)
	if f.at >= 0 && f.at < n {
		p[f.at] ^= 1
	}
	f.at -= n
	return n, err
}

// importTo makes the words of a run to a new bucket that something is wrong with.
func importTo[B vendor](open func(*testing.T) B, change func(B), options ...string) func(*testing.T, *command) []string {
	return func(t *testing.T, c *command) []string {
		b := open(t)
		change(b)
		c.env = b.env("DST")
		return []string{"import", file(t), b.location("x/", options...)}
	}
}

// withEnv adds variables to those of a run, or has those alone.
func withEnv(args func(*testing.T, *command) []string, alone bool, env ...string) func(*testing.T, *command) []string {
	return func(t *testing.T, c *command) []string {
		words := args(t, c)
		if alone {
			c.env = nil
		}
		c.env = append(c.env, env...)
		return words
	}
}

// importAt makes the words of a run to a location.
func importAt(location string) func(*testing.T, *command) []string {
	return func(t *testing.T, _ *command) []string { return []string{"import", file(t), location} }
}

// place is a location, with options.
func place(scheme, name, prefix string, options ...string) string {
	return scheme + "://" + name + "/" + prefix + "?" + strings.Join(options, "&")
}
