package objectcopy

import (
	"bytes"
	"context"
	"crypto/md5"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/urllist"
)

// webResponse is the nth response of a web server, counted from 1.
type webResponse struct {
	http.ResponseWriter
	request *http.Request
	n       int
	data    []byte
}

var longAgo = time.Date(2020, 1, 2, 3, 4, 5, 0, time.UTC)

// later returns a time that differs in each response.
func (r webResponse) later() time.Time { return time.Now().Add(time.Duration(r.n) * time.Second) }

func (r webResponse) serveFile(etag string, modified time.Time) {
	if etag != "" {
		r.Header().Set("ETag", strconv.Quote(etag))
	}
	http.ServeContent(r, r.request, "", modified, bytes.NewReader(r.data))
}

func (r webResponse) serveChunked() {
	r.Header().Set("Transfer-Encoding", "chunked")
	_, _ = r.Write(r.data)
}

func (r webResponse) serveGenerated() {
	r.Header().Set("Last-Modified", r.later().UTC().Format(http.TimeFormat))
	r.Header().Set("Content-Length", strconv.Itoa(len(r.data)))
	_, _ = r.Write(r.data)
}

// asksForPart reports whether the request is for a range other than that of a Stat.
func (r webResponse) asksForPart() bool {
	asked := r.request.Header.Get("Range")
	return asked != "" && asked != "bytes=0-0"
}

// webServer describes a server's behavior.
type webServer struct {
	serve func(webResponse)
	// changes is set if each response has other content, and grows if it also has another size.
	changes, grows bool
}

func withParts(serve func(webResponse)) webServer {
	return webServer{serve: func(r webResponse) {
		if r.asksForPart() {
			serve(r)
		} else {
			r.serveFile("v1", longAgo)
		}
	}}
}

func withRange(header string) webServer {
	return withParts(func(r webResponse) {
		r.request.Header.Set("Range", header)
		r.serveFile("v1", longAgo)
	})
}

func unreliableServers() map[string]webServer {
	return map[string]webServer{
		"time of the request": {serve: func(r webResponse) { r.serveFile("", r.later()) }},
		"mirrors":             {serve: func(r webResponse) { r.serveFile(fmt.Sprint("mirror", r.n), longAgo) }},
		"short ranges": withParts(func(r webResponse) {
			var first int
			_, _ = fmt.Sscanf(r.request.Header.Get("Range"), "bytes=%d-", &first)
			r.request.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", first, first+9))
			r.serveFile("v1", longAgo)
		}),
		"wrong range":   withRange("bytes=1-100"),
		"ignored range": withRange(""),
		"false claim of ranges": {serve: func(r webResponse) {
			r.request.Header.Del("Range")
			r.serveFile("v1", longAgo)
		}},
		"416":     withParts(func(r webResponse) { r.WriteHeader(http.StatusRequestedRangeNotSatisfiable) }),
		"412":     withParts(func(r webResponse) { r.WriteHeader(http.StatusPreconditionFailed) }),
		"chunked": {serve: webResponse.serveChunked},

		"chunked, generated": {serve: webResponse.serveChunked, changes: true, grows: true},
		"sized, generated":   {serve: webResponse.serveGenerated, changes: true, grows: true},
		"no validators":      {serve: func(r webResponse) { r.serveFile("", time.Time{}) }, changes: true},
	}
}

// webBench copies the URLs of one server.
type webBench struct {
	*copyBench
	url  string
	dst  *memstore.Store
	list Listed
	// replacer, if not nil, examines the key before the copy.
	replacer Replacer

	mu    sync.Mutex
	sent  [][]byte       // the content of the object at each request
	asked map[string]int // the number of requests, by path
}

func newWebBench(t *testing.T, server webServer, size int, disk bool) *webBench {
	b := &webBench{dst: memstore.New(), asked: map[string]int{}}
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b.mu.Lock()
		n := len(b.sent) + 1
		data := content(size, 0)
		if server.changes {
			data = content(size, uint64(n))
		}
		if server.grows {
			data = append(data, make([]byte, n)...)
		}
		b.sent = append(b.sent, data)
		b.asked[r.URL.Path]++
		b.mu.Unlock()
		server.serve(webResponse{w, r, n, data})
	}))
	t.Cleanup(site.Close)
	src, err := urllist.Open(t.Context(), store.Config{Role: store.RoleSource, Concurrency: benchSlots})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = src.Close() })
	var to store.Destination = memstore.Multipart{Store: b.dst}
	if disk {
		d := memstore.NewDisk()
		to, b.dst = d, d.Store
	}
	b.copyBench, b.url = newCopyBench(t, src, to), site.URL
	return b
}

// copyURL looks up and copies a key as a task would. old is nil for a first copy.
func (b *webBench) copyURL(key string, old *store.Object) Result {
	b.t.Helper()
	ctx, env := b.t.Context(), b.env(b)
	if err := b.node.Slots.Acquire(ctx, b.job.JobID); err != nil {
		b.t.Fatal(err)
	}
	defer b.node.Slots.Release(b.job.JobID)
	req := Request{Source: &store.Object{Key: key, Origin: b.url + "/" + key}, Existing: old, Listed: b.list}
	req.Replacer, req.LookFirst = b.replacer, b.replacer != nil
	var now store.Object
	var err error
	if old == nil {
		now, req.EarlyRead, err = Fetch(ctx, env, req.Source)
	} else {
		now, err = proof.StatSource(ctx, env.Requests, req.Source)
	}
	if err != nil {
		return Result{Outcome: record.Failed, Err: err}
	}
	req.Source = &now
	res, _ := Copy(ctx, env, req)
	req.EarlyRead.Discard()
	if b.memory.InUse() != 0 {
		b.t.Error("memory was not given back")
	}
	return res
}

func (b *webBench) requests(key string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.asked["/"+key]
}

// checkCopy fails the test unless the copy has the content that the object had at one request.
func (b *webBench) checkCopy(key string, res Result) {
	b.t.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	got := b.dst.Data(key)
	if res.Outcome != record.Copied || !slices.ContainsFunc(b.sent, func(v []byte) bool { return bytes.Equal(v, got) }) {
		b.t.Fatalf("Copy() = %s, %v, with %d bytes; want a copy of one version", res.Outcome, res.Err, len(got))
	}
	b.clean(b.dst)
}

// eachWebCopy runs a test for each method of writing: from memory, streamed and divided.
func eachWebCopy(t *testing.T, test func(t *testing.T, size int, disk bool)) {
	for _, size := range []int{20, 500, 2500} {
		for _, disk := range []bool{false, true} {
			t.Run(fmt.Sprintf("%d bytes, disk %t", size, disk), func(t *testing.T) { test(t, size, disk) })
		}
	}
}

func TestUnreliableServerIsDownloadedWhole(t *testing.T) {
	for name, server := range unreliableServers() {
		t.Run(name, func(t *testing.T) {
			eachWebCopy(t, func(t *testing.T, size int, disk bool) {
				b := newWebBench(t, server, size, disk)
				res := b.copyURL("first", nil)
				b.checkCopy("first", res)
				if size > 1000 && res.Note == "" {
					t.Error("the result of a large copy does not say what was checked")
				}
				b.checkCopy("second", b.copyURL("second", nil))
				if got := b.requests("second"); got != 1 {
					t.Errorf("the host's second object took %d requests, want 1", got)
				}

				b = newWebBench(t, server, size, disk)
				old := b.dst.Set("k", []byte("old"))
				b.checkCopy("k", b.copyURL("k", &old))
			})
		})
	}
}

func TestCopyFromAnUnreliableServerCanBeChecked(t *testing.T) {
	for name, server := range unreliableServers() {
		if server.changes {
			continue
		}
		b := newWebBench(t, server, 2500, false)
		ctx, env, dst := t.Context(), b.env(b), b.dst.Set("k", content(2500, 0))
		src, err := proof.StatSource(ctx, env.Requests, &store.Object{Key: "k", Origin: b.url + "/k"})
		if err != nil {
			t.Fatal(err)
		}
		if _, difference, err := env.contents().ReadBoth(ctx, &src, &dst); difference != nil || err != nil {
			t.Errorf("%s: ReadBoth() = %v, %v; want no difference", name, difference, err)
		}
		if equal, _, err := env.contents().SameBytes(ctx, &src, &dst); !equal || err != nil {
			t.Errorf("%s: SameBytes() = %t, %v; want true", name, equal, err)
		}
	}
}

func TestReliableServerKeepsItsRanges(t *testing.T) {
	for _, etag := range []string{"v1", ""} {
		changesOnce := webServer{serve: func(r webResponse) {
			if r.n == 1 {
				r.serveFile("", longAgo.Add(-time.Hour))
			} else {
				r.serveFile(etag, longAgo)
			}
		}}
		b := newWebBench(t, changesOnce, 2500, false)
		res := b.copyURL("k", nil)
		b.checkCopy("k", res)
		if res.How != "multipart" || res.Note != "" {
			t.Errorf("ETag %q: copied by %q with the note %q, want multipart and none", etag, res.How, res.Note)
		}
	}
}

func TestRangesOfDifferentVersionsAreNotJoined(t *testing.T) {
	now := time.Now()
	for name, serve := range map[string]func(webResponse){
		"changed within its second": func(r webResponse) {
			r.Header().Set("Date", now.UTC().Format(http.TimeFormat))
			r.serveFile("", now)
		},
		"weak ETags": func(r webResponse) {
			r.Header().Set("ETag", fmt.Sprintf(`W/"%d"`, r.n))
			r.serveFile("", longAgo)
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newWebBench(t, webServer{serve: serve, changes: true}, 2500, true)
			b.checkCopy("k", b.copyURL("k", nil))
		})
	}
}

func TestResponseWithoutLengthIsRequestedOnce(t *testing.T) {
	for _, size := range []int{0, 20, maxUnpooled, 2*maxUnpooled - 1, 2 * maxUnpooled, 5 * maxUnpooled} {
		b := newWebBench(t, webServer{serve: webResponse.serveChunked}, size, false)
		b.node.Tuning.BufferedMax = 2 * maxUnpooled
		res := b.copyURL("k", nil)
		b.checkCopy("k", res)
		if b.requests("k") != 1 || res.SourceChecked != "" || res.Note != record.ReasonWholeEnd {
			t.Errorf("%d bytes: %d requests, source checked by %q, note %q; want 1, no checksum and only the end",
				size, b.requests("k"), res.SourceChecked, res.Note)
		}
	}
}

func TestTruncatedDownloadNeverPasses(t *testing.T) {
	cut := func(header, value string) webServer {
		return webServer{serve: func(r webResponse) {
			r.Header().Set(header, value)
			_, _ = r.Write(r.data[:len(r.data)-r.n%7-1])
			r.ResponseWriter.(http.Flusher).Flush()
			panic(http.ErrAbortHandler)
		}}
	}
	for _, size := range []int{20, 500, maxUnpooled + 20, 3 * maxUnpooled} {
		for name, server := range map[string]webServer{
			"chunked":         cut("Transfer-Encoding", "chunked"),
			"until the close": cut("Transfer-Encoding", "identity"),
			"with its length": cut("Content-Length", strconv.Itoa(size)),
		} {
			b := newWebBench(t, server, size, true)
			b.node.Tuning.BufferedMax = 2 * maxUnpooled
			if res := b.copyURL("k", nil); res.Outcome != record.Failed || b.dst.Data("k") != nil {
				t.Errorf("%s, %d bytes: Copy() = %s, %v; want a failure and no copy", name, size, res.Outcome, res.Err)
			}
		}
	}
}

func TestDownloadMustMatchItsList(t *testing.T) {
	servers := unreliableServers()
	for _, name := range []string{"mirrors", "short ranges", "chunked"} {
		eachWebCopy(t, func(t *testing.T, size int, disk bool) {
			right, wrong := md5.Sum(content(size, 0)), md5.Sum(nil)
			for _, list := range []Listed{{Size: new(int64(size + 1))}, {Sums: store.Checksums{MD5: string(wrong[:])}}} {
				b := newWebBench(t, servers[name], size, disk)
				b.list = list
				if res := b.copyURL("k", nil); store.ClassOf(res.Err) != store.Mismatch || b.dst.Data("k") != nil {
					t.Errorf("%s: Copy() = %s, %v; want a mismatch and no copy", name, res.Outcome, res.Err)
				}
			}
			b := newWebBench(t, servers[name], size, disk)
			b.list = Listed{Size: new(int64(size)), Sums: store.Checksums{MD5: string(right[:])}}
			res := b.copyURL("k", nil)
			b.checkCopy("k", res)
			if res.SourceChecked != "md5" {
				t.Errorf("%s: the source was checked by %q, want md5", name, res.SourceChecked)
			}
		})
	}
}

func TestFileThatIsBeingRewrittenKeepsItsCopy(t *testing.T) {
	rewritten := webServer{serve: func(r webResponse) { r.serveFile(strconv.Itoa(r.n), r.later()) }, changes: true}
	eachWebCopy(t, func(t *testing.T, size int, disk bool) {
		b := newWebBench(t, rewritten, size, disk)
		old := b.dst.Set("k", []byte("old"))
		if res := b.copyURL("k", &old); res.Outcome != record.Changed || string(b.dst.Data("k")) != "old" {
			t.Errorf("Copy() = %s, %v; want changed, and the previous copy", res.Outcome, res.Err)
		}
	})
}

func TestBrokenDownloadFromMirrorsStartsOver(t *testing.T) {
	breaksOnce := webServer{changes: true, serve: func(r webResponse) {
		if r.n > 1 {
			r.request.Header.Del("If-Match")
			r.serveFile(strconv.Itoa(r.n), longAgo)
			return
		}
		r.Header().Set("ETag", `"1"`)
		r.Header().Set("Accept-Ranges", "bytes")
		r.Header().Set("Content-Length", strconv.Itoa(len(r.data)))
		_, _ = r.Write(r.data[:10])
	}}
	for _, size := range []int{20, 500} {
		b := newWebBench(t, breaksOnce, size, true)
		b.checkCopy("k", b.copyURL("k", nil))
	}
}

// A part's buffer is too small for the object, and a replacement needs its checksum first.
func TestLargeReplacementIsDownloadedOnce(t *testing.T) {
	var whole int
	noRanges := webServer{serve: func(r webResponse) {
		if r.request.Header.Get("Range") == "" {
			whole++
		}
		r.Header().Set("Content-Length", strconv.Itoa(len(r.data)))
		_, _ = r.Write(r.data)
	}}
	b := newWebBench(t, noRanges, 2500, false)
	old := b.dst.Set("k", []byte("old"))
	b.checkCopy("k", b.copyURL("k", &old))
	if whole != 1 {
		t.Errorf("the object was downloaded %d times, want once", whole)
	}
}

func TestRepeatedDownloadMayHaveAnotherSize(t *testing.T) {
	breaksOnce := webServer{changes: true, grows: true, serve: func(r webResponse) {
		r.Header().Set("Content-Length", strconv.Itoa(len(r.data)))
		if r.n == 1 {
			r.data = r.data[:10]
		}
		_, _ = r.Write(r.data)
	}}
	eachWebCopy(t, func(t *testing.T, size int, disk bool) {
		b := newWebBench(t, breaksOnce, size, disk)
		b.checkCopy("k", b.copyURL("k", nil))
	})
}

// oneVersionReplacer approves an overwrite only by the version that it was shown.
type oneVersionReplacer struct{ old *store.Object }

func (r oneVersionReplacer) Current(context.Context) (*store.Object, error) { return r.old, nil }
func (oneVersionReplacer) ApproveNew(context.Context) error                 { return nil }

func (oneVersionReplacer) Approve(context.Context, Overwrite) (Approval, error) {
	return Approval{OneVersion: true}, nil
}

func TestDownloadOfAnotherVersionThanWasApproved(t *testing.T) {
	changesOnce := webServer{serve: func(r webResponse) { r.serveFile(strconv.Itoa(min(r.n, 2)), longAgo) }}
	b := newWebBench(t, changesOnce, 20, false)
	old := b.dst.Set("k", []byte("old"))
	b.replacer = oneVersionReplacer{&old}
	if res := b.copyURL("k", &old); res.Outcome != record.Changed || string(b.dst.Data("k")) != "old" {
		t.Errorf("Copy() = %s, %v; want changed, and the previous copy", res.Outcome, res.Err)
	}
}

func TestUploadOfADownloadIsIdentifiedByItsContent(t *testing.T) {
	versions := map[string]bool{}
	for _, text := range []string{"one", "two"} {
		b := newCopyBench(t, memstore.New(), memstore.New())
		m := &multipart{copier: newCopier(b.env(b), Request{Source: &store.Object{Key: "k", Size: 3}})}
		m.source.download = &download{held: heldInMemory([]byte(text), nil)}
		versions[m.uploadVersion()] = true
	}
	if len(versions) != 2 {
		t.Errorf("uploadVersion() = %v for two contents, want that neither resumes the other's upload", versions)
	}
}
