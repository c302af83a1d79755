//go:build integration

package requested_test

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/test/servers"
)

func TestVersityGW(t *testing.T) { runCases(t, servers.StartVersityGW(t)) }

func TestMinIO(t *testing.T) { runCases(t, servers.StartMinIO(t)) }

func runCases(t *testing.T, server *servers.S3Server) {
	for name, run := range map[string]func(*world){
		"server-side": func(w *world) { setsValues(w) },
		"streamed":    func(w *world) { setsValues(w, "--set", "server_side_copy=false", "--set", "preserve.tags=true") },
		"locks":       locksCopies,
		"update":      updatesOnlyEqualNewerObjects,
		"unproven":    locksOnlyProvenContent,
		"rewrites":    rewritesOnlyHeaders,
		"scripts":     sparesWhatOtherToolsSpare,
		"rejections":  rejectsWhatCannotBeKept,
	} {
		t.Run(name, func(t *testing.T) { run(newWorld(t, server)) })
	}
}

func setsValues(w *world, flags ...string) {
	src, dst := w.bucket(account.Unversioned), w.bucket(account.Unversioned)
	for key, size := range map[string]int{"small": 10, "parts": account.PartSize + 1} {
		w.put(src, key, account.Object{
			Data: make([]byte, size), ContentType: "text/plain", Headers: account.Headers{CacheControl: "old", Language: "de"},
			Metadata: map[string]string{"own": "1", "team": "old"}, Tags: map[string]string{"own": "1"},
		})
	}
	places := []string{w.url(src), w.url(dst)}
	job := func(command, cache, tag string) []string {
		return with(with([]string{command}, places...), with(flags, "--set", "multipart.threshold=5MiB", "--cache-control", cache,
			"--header", "Content-Type: text/html", "--set-metadata", "Team=a, b=c", "--set-tag", "team="+tag)...)
	}
	want := func(cache, tag string) {
		w.Helper()
		for key, versions := range w.histories(dst) {
			v := versions[0]
			if v.Headers != (account.Headers{CacheControl: cache, Language: "de"}) || v.ContentType != "text/html" ||
				v.Metadata["own"] != "1" || v.Metadata["team"] != "a, b=c" || !maps.Equal(v.Tags, map[string]string{"own": "1", "team": tag}) {
				w.Fatalf("%s has %+v, %s, metadata %v and tags %v; want the source's values with Cache-Control %s and the tag %s",
					key, v.Headers, v.ContentType, v.Metadata, v.Tags, cache, tag)
			}
		}
	}
	w.copies(2, job("copy", "max-age=1", "x")...)
	want("max-age=1", "x")
	w.copies(0, job("copy", "max-age=1", "x")...)
	w.run(0, "", with(job("check", "max-age=1", "x"), "--verify", "headers")...)

	w.run(4, "the job requests", job("check", "max-age=1", "y")...)
	w.copies(0, job("copy", "max-age=1", "y")...)
	want("max-age=1", "y")

	w.run(4, "the job requests", job("check", "no-cache", "y")...)
	w.copies(2, job("copy", "no-cache", "y")...)
	want("no-cache", "y")
}

func updatesOnlyEqualNewerObjects(w *world) {
	src, dst := w.bucket(account.Unversioned), w.bucket(account.Unversioned)
	w.put(src, "equal", account.Object{Data: []byte("old")})
	w.put(src, "edited", account.Object{Data: []byte("old")})
	w.put(dst, "equal", account.Object{Data: []byte("old")})
	w.put(dst, "edited", account.Object{Data: []byte("new")})
	w.copies(1, "copy", w.url(src), w.url(dst), "--update", "--cache-control", "no-cache")
	if all := w.histories(dst); all["equal"][0].Headers.CacheControl == "" || all["edited"][0].Headers.CacheControl != "" {
		w.Errorf("the bucket has %#v, want only the equal object rewritten", all)
	}
}

func rewritesOnlyHeaders(w *world) {
	for _, flag := range []string{"--compare=size", "--update"} {
		src, dst := w.bucket(account.Unversioned), w.bucket(account.Unversioned)
		own := account.Object{
			ContentType: "application/wasm", Headers: account.Headers{Language: "de"},
			Metadata: map[string]string{"own": "1"}, Tags: map[string]string{"own": "1"},
		}
		for key, data := range map[string]string{"equal": "old", "edited": "new"} {
			w.put(src, key, account.Object{Data: []byte("old")})
			own.Data = []byte(data)
			w.put(dst, key, own)
		}
		for _, n := range []int{1, 0} {
			w.copies(n, "copy", w.url(src), w.url(dst), flag, "--cache-control", "no-cache")
		}
		all := w.histories(dst)
		if v := all["equal"][0]; v.Headers != (account.Headers{CacheControl: "no-cache", Language: "de"}) ||
			v.ContentType != own.ContentType || v.Metadata["own"] != "1" || !maps.Equal(v.Tags, own.Tags) {
			w.Errorf("%s: the equal object is %#v, want its own values and the requested one", flag, v)
		}
		if v := all["edited"][0]; v.Headers != own.Headers {
			w.Errorf("%s: the edited object is %#v, want it untouched", flag, v)
		}
	}
}

func sparesWhatOtherToolsSpare(w *world) {
	file, dst := w.file("app.js", []byte("old")), w.bucket(account.Unversioned)
	src := filepath.Dir(file)
	touch := func(days int) { w.must(os.Chtimes(file, date(days), date(days))) }
	touch(-1)
	w.put(dst, "app.js", account.Object{Data: []byte("new")})
	w.copies(0, "s3", "sync", src, w.url(dst), "--cache-control", "no-cache") // The object is newer.
	w.copies(0, "s3", "sync", w.url(dst), src)                                // The file is older.
	w.copies(0, "copy", src, w.url(dst), "--size-only", "--header-upload", "Cache-Control: no-cache")
	touch(1)
	w.copies(1, "s3", "sync", src, w.url(dst), "--cache-control", "max-age=1")
	w.copies(0, "s3", "sync", src, w.url(dst), "--cache-control", "no-cache")
	w.copies(1, "s3", "cp", file, strings.Replace(w.url(dst), "/?", "/x.html?", 1))
	all := w.histories(dst)
	if got := all["app.js"][0].Headers.CacheControl; got != "max-age=1" {
		w.Errorf("Cache-Control = %q, want that of the run that copied the object", got)
	}
	if got := all["x.html"][0].ContentType; !strings.Contains(got, "javascript") {
		w.Errorf("Content-Type of the renamed copy = %q, want that of the source's name", got)
	}
}

func date(days int) time.Time { return time.Now().UTC().AddDate(0, 0, days).Truncate(time.Second) }

func locksCopies(w *world) {
	src, dst := filepath.Dir(w.file("dump", []byte("data"))), w.bucket(account.Locked)
	job := func(command, mode string, until time.Time, more ...string) []string {
		return with([]string{command, src, w.url(dst), "--lock-mode", mode, "--lock-until", until.Format(time.RFC3339)}, more...)
	}
	want := func(lock account.Lock) {
		w.Helper()
		all := w.histories(dst)
		got := all["dump"][0].Lock
		if len(all) != 1 || len(all["dump"]) != 1 || got.Mode != lock.Mode || !got.RetainUntil.Equal(lock.RetainUntil) || got.LegalHold != lock.LegalHold {
			w.Fatalf("the bucket has %v with the lock %+v, want one version with %+v", all, got, lock)
		}
	}
	soon, later := date(1), date(2)
	w.copies(1, job("copy", "GOVERNANCE", soon)...)
	want(account.Lock{Mode: "GOVERNANCE", RetainUntil: soon})
	w.run(0, "", job("check", "governance", soon)...)
	w.run(4, "the job requests", job("check", "governance", later)...)
	w.run(2, "--yes", job("copy", "compliance", later)...)
	want(account.Lock{Mode: "GOVERNANCE", RetainUntil: soon})

	w.copies(0, job("copy", "governance", soon, "--legal-hold")...)
	w.copies(0, job("copy", "governance", soon.Add(-time.Hour))...) // A lock is never weakened.
	want(account.Lock{Mode: "GOVERNANCE", RetainUntil: soon, LegalHold: true})

	dst += "-new"
	w.copies(1, job("copy", "compliance", soon, "--yes", "--create-bucket")...)
	want(account.Lock{Mode: "COMPLIANCE", RetainUntil: soon})
}

func locksOnlyProvenContent(w *world) {
	src, dst := filepath.Dir(w.file("dump", []byte("data"))), w.bucket(account.Locked)
	w.put(dst, "dump", account.Object{Data: []byte("junk")})
	for range 2 {
		w.run(0, "kept", "copy", src, w.url(dst), "--compare", "size", "--legal-hold")
	}
	w.copies(1, "copy", src, w.url(dst), "--legal-hold")
	if versions := w.histories(dst)["dump"]; len(versions) != 2 || versions[0].Lock.LegalHold || !versions[1].Lock.LegalHold {
		w.Errorf("the key has the versions %#v, want a hold on only the second of two", versions)
	}
}

func rejectsWhatCannotBeKept(w *world) {
	src, dst := filepath.Dir(w.file("dump", []byte("data"))), w.bucket(account.Unversioned)
	key := "file:" + w.file("key", make([]byte, 32))
	w.run(2, "cannot store", "copy", src, w.TempDir(), "--cache-control", "no-cache")
	w.run(2, "Object Lock", "copy", src, w.TempDir(), "--legal-hold")
	w.run(2, "SSE-C", "copy", src, w.TempDir(), "--dst-sse-c-key", key)
	w.run(2, "reserved", "copy", src, w.url(dst), "--set-tag", "aws:x=1")
	w.run(1, "Object Lock", "copy", src, w.url(dst), "--legal-hold")
	w.run(1, "has passed", "copy", src, w.url(dst), "--lock-mode", "governance", "--lock-until", "2001-01-01")
	w.run(1, "https", "copy", src, w.url(dst), "--dst-sse-c-key", key)
	if all := w.histories(dst); len(all) > 0 {
		w.Errorf("the rejected jobs wrote %v", all)
	}
}

func TestDroppedHeaderFailsTheObject(t *testing.T) {
	fake := s3.New(s3.Habits{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("Cache-Control")
		fake.ServeHTTP(w, r)
	}))
	defer server.Close()
	w := newWorld(t, &servers.S3Server{URL: server.URL, AccessKey: "access", SecretKey: "secret", Region: "us-east-1"})
	src := filepath.Dir(w.file("page", []byte("data")))
	for range 2 {
		w.run(3, "Cache-Control", "copy", src, w.url("bkt"), "--cache-control", "no-cache")
	}
}
