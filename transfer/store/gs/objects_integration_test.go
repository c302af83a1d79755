//go:build integration

package gs

import (
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func readOf(t *testing.T, s store.Source, key string, opts store.OpenOptions) ([]byte, store.Object) {
	t.Helper()
	r, o, err := s.Open(t.Context(), key, opts)
	if err != nil {
		t.Fatalf("Open(%q) error = %v, want nil", key, err)
	}
	defer r.Close()
	b, err := io.ReadAll(r)
	if err != nil {
		t.Fatalf("reading %q: error = %v, want nil", key, err)
	}
	return b, o
}

// TestSumsOfParts: everything has a CRC32C; what was made of parts has no MD5, wherever one asks.
func TestSumsOfParts(t *testing.T) {
	front, bucket := newFront(t)
	s := openFront(t, front, bucket, "", store.RoleDestination).(*Parallel)
	whole := bytes.Repeat([]byte("part"), 1000)
	one := put(t, s, "one", whole, store.PutOptions{})
	id, err := s.CreateUpload(t.Context(), "parts", store.PutOptions{})
	if err != nil {
		t.Fatal(err)
	}
	part, err := s.UploadPart(t.Context(), "parts", id, 1, store.Body{Bytes: whole, Size: int64(len(whole))})
	if err != nil {
		t.Fatal(err)
	}
	parts, err := s.CompleteUpload(t.Context(), "parts", id, []store.Part{part}, store.PutOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if one.Sums.MD5 == "" || one.Sums.CRC32C == "" || part.Sums != one.Sums {
		t.Errorf("in one piece %+v, as a part %+v", one.Sums.Hex(), part.Sums.Hex())
	}
	only := store.Checksums{CRC32C: one.Sums.CRC32C}
	if parts.Sums != only || statOf(t, s, "parts").Sums != only {
		t.Errorf("made of parts: %v", parts.Sums.Hex())
	}
	if _, o := readOf(t, s, "parts", store.OpenOptions{Offset: 3, Length: 5}); o.Sums != only {
		t.Errorf("read of parts: %v", o.Sums.Hex())
	}
	l := s.List(store.ListOptions{})
	defer l.Close()
	page, err := l.Next(t.Context())
	if err != nil || len(page) != 2 || page[0].Sums != one.Sums || page[1].Sums != only {
		t.Errorf("Next() = %+v, %v, want 2 objects with checksums %+v and %+v", page, err, one.Sums, only)
	}
}

func TestClasses(t *testing.T) {
	front, bucket := newFront(t)
	s := openFront(t, front, bucket, "", store.RoleDestination).(*Parallel)
	for _, class := range classes() {
		opts := store.PutOptions{Meta: store.Metadata{ContentType: "text/plain", Class: class}}
		put(t, s, class.Name, []byte("x"), opts)
		_, opened := readOf(t, s, class.Name, store.OpenOptions{Length: -1})
		if got := statOf(t, s, class.Name).Meta.Class; got != class || opened.Meta.Class != class {
			t.Errorf("%v: stat says %v, open %v", class, got, opened.Meta.Class)
		}
		from := statOf(t, s, "STANDARD")
		if _, err := s.Copy(t.Context(), s, from, "copy", opts); err != nil {
			t.Fatal(err)
		}
		if got := statOf(t, s, "copy").Meta; got.Class != class || got.ContentType != "text/plain" {
			t.Errorf("a copy asked for as %v: %+v", class, got)
		}
		id, err := s.CreateUpload(t.Context(), "parts", opts)
		if err != nil {
			t.Fatal(err)
		}
		part, err := s.UploadPart(t.Context(), "parts", id, 1, store.Body{Bytes: []byte("x"), Size: 1})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := s.CompleteUpload(t.Context(), "parts", id, []store.Part{part}, opts); err != nil {
			t.Fatal(err)
		}
		if got := statOf(t, s, "parts").Meta.Class; got != class {
			t.Errorf("parts of %v: %v", class, got)
		}
	}
	// Metadata that is not known stays, also where only the class is asked for.
	from := statOf(t, s, "STANDARD")
	from.Meta = nil
	if _, err := s.Copy(t.Context(), s, from, "copy", store.PutOptions{Meta: store.Metadata{Class: classArchive}}); err != nil {
		t.Fatal(err)
	}
	if got := statOf(t, s, "copy").Meta; got.Class != classArchive || got.ContentType != "text/plain" {
		t.Errorf("copy of an object that was only listed: %+v", got)
	}
	if got := classOf("REGIONAL"); got.Tier != store.TierStandard {
		t.Errorf("REGIONAL is %v", got)
	}
	if got := classOf("NEW"); got.Tier != store.TierUnknown || got.Name != "NEW" {
		t.Errorf("NEW is %v", got)
	}
}

// TestAccess: an ACL that is asked for is what readers are told.
func TestAccess(t *testing.T) {
	front, bucket := newFront(t)
	s := openFront(t, front, bucket, "", store.RoleDestination).(*Parallel)
	for _, access := range []store.Access{store.AccessPublicRead, store.AccessUnknown} {
		put(t, s, "k", []byte("x"), store.PutOptions{Meta: store.Metadata{Access: access}})
		var m store.Metadata
		lost, err := s.Detail(t.Context(), "k", store.Details{Access: true}, &m)
		if want := access; err != nil || len(lost) > 0 || m.Access != want && (want != "" || m.Access != store.AccessPrivate) {
			t.Errorf("access %q: Detail() = %+v, lost %v, error = %v; want the same access (or private if unset) and no losses", access, m, lost, err)
		}
	}
	for name, c := range map[string]struct {
		grants []grant
		want   store.Access
		lost   int
	}{
		"project":       {[]grant{{"project-owners-1", "OWNER"}, {"project-viewers-1", "READER"}, {"user-a@b", "OWNER"}}, store.AccessPrivate, 0},
		"everybody":     {[]grant{{"allUsers", "READER"}, {"allAuthenticatedUsers", "READER"}}, store.AccessPublicRead, 0},
		"accounts":      {[]grant{{"allAuthenticatedUsers", "READER"}}, store.AccessAuthenticated, 0},
		"another owner": {[]grant{{"user-a@b", "OWNER"}, {"user-c@d", "OWNER"}}, store.AccessPrivate, 1},
		"some":          {[]grant{{"group-x@y", "READER"}, {"domain-z", "READER"}}, store.AccessPrivate, 2},
	} {
		if got, lost := accessOf(c.grants); got != c.want || len(lost) != c.lost {
			t.Errorf("%s: accessOf() = %q, lost %v, want %q and %d losses", name, got, lost, c.want, c.lost)
		}
	}
	uniform := answering(t, func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusBadRequest)
		_, _ = io.WriteString(w, jsonRefusal(400, "invalid", "Cannot get legacy ACL for an object when uniform bucket-level access is enabled."))
	})
	var m store.Metadata
	if lost, err := uniform.Detail(t.Context(), "k", store.Details{Access: true}, &m); err != nil || len(lost) > 0 || m.Access != "" {
		t.Errorf("uniform access: Detail() = %+v, lost %v, error = %v; want no ACL and no losses", m, lost, err)
	}
}

// TestCopies: conditions of both sides, and copies that take several requests.
func TestCopies(t *testing.T) {
	front, bucket := newFront(t)
	front.Pieces = 3
	s := openFront(t, front, bucket, "", store.RoleDestination).(*Parallel)
	src := openFront(t, front, bucket, "", store.RoleSource)
	from := put(t, s, "from", []byte("content"), store.PutOptions{})
	there := put(t, s, "there", []byte("there"), store.PutOptions{})
	if _, err := s.Copy(t.Context(), src, from, "there", store.PutOptions{Condition: store.Condition{Absent: true}}); store.ClassOf(err) != store.Precondition {
		t.Errorf("where something is: %v", err)
	}
	o, err := s.Copy(t.Context(), src, from, "there", store.PutOptions{Condition: store.Condition{ETag: there.ETag}})
	if err != nil || o.Size != 7 || o.Sums != from.Sums || o.ETag == there.ETag {
		t.Errorf("on what was seen: %+v, %v", o, err)
	}
	if _, err := s.Copy(t.Context(), src, from, "there", store.PutOptions{Condition: store.Condition{ETag: there.ETag}}); store.ClassOf(err) != store.Precondition {
		t.Errorf("on what is gone: %v", err)
	}
	other := openAs(t, front, bucket, store.Credentials{AccessKey: "token", SecretKey: "another"})
	if s.CanCopyFrom(other) || !s.CanCopyFrom(src) || !s.CanCopyFrom(s.Store) {
		t.Error("copies depend on credentials and endpoint")
	}
	if _, err := s.CopyPart(t.Context(), store.PartCopy{Source: src, From: from, Offset: 0, Length: 1, Key: "k", Upload: "id", Number: 1}); store.ClassOf(err) != store.Permanent {
		t.Errorf("CopyPart() error = %v, want class permanent", err)
	}
}

// TestStoredWithGzip: what is stored is what is read, whole and by ranges, and its sums are its own.
func TestStoredWithGzip(t *testing.T) {
	s := openAt(t, shared.FakeGCS(t).URL, shared.FakeGCS(t).NewBucket(t), "", store.RoleDestination)
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = w.Write(bytes.Repeat([]byte("to be packed "), 1000))
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	made := put(t, s, "k", packed.Bytes(), store.PutOptions{Meta: store.Metadata{ContentType: "text/plain", ContentEncoding: "gzip"}})
	got, o := readOf(t, s, "k", store.OpenOptions{Length: -1})
	if !bytes.Equal(got, packed.Bytes()) || o.Sums != made.Sums || o.Meta.ContentEncoding != "gzip" {
		t.Errorf("%d bytes of %d stored, %+v", len(got), packed.Len(), o)
	}
	if got, _ := readOf(t, s, "k", store.OpenOptions{Offset: 5, Length: 10}); !bytes.Equal(got, packed.Bytes()[5:15]) {
		t.Errorf("range read = %x, want bytes 5 to 14 of the compressed content", got)
	}
}

func TestSingle(t *testing.T) {
	front, bucket := newFront(t)
	put(t, openFront(t, front, bucket, "", store.RoleDestination), "a/b/c", []byte("x"), store.PutOptions{})
	for path, want := range map[string]string{"a/b/c": "c", "a/b": "", "a/b/": "", "": "", "missing": ""} {
		s := openFront(t, front, bucket, path, store.RoleSource).(*Parallel)
		key, ok, err := s.Single(t.Context())
		if err != nil || ok != (want != "") || key != want {
			t.Errorf("%q: Single() = %q, %v, %v, want %q, %v, nil", path, key, ok, err, want, want != "")
		}
		if ok {
			statOf(t, s, key)
		}
	}
}
