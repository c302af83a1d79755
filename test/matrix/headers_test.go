//go:build integration

package matrix_test

import (
	"bytes"
	"cmp"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
	fakes3 "github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// addingServer is a server that adds a header to its responses. The sources are in addingVendors of
// package wire, which also says what is only our belief.
type addingServer struct {
	vendor, scheme string
	header         string
	add            func(http.Header) // nil if the provider's fake adds the header itself
	own            string            // the value of the objects that are stored with the header
	hides          bool              // the added value replaces a stored one
	unknown        bool              // Brigade cannot tell whether an object has the header
}

func addingServers() []addingServer {
	const disposition, cache, date = "Content-Disposition", "Cache-Control", "Thu, 01 Jan 2037 00:00:00 GMT"
	forcing := func(vendor, scheme, sign, value string) addingServer {
		return addingServer{vendor, scheme, disposition, func(h http.Header) {
			h.Set(sign, value)
			h.Set(disposition, "attachment")
		}, "inline", true, true}
	}
	defaults := func(h http.Header, pairs ...string) {
		for pair := range slices.Chunk(pairs, 2) {
			h.Set(pair[0], cmp.Or(h.Get(pair[0]), pair[1]))
		}
	}
	return []addingServer{
		forcing("COS", "cos", "X-Cos-Force-Download", "true"),
		forcing("COS", "s3", "X-Amz-Force-Download", "true"),
		forcing("OSS", "oss", "X-Oss-Force-Download", "true"),
		forcing("OSS", "s3", "X-Oss-Force-Download", "true"),
		forcing("OBS", "s3", "Server", "OBS"),
		// The native APIs tell a default from a stored value that equals it.
		{vendor: "Google", scheme: "gs", header: cache, own: "private, max-age=0"},
		{vendor: "Kodo", scheme: "kodo", header: cache, own: "public, max-age=31536000"},
		{vendor: "Kodo", scheme: "kodo", header: "Content-Encoding", own: "br"},
		{vendor: "BOS", scheme: "bos", header: "Expires", own: date},
		{vendor: "Google", scheme: "s3", header: cache, own: "no-store", unknown: true, add: func(h http.Header) {
			defaults(h, "X-Goog-Generation", "1", cache, "private, max-age=0", "Expires", h.Get("Date"))
		}},
		{vendor: "Kodo", scheme: "s3", header: cache, own: "no-store", unknown: true, add: func(h http.Header) {
			defaults(h, "X-Reqid", "1", cache, "public, max-age=31536000", disposition, `inline; filename="a"; filename*=utf-8''a`)
		}},
		{vendor: "BOS", scheme: "s3", header: "Expires", own: date, add: func(h http.Header) {
			defaults(h, "Server", "BceBos", "Expires", wire.Date(h.Get("Date")).Add(72*time.Hour).Format(http.TimeFormat))
		}},
		{vendor: "USS", scheme: "uss", header: cache, own: "no-store", add: func(h http.Header) {
			defaults(h, cache, "max-age=691200", "Expires", date)
		}},
		{vendor: "Amazon", scheme: "s3", header: disposition, own: "attachment"},
	}
}

// startFake starts the fake of a provider.
func startFake(t *testing.T, scheme string) *stand {
	all := places()
	p := all[slices.IndexFunc(all, func(p place) bool { return p.scheme == scheme })]
	if scheme != "s3" {
		return &stand{p, p.start(t)}
	}
	_, at := fakes3.Start(t, fakes3.Habits{})
	return &stand{p, spot{
		bucket: "matrix", options: url.Values{"endpoint": {at}}, account: store.Credentials{AccessKey: "key", SecretKey: "secret"},
	}}
}

// behind returns s as seen through a proxy that calls edit for each successful read.
func (s *stand) behind(t *testing.T, edit func(*http.Response)) *stand {
	target, err := url.Parse(s.options.Get("endpoint"))
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = &http.Transport{DisableCompression: true}
	proxy.ModifyResponse = func(r *http.Response) error {
		if m := r.Request.Method; r.StatusCode < 300 && (m == http.MethodGet || m == http.MethodHead) {
			edit(r)
		}
		return nil
	}
	front := *s
	front.options = s.location("", "endpoint", fakehttp.Start(t, proxy)).Options
	return &front
}

// headerObjects holds the sizes of the test's objects. Those named "own" are stored with the header.
var headerObjects = map[string]int{"plain": 3, "own": 4, "plain-parts": 200 << 10, "own-parts": 201 << 10}

func (a *addingServer) fill(t *testing.T, s *stand, folder, value string) {
	t.Helper()
	d := s.open(t, folder, store.RoleDestination)
	for key, size := range headerObjects {
		var m store.Metadata
		own := strings.HasPrefix(key, "own")
		if own && s.scheme != "kodo" {
			*wire.ContentField(&m, a.header) = value
		}
		body := store.Body{Bytes: bytes.Repeat([]byte("x"), size), Size: int64(size)}
		_, err := d.Put(t.Context(), key, body, store.PutOptions{Meta: m})
		if err == nil && own && s.scheme == "kodo" { // Brigade cannot write such headers.
			o := *s.bucketOf.Get(folder + "/" + key)
			o.Header = o.Header.Clone()
			o.Header.Set("X-Qn-Meta-!"+a.header, value)
			err = s.bucketOf.Put(&o, func(*memory.Object) error { return nil })
		}
		if err != nil {
			t.Fatalf("Put(%q) = %v, want nil", key, err)
		}
	}
}

// wantStored checks that the objects have the given values of the header, and no other headers.
func (a *addingServer) wantStored(t *testing.T, s *stand, folder, plain, own string) {
	t.Helper()
	d := s.open(t, folder, store.RoleDestination)
	for key := range headerObjects {
		o, err := d.Stat(t.Context(), key)
		if err != nil {
			t.Fatalf("Stat(%q) = %v, want nil", key, err)
		}
		want := store.Metadata{ContentType: o.Meta.ContentType, User: o.Meta.User}
		*wire.ContentField(&want, a.header) = plain
		if strings.HasPrefix(key, "own") {
			*wire.ContentField(&want, a.header) = own
		}
		if wire.ReplacesMeta(o.Meta, store.PutOptions{Meta: want}) {
			t.Errorf("%s/%s is stored with %+v, want %+v", folder, key, *o.Meta, want)
		}
	}
}

// between returns a function that runs a command from one folder to another, expects it to succeed, and
// returns its output.
func between(t *testing.T, from *stand, src string, to *stand, dst string) func(args ...string) string {
	return exitingWith(t, 0, from, src, to, dst)
}

// exitingWith is like between, for any exit code.
func exitingWith(t *testing.T, code int, from *stand, src string, to *stand, dst string) func(args ...string) string {
	env := slices.Concat(from.env("SRC"), to.env("DST"), []string{"HOME=" + t.TempDir()})
	return func(args ...string) string {
		t.Helper()
		args = append(args, from.location(src).String(), to.location(dst).String(), "--yes")
		if from != to { // Kodo has no server-side copy in parts.
			args = append(args, "--set", "multipart.threshold=100KiB")
		}
		got, err := driver.Program{Path: shared.binary, Env: env, Dir: t.TempDir()}.Run(t.Context(), args...)
		if err != nil || got.Code != code {
			t.Fatalf("brigade %q = exit %d, %v; want %d\n%s%s", args, got.Code, err, code, got.Stdout, got.Stderr)
		}
		return got.Stdout + got.Stderr
	}
}

func TestAddedHeaders(t *testing.T) {
	t.Parallel()
	for _, a := range addingServers() {
		t.Run(a.vendor+" "+a.scheme+" "+a.header, func(t *testing.T) {
			busy.Parallel(t)
			stored, plain := startFake(t, a.scheme), startFake(t, "s3")
			vendor := stored
			if a.add != nil {
				vendor = stored.behind(t, func(r *http.Response) { a.add(r.Header) })
			}
			t.Run("source", func(t *testing.T) { a.testSource(t, stored, vendor, plain) })
			if a.scheme != "kodo" {
				t.Run("destination", func(t *testing.T) { a.testDestination(t, stored, vendor, plain) })
			}
		})
	}
}

func (a *addingServer) testSource(t *testing.T, stored, vendor, plain *stand) {
	a.fill(t, stored, "out", a.own)
	want := a.own
	if a.hides {
		want = ""
	}
	run := between(t, vendor, "out", plain, "copied")
	if out := run("copy"); strings.Contains(out, "not preserved") != a.unknown {
		t.Errorf("copy reports a loss = %v, want %v:\n%s", !a.unknown, a.unknown, out)
	}
	a.wantStored(t, plain, "copied", "", want)
	run("check", "--set", "verify=headers")

	// Copies that have the stored header keep it. The native APIs copy objects this recent again.
	if a.scheme == "s3" && a.unknown {
		a.fill(t, plain, "migrated", a.own)
		between(t, vendor, "out", plain, "migrated")("migrate", "--final")
		a.wantStored(t, plain, "migrated", "", a.own)
	}

	if out := between(t, vendor, "out", plain, "quiet")("copy", "-q"); out != "" {
		t.Errorf("copy -q printed %q, want nothing", out)
	}
	from := "out"
	move := []string{"move", "-q", "--set", "move.min_age=0s"}
	if a.scheme == "kodo" || a.hides && a.scheme != "s3" { // A server-side copy keeps the headers. The fake of S3 makes none.
		from = "renamed"
		between(t, vendor, "out", vendor, from)(move...)
		a.wantStored(t, stored, from, "", a.own)
	}
	if a.unknown {
		refused := exitingWith(t, 3, vendor, from, plain, "moved")
		for range 2 { // The second run finds the copies.
			if out := refused(move...); !strings.Contains(out, "--accept-loss 'unreadable header'") {
				t.Errorf("move printed %q, want the flag that accepts the loss", out)
			}
		}
		if a.hides {
			a.wantStored(t, stored, from, "", a.own)
		}
		move = append(move, "--accept-loss", "unreadable header")
	}
	if out := between(t, vendor, from, plain, "moved")(move...); out != "" {
		t.Errorf("move -q printed %q, want nothing", out)
	}
	a.wantStored(t, plain, "moved", "", want)
}

func (a *addingServer) testDestination(t *testing.T, stored, vendor, plain *stand) {
	a.fill(t, plain, "in", a.own)
	run := between(t, plain, "in", vendor, "copied")
	if out := run("copy"); strings.Contains(out, "not preserved") {
		t.Errorf("copy reports a loss, want none:\n%s", out)
	}
	run("check", "--set", "verify=headers")

	migrate := []string{"migrate"}
	if a.unknown {
		migrate = append(migrate, "--final")
	}
	between(t, plain, "in", vendor, "migrated")(migrate...)
	a.wantStored(t, stored, "migrated", "", a.own)

	between(t, plain, "in", vendor, "migrated")("copy", "--header", a.header+": "+a.own)
	a.wantStored(t, stored, "migrated", a.own, a.own)

	run("move", "--set", "move.min_age=0s")
	a.wantStored(t, stored, "copied", "", a.own)
}

func TestCloudStorageListingSparesStats(t *testing.T) {
	busy.Parallel(t)
	stored := startFake(t, "gs")
	a := addingServer{header: "Cache-Control"}
	a.fill(t, stored, "out", "no-store")
	var stats atomic.Int32
	vendor := stored.behind(t, func(r *http.Response) {
		if path := r.Request.URL.Path; strings.HasSuffix(path, "/o/out/plain") || strings.HasSuffix(path, "/o/out/own") {
			stats.Add(1)
		}
	})
	between(t, vendor, "out", startFake(t, "s3"), "copied")("copy")
	if n := stats.Load(); n != 0 {
		t.Errorf("copy sent %d requests for the metadata of small objects, want 0", n)
	}
}
