package azblob

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// entryXML is one entry of a page.
func entryXML(name, more string) string {
	return `<Blob>` + name + `<Properties><Last-Modified>Sat, 21 Nov 2026 17:00:00 GMT</Last-Modified><Etag>0x8D1</Etag>` +
		`<Content-Length>0</Content-Length><Content-MD5>1B2M2Y8AsgTpgAmY7PhCfg==</Content-MD5><BlobType>BlockBlob</BlobType>` + more + `</Blob>`
}

func named(name string) string { return entryXML("<Name>"+name+"</Name>", "</Properties>") }

// pageXML is an answer of List Blobs; it begins with a byte order mark, as the service's do.
func pageXML(next string, blobs ...string) string {
	return "\ufeff" + `<?xml version="1.0" encoding="utf-8"?><EnumerationResults ServiceEndpoint="https://acc.blob.core.windows.net/" ContainerName="con"><Blobs>` +
		strings.Join(blobs, "") + `</Blobs><NextMarker>` + next + `</NextMarker></EnumerationResults>`
}

// pages answers with pages by their markers.
func pages(all map[string]string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, all[r.URL.Query().Get("marker")]) }
}

func TestOddEntries(t *testing.T) {
	h := pages(map[string]string{"": pageXML("m1",
		named("dir/a &amp; b"),
		entryXML(`<Name Encoded="true">dir/c%EF%BF%BEd%25e</Name>`, "</Properties>"),
		entryXML("<Name>dir/d</Name><Snapshot>2026-01-01T00:00:00.0000000Z</Snapshot>", "</Properties>"),
		entryXML("<Name>dir/e</Name><Deleted>true</Deleted>", "</Properties>"),
		entryXML("<Name>dir/f</Name><VersionId>1</VersionId><IsCurrentVersion>false</IsCurrentVersion>", "</Properties>"),
		entryXML("<Name>dir/g</Name>", "<ResourceType>directory</ResourceType></Properties>"),
		entryXML("<Name>dir/h</Name>", "</Properties><Metadata><Hdi_isfolder>true</Hdi_isfolder></Metadata>"),
		entryXML("<Name>dir/i/</Name>", "</Properties>"),
	), "m1": pageXML("m2"), "m2": pageXML("", entryXML("<Name>dir/k</Name>", "<AccessTier>Archive</AccessTier></Properties><Metadata><a>b</a></Metadata>"))})
	for role, want := range map[store.Role]map[string]store.Kind{
		store.RoleSource:      {"a & b": store.KindObject, "c\ufffed%e": store.KindObject, "g": store.KindSkipped, "h": store.KindSkipped, "i/": store.KindDir, "k": store.KindObject},
		store.RoleDestination: {"a & b": store.KindObject, "c\ufffed%e": store.KindObject, "i/": store.KindDir, "k": store.KindObject},
	} {
		got := listAll(t, answering(t, role, h), store.ListOptions{})
		if len(got) != len(want) {
			t.Errorf("%s: %d entries, want %d", role, len(got), len(want))
		}
		for _, o := range got {
			if kind, ok := want[o.Key]; !ok || kind != o.Kind || o.Archived != (o.Key == "k") || o.ETag != "0x8D1" || o.ModTime.Hour() != 17 || o.Sums.MD5 == "" {
				t.Errorf("%s: listed %+v, want an expected key and kind, ETag 0x8D1, hour 17, an MD5, and only k archived", role, o)
			}
		}
	}
}

// A listing that lies ends in an error, not in an endless loop or in keys that are left out.
func TestListingsAreDistrusted(t *testing.T) {
	for name, h := range map[string]http.HandlerFunc{
		"marker repeats":    pages(map[string]string{"": pageXML("x", named("dir/a")), "x": pageXML("x", named("dir/b"))}),
		"page repeats":      pages(map[string]string{"": pageXML("x", named("dir/a")), "x": pageXML("y", named("dir/a")), "y": pageXML("x", named("dir/a"))}),
		"out of order":      pages(map[string]string{"": pageXML("", named("dir/b"), named("dir/a"))}),
		"another prefix":    pages(map[string]string{"": pageXML("", named("other/b"))}),
		"no size":           pages(map[string]string{"": pageXML("", `<Blob><Name>dir/a</Name></Blob>`)}),
		"broken encoding":   pages(map[string]string{"": pageXML("", entryXML(`<Name Encoded="true">dir/%zz</Name>`, "</Properties>"))}),
		"empty without end": func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, pageXML(r.URL.Query().Get("marker")+"x")) },
	} {
		l := answering(t, store.RoleSource, h).List(store.ListOptions{})
		var err error
		for err == nil {
			_, err = l.Next(t.Context())
		}
		if store.ClassOf(err) != store.Permanent {
			t.Errorf("%s: ended with %v", name, err)
		}
		if again, second := l.Next(t.Context()); second == nil || len(again) > 0 {
			t.Errorf("%s: goes on after the error with %v", name, again)
		}
	}
}

// TestOutageWhileTheAccountIsUnknown: a container that has shown nothing of its account is listed as any other. A server that is away for a
// moment is waited for then, and no wrong setup.
func TestOutageWhileTheAccountIsUnknown(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("restype") == "account" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		_, _ = io.WriteString(w, `<?xml version="1.0"?><EnumerationResults><Blobs/><NextMarker/></EnumerationResults>`)
	}))
	s := openWith(t, store.Config{
		Location:    store.Location{Scheme: "azblob", Bucket: "con", Path: "dir/", Options: url.Values{"account": {"acc"}, "endpoint": {server.URL}}},
		Credentials: store.Credentials{SecretKey: "a2V5"}, Role: store.RoleDestination, Concurrency: 2,
	})
	if _, err := s.Check(t.Context()); err != nil {
		t.Fatal(err)
	}
	server.Close()
	if _, err := s.List(store.ListOptions{}).Next(t.Context()); store.ClassOf(err) != store.Transient {
		t.Errorf("Next() error has class %s, want transient: %v", store.ClassOf(err), err)
	}
}
