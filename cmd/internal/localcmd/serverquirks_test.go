//go:build integration

package localcmd_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/test/sink"
)

// quirkyBucket is an in-memory S3 bucket.
type quirkyBucket struct {
	*sink.Server
	url string
}

// newQuirkyBucket returns a bucket that lists in the given order. If intercept is not nil, it sees
// every request first, and reports whether it has responded.
func newQuirkyBucket(b *treetest.Bench, order sink.Order, intercept func(http.ResponseWriter, *http.Request) bool) *quirkyBucket {
	q := &quirkyBucket{Server: sink.New(sink.Options{Keep: 32 << 20, Order: order})}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if intercept == nil || !intercept(w, r) {
			q.ServeHTTP(w, r)
		}
	}))
	b.T.Cleanup(server.Close)
	q.url = "s3://bucket/?region=us-east-1&endpoint=" + server.URL
	for _, name := range []string{"SRC_ACCESS_KEY", "SRC_SECRET_KEY", "DST_ACCESS_KEY", "DST_SECRET_KEY"} {
		b.Env["BRIGADE_"+name] = "test-credential"
	}
	return q
}

// fill stores n objects whose keys start with prefix.
func (q *quirkyBucket) fill(prefix string, n int) *quirkyBucket {
	for i := range n {
		r := httptest.NewRequest(http.MethodPut, fmt.Sprintf("/bucket/%s%04d", prefix, i), strings.NewReader("x"))
		r.Header.Set("Authorization", "AWS4-HMAC-SHA256 unchecked")
		q.ServeHTTP(httptest.NewRecorder(), r)
	}
	return q
}

func descending(a, b string) int { return strings.Compare(b, a) }

// lateA is byte order, except that keys that start with "a" come last.
func lateA(a, b string) int {
	late := func(key string) string {
		if strings.HasPrefix(key, "a") {
			return "z" + key
		}
		return key
	}
	return strings.Compare(late(a), late(b))
}

// runUnordered runs a job that must succeed and warn about the order of one store.
func runUnordered(b *treetest.Bench, side string, args ...string) (d client.Job) {
	b.T.Helper()
	stdout, stderr := b.Run(0, append(args, "--json")...)
	if err := json.Unmarshal([]byte(stdout), &d); err != nil {
		b.T.Fatal(err)
	}
	if !slices.Equal(d.Unordered, []string{side}) || strings.Count(stderr, "the "+side+" lists keys out of order") != 1 {
		b.T.Errorf("unordered = %q with the messages %q, want one warning about the %s", d.Unordered, stderr, side)
	}
	return d
}

func TestUnorderedDestinationIsDetected(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	to := newQuirkyBucket(b, descending, nil)
	if d := runUnordered(b, "destination", "import", b.Src, to.url, "--yes"); d.Objects.Copied != 10 || d.Pass != 1 {
		t.Errorf("at the confirming listing: pass %d has %+v, want 10 copied in pass 1", d.Pass, d.Objects)
	}
	if d := runUnordered(b, "destination", "import", b.Src, to.url, "--yes", "--restart"); d.Objects.Skipped != 10 || d.Pass != 1 {
		t.Errorf("at the scan: pass %d has %+v, want 10 skipped in pass 1", d.Pass, d.Objects)
	}
	if stdout, stderr := b.Run(0, "import", b.Src, to.url, "--dry-run", "--json"); !strings.Contains(stdout, `"skip":10`) {
		t.Errorf("the dry run printed %s%s, want 10 objects to skip", stdout, stderr)
	}
	if _, stderr := b.Run(1, "ls", to.url+"&list_order=bytes"); !strings.Contains(stderr, "list_order=none") {
		t.Errorf("list_order=bytes printed %q, want an error that names list_order=none", stderr)
	}
}

// The first 2,000 keys are in order, so the scan has settled some before it sees the disorder.
func TestDisorderOnALaterPage(t *testing.T) {
	t.Parallel()
	const sorted, total = 2000, 2003
	for _, side := range []string{"source", "destination"} {
		b := treetest.NewBench(t)
		orders := map[string]sink.Order{side: lateA}
		from := newQuirkyBucket(b, orders["source"], nil).fill("k", sorted).fill("a", 3)
		to := newQuirkyBucket(b, orders["destination"], nil).fill("k", sorted).fill("a", 2)
		if side == "source" {
			if stdout, _ := b.Run(0, "ls", from.url); strings.Count(stdout, "\n") != total || !strings.Contains(stdout, "a0002") {
				t.Errorf("ls printed %d lines, want each of the %d keys once", strings.Count(stdout, "\n"), total)
			}
		}
		stdout, _ := b.Run(0, "import", from.url, to.url, "--dry-run", "--json")
		if want := `"listed":2003,"copy":1,"skip":2002,"filter":0,"extra":0`; !strings.Contains(stdout, want) {
			t.Errorf("%s: the dry run printed %s, want %s", side, stdout, want)
		}
		d := runUnordered(b, side, "import", from.url, to.url, "--yes", "--delete")
		if o := d.Objects; o.Found != total || o.Copied+o.Skipped != total || to.Stats().Requests["DeleteObject"] != 0 {
			t.Errorf("%s: objects = %+v after the requests %v, want %d found and no deletion", side, o, to.Stats().Requests, total)
		}
		if stdout, _ := b.Run(0, "ls", to.url); strings.Count(stdout, "\n") != total {
			t.Errorf("%s: the destination has %d objects, want %d", side, strings.Count(stdout, "\n"), total)
		}
	}
}

// The scan reaches the newer object's key before the listing shows the object or any disorder.
func TestUpdateKeepsANewerObjectThatIsListedLate(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Write("a0000", "older")
	if err := os.Chtimes(filepath.Join(b.Src, "a0000"), time.Time{}, time.Now().Add(-24*time.Hour)); err != nil {
		t.Fatal(err)
	}
	to := newQuirkyBucket(b, lateA, nil).fill("k", 2000).fill("a", 1)
	d := runUnordered(b, "destination", "import", b.Src, to.url, "--yes", "--update")
	if o := d.Objects; o.Filtered != 1 || o.Failed != 0 {
		t.Errorf("objects = %+v, want 1 kept as newer and none failed", o)
	}
}

func TestNodeSwitchesUnorderedStores(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	from, to := newQuirkyBucket(n.Bench, descending, nil).fill("k", 20), newQuirkyBucket(n.Bench, descending, nil).fill("k", 5)
	file := filepath.Join(n.Dir, "job.yaml")
	const keys = "access_key: test-access, secret_key: test-secret"
	text := fmt.Sprintf("id: j\nsource: {url: %q, %s}\ndestination: {url: %q, %[2]s}\n", from.url, keys, to.url)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	n.Run(0, "ctl", "add", file, "--yes")
	n.Reaches("j", fsm.Succeeded)
	if d := n.Status("j"); d.Objects.Copied != 15 || d.Objects.Skipped != 5 || len(d.Unordered) != 2 {
		t.Errorf("objects = %+v with %q unordered, want 15 copied, 5 skipped and both stores", d.Objects, d.Unordered)
	}
	if stdout, _ := n.Run(0, "ctl", "status", "j"); !strings.Contains(stdout, "list_order=none") {
		t.Errorf("ctl status printed %q, want a warning that names list_order=none", stdout)
	}
}

// Amazon requires a new upload after a 409; see CompleteMultipartUploadInput.IfNoneMatch in its SDK.
func TestConflictOnCompletionStartsANewUpload(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Write("large", strings.Repeat("x", 200<<10))
	var first sync.Once
	var conflicted string
	to := newQuirkyBucket(b, nil, func(w http.ResponseWriter, r *http.Request) bool {
		id := r.URL.Query().Get("uploadId")
		if r.Method != http.MethodPost || id == "" {
			return false
		}
		first.Do(func() { conflicted = id })
		if id == conflicted {
			w.WriteHeader(http.StatusConflict)
			io.WriteString(w, "<Error><Code>ConditionalRequestConflict</Code></Error>")
		}
		return id == conflicted
	})
	d := b.Document(0, "import", b.Src, to.url, "--yes", "--set", "multipart.threshold=100KiB")
	sent := to.Stats().Requests
	if d.Objects.Copied != 11 || sent["CreateMultipartUpload"] != 2 || sent["AbortMultipartUpload"] != 1 {
		t.Errorf("%d objects copied with the requests %v, want 11, with two uploads of which one was aborted", d.Objects.Copied, sent)
	}
}
