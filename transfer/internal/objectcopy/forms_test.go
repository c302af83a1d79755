package objectcopy

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	fakes3 "github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/plainer"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/internal/uploadstate"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
)

// errorResponse is the status and code with which a pickyServer responds.
type errorResponse struct {
	status int
	code   string
}

// plausibleRejections includes those of B2 (https://github.com/Intrinsec/s3proxy/issues/34) and R2
// (https://github.com/jhaals/yopass/issues/3657). The others are our guesses.
var plausibleRejections = []errorResponse{
	{400, ""}, {400, "InvalidArgument"}, {400, "InvalidRequest"}, {403, "AccessDenied"}, {404, ""},
	{405, "MethodNotAllowed"}, {417, ""}, {501, "NotImplemented"},
}

// pickyServer is an S3 server that rejects some writes without naming a reason, and a job that copies to it.
type pickyServer struct {
	*copyBench
	server  *fakes3.Server
	url     string
	src     *memstore.Store
	onlyMD5 bool // the source has no CRC, so that writes carry an MD5

	lock     sync.Mutex
	rejected []http.Header
	accepted map[string]http.Header // the union of the headers of the accepted writes, by key
}

func newPickyServer(t *testing.T, with errorResponse, rejects func(*http.Request) bool) *pickyServer {
	p := &pickyServer{src: memstore.New(), accepted: map[string]http.Header{}}
	p.server, p.url = fakes3.Start(t, fakes3.Habits{})
	p.server.OnRequest(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodPut && r.Method != http.MethodPost {
			return false
		}
		p.lock.Lock()
		defer p.lock.Unlock()
		if !rejects(r) {
			key, all := strings.TrimPrefix(r.URL.Path, "/bucket/"), r.Header.Clone()
			for name, values := range p.accepted[key] {
				all[name] = values
			}
			p.accepted[key] = all
			return false
		}
		p.rejected = append(p.rejected, r.Header)
		if with.status == http.StatusBadRequest { // like a proxy that buffers requests
			_, _ = io.Copy(io.Discard, r.Body)
		}
		w.WriteHeader(with.status)
		if with.code != "" {
			fmt.Fprintf(w, "<Error><Code>%s</Code><Message>no</Message></Error>", with.code)
		}
		return true
	})
	p.copyBench = newCopyBench(t, memKeeper{memstore.Multipart{Store: p.src}}, p.open(t, ""))
	p.job.Keep = properties.Preserve{Tags: true, OptionalTags: true, SourceClass: true, Redirects: true, Encryption: true, Access: true}
	return p
}

func (p *pickyServer) open(t *testing.T, prefix string) store.Destination {
	at, err := store.Parse("s3://bucket/" + prefix + "?region=us-east-1&endpoint=" + p.url)
	if err != nil {
		t.Fatal(err)
	}
	keys := store.Credentials{AccessKey: "access", SecretKey: "secret"}
	s, err := s3.Provider().Open(t.Context(), store.Config{Location: at, Role: store.RoleDestination, Concurrency: 4, Credentials: keys})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

// send copies a new object that has every optional property.
func (p *pickyServer) send(key string, size int, tag string) Result {
	p.src.Set(key, content(size, 1), func(o *store.Object) {
		if p.onlyMD5 {
			o.Sums = store.Checksums{MD5: o.Sums.MD5}
		}
		o.Meta = &store.Metadata{
			Class: store.StorageClass{Name: "Chilly", Tier: store.TierInfrequent}, Tags: map[string]string{"t": tag},
			Redirect: "/other", Access: store.AccessPublicRead, Encryption: store.EncryptionStore,
		}
	})
	return p.copy(p.t.Context(), p.src.Listed(key), nil)
}

// wrote reports whether an accepted write of the key had a header.
func (p *pickyServer) wrote(key, header string) bool {
	p.lock.Lock()
	defer p.lock.Unlock()
	return p.accepted[key].Get(header) != ""
}

// rejections returns the number of rejected requests, and of those among them that lacked a header.
func (p *pickyServer) rejections(header string) (all, without int) {
	p.lock.Lock()
	defer p.lock.Unlock()
	for _, h := range p.rejected {
		if h.Get(header) == "" {
			without++
		}
	}
	return len(p.rejected), without
}

func hasAnyHeader(names ...string) func(*http.Request) bool {
	return func(r *http.Request) bool {
		return slices.ContainsFunc(names, func(name string) bool { return r.Header.Get(name) != "" })
	}
}

const tagsHeader = "X-Amz-Tagging"

func TestOtherFailuresChangeNoForm(t *testing.T) {
	t.Parallel()
	for _, with := range []errorResponse{
		{400, "BadDigest"}, {400, "RequestTimeout"}, {400, "ExpiredToken"}, {403, "SignatureDoesNotMatch"},
		{409, "OperationAborted"}, {429, ""}, {500, "InternalError"}, {502, ""}, {503, "SlowDown"},
	} {
		left := 3
		p := newPickyServer(t, with, func(*http.Request) bool { left--; return left >= 0 })
		p.onlyMD5 = true
		for i := range 4 {
			p.send(fmt.Sprint(i), 10, "v")
		}
		for _, header := range []string{tagsHeader, "Content-Md5", "If-None-Match"} {
			if _, without := p.rejections(header); without > 0 || !p.wrote("3", header) {
				t.Errorf("%v: a write lacked %s", with, header)
			}
		}
	}
}

func TestRejectedTagsAffectOnlyTheirObjects(t *testing.T) {
	t.Parallel()
	const objects = 40
	for name, c := range map[string]struct {
		with       errorResponse
		tag        string // the format of the rejected values
		afterValid bool
		most       int // rejected requests
		turnsOff   bool
	}{
		"one value":           {with: errorResponse{400, "InvalidArgument"}, tag: "bad%.0s", most: plainer.Enough},
		"invalid values":      {with: errorResponse{400, "InvalidTag"}, tag: "bad%s", most: objects},
		"after a valid value": {with: errorResponse{400, "InvalidArgument"}, tag: "bad%s", afterValid: true, most: objects},
		"every value":         {with: errorResponse{400, "InvalidArgument"}, tag: "bad%s", most: manyRejections, turnsOff: true},
	} {
		p := newPickyServer(t, c.with, func(r *http.Request) bool {
			return r.Header.Get(tagsHeader) != "" && strings.Contains(r.URL.Path, "bad")
		})
		p.job.Keep = properties.Preserve{Tags: c.afterValid, OptionalTags: true}
		p.send("first", 10, "v")
		p.job.Keep.Tags = true
		for i := range objects {
			if res := p.send(fmt.Sprint("bad", i), 10, fmt.Sprintf(c.tag, fmt.Sprint(i))); res.Err != nil || !slices.ContainsFunc(res.Lost, isTagLoss) {
				t.Fatalf("%s: copy = %v with the losses %v, want a copy without any tag", name, res.Err, res.Lost)
			}
		}
		if n, _ := p.rejections(""); n > c.most {
			t.Errorf("%s: %d requests were rejected, want at most %d", name, n, c.most)
		}
		for i := range plainer.RecheckEvery {
			key := fmt.Sprint("good", i)
			p.send(key, 10, "v")
			if !p.wrote(key, tagsHeader) && (!c.turnsOff || i == plainer.RecheckEvery-1) {
				t.Fatalf("%s: %s was written without its tags", name, key)
			}
		}
	}
}

func isTagLoss(l store.Loss) bool { return l.What == properties.TagLoss }

func TestPlainDenialIsNotMultiplied(t *testing.T) {
	t.Parallel()
	const objects = 40
	for _, size := range []int{10, 500, 1500} {
		p := newPickyServer(t, errorResponse{403, "AccessDenied"}, func(r *http.Request) bool {
			return strings.Contains(r.URL.Path, "/denied/")
		})
		for i := range objects {
			if res := p.send(fmt.Sprint("denied/", i), size, "v"); !store.IsDenied(res.Err) {
				t.Fatalf("%d bytes: copy = %v, want a denial", size, res.Err)
			}
		}
		if n, unconditional := p.rejections("If-None-Match"); n > objects+2*plainer.Enough || size < 1500 && unconditional > 0 {
			t.Errorf("%d bytes: %d objects took %d requests, %d without a condition", size, objects, n, unconditional)
		}
		if res := p.send("allowed/k", size, "v"); res.Err != nil {
			t.Errorf("%d bytes: copy to another directory = %v, want nil", size, res.Err)
		}
	}
}

func TestDeniedTagsFailTheCopy(t *testing.T) {
	t.Parallel()
	p := newPickyServer(t, errorResponse{403, "AccessDenied"}, hasAnyHeader(tagsHeader))
	for _, size := range []int{10, 500, 1500} {
		if res := p.send("k", size, "v"); !store.IsDenied(res.Err) || p.server.Get("k") != nil {
			t.Errorf("%d bytes: copy = %v, want a denial and no copy", size, res.Err)
		}
	}
}

func TestRejectionOfRequiredTagsNamesThem(t *testing.T) {
	t.Parallel()
	const objects = 40
	for _, size := range []int{10, 500, 1500} {
		p := newPickyServer(t, errorResponse{501, "NotImplemented"}, hasAnyHeader(tagsHeader))
		p.job.Keep = properties.Preserve{Tags: true}
		for i := range objects {
			if res := p.send(fmt.Sprint(i), size, fmt.Sprint(i)); !strings.Contains(fmt.Sprint(res.Err), "preserve.tags=false") {
				t.Fatalf("%d bytes: copy = %v, want a hint at tags", size, res.Err)
			}
		}
		most := objects*(1+size/1000) + 16*plainer.Enough // A large object is also tried without parts.
		if n, _ := p.rejections(""); n > most {
			t.Errorf("%d bytes: %d requests were rejected, want at most %d", size, n, most)
		}
	}
}

func TestTagsSurviveWithoutMultipartUploads(t *testing.T) {
	t.Parallel()
	p := newPickyServer(t, errorResponse{501, "NotImplemented"}, func(r *http.Request) bool { return r.URL.Query().Has("uploads") })
	if res := p.send("k", 1500, "v"); res.Err != nil || !p.wrote("k", tagsHeader) {
		t.Errorf("copy = %v with the losses %v, want a single upload with tags", res.Err, res.Lost)
	}
}

func TestRejectedServerSideCopyIsStreamed(t *testing.T) {
	t.Parallel()
	for _, with := range append([]errorResponse{{404, "NoSuchKey"}, {404, "NoSuchBucket"}}, plausibleRejections...) {
		for _, size := range []int{10, 1500} {
			p := newPickyServer(t, with, hasAnyHeader("X-Amz-Copy-Source"))
			from := p.open(t, "src/")
			p.job.Source, p.job.PartsFrom = from, 1000
			o, err := from.Put(t.Context(), "k", store.Body{Bytes: content(size, 1), Size: int64(size)}, store.PutOptions{})
			if err == nil {
				o, err = from.Stat(t.Context(), o.Key)
			}
			if err != nil {
				t.Fatal(err)
			}
			res := p.copy(t.Context(), o, nil)
			if n, _ := p.rejections(""); n == 0 || res.Err != nil || !bytes.Equal(p.server.Get("k").Data, content(size, 1)) {
				t.Errorf("%v, %d bytes: copy = %v after %d rejections, want a streamed copy", with, size, res.Err, n)
			}
			p.clean()
		}
	}
}

func TestUploadWithoutListings(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	src.Set("k", content(1500, 1))
	to := unlistedUploads{memstore.Multipart{Store: dst}}
	id, err := to.CreateUpload(t.Context(), "k", store.PutOptions{})
	if err != nil {
		t.Fatal(err)
	}
	b, o := newCopyBench(t, src, to), src.Listed("k")
	b.inherited = []uploadstate.Upload{{Key: "k", ID: id, Version: store.VersionOf(&o), PartSize: 100}}
	b.copied(b.copy(t.Context(), o, nil), src, dst, "k")
}

// unlistedUploads is a destination that can list neither uploads nor parts.
type unlistedUploads struct{ memstore.Multipart }

func (unlistedUploads) ListUploads(context.Context, string) ([]store.Upload, error) {
	return nil, &store.Error{Op: "list uploads", Class: store.Permanent, Status: http.StatusBadRequest}
}

func (unlistedUploads) ListParts(context.Context, string, string) ([]store.Part, error) {
	return nil, &store.Error{Op: "list parts", Class: store.Permanent, Status: http.StatusMethodNotAllowed}
}

// lateRejecter is a destination that, like Azure, sees the tags of an upload only at its completion.
type lateRejecter struct{ memKeeper }

func (s lateRejecter) Abilities() store.Capabilities {
	a := s.memKeeper.Abilities()
	a.Scheme = "azblob"
	return a
}

func (s lateRejecter) CompleteUpload(ctx context.Context, key, id string, parts []store.Part, opts store.PutOptions) (store.Object, error) {
	if len(opts.Meta.Tags) > 0 {
		return store.Object{}, &store.Error{Op: "complete upload", Class: store.Permanent, Status: http.StatusBadRequest}
	}
	return s.memKeeper.CompleteUpload(ctx, key, id, parts, opts)
}

func TestRejectedCompletionKeepsItsParts(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	rich(src, 1500)
	b := newCopyBench(t, memKeeper{memstore.Multipart{Store: src}}, lateRejecter{memKeeper{memstore.Multipart{Store: dst}}})
	b.job.Keep = properties.Preserve{Tags: true, OptionalTags: true, SourceClass: true, Encryption: true}
	res := b.copy(t.Context(), src.Listed("k"), nil)
	b.copied(res, src, dst, "k")
	if res.Moved != 1500 || len(res.Lost) != 1 || !isTagLoss(res.Lost[0]) {
		t.Errorf("the copy sent %d bytes and lost %v, want 1500 and only the tags", res.Moved, res.Lost)
	}
}
