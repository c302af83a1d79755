package bos

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/storetest"
)

// row is what is told of an object, as far as it is compared.
type row struct {
	Key           string
	Kind          store.Kind
	Size          int64
	MD5, Archived bool
	Class         string // of Stat
}

func rowsOf(t *testing.T, s *Store) (rows []row) {
	t.Helper()
	l := s.List(store.ListOptions{})
	defer func() { _ = l.Close() }()
	for {
		page, err := l.Next(t.Context())
		if err == io.EOF {
			return rows
		}
		if err != nil {
			t.Fatal(err)
		}
		for _, o := range page {
			rows = append(rows, row{o.Key, o.Kind, o.Size, o.Sums.MD5 != "", o.Archived, ""})
		}
	}
}

// TestExpiresThatNobodySet: the server answers with one of three days; what was set stays.
func TestExpiresThatNobodySet(t *testing.T) {
	server, at := newPlace(t)
	s := openWith(t, at.config("", store.RoleSource))
	tomorrow := time.Now().Add(24 * time.Hour).UTC().Format(http.TimeFormat)
	for key, expires := range map[string]string{"none": "", "some": tomorrow} {
		if _, err := s.Put(t.Context(), key, store.Body{Bytes: []byte("x"), Size: 1}, store.PutOptions{Meta: store.Metadata{Expires: expires}}); err != nil {
			t.Fatal(err)
		}
		if o, err := s.Stat(t.Context(), key); err != nil || o.Meta.Expires != expires {
			t.Errorf("Stat(%q): Expires = %q, error = %v; want %q and nil", key, o.Meta.Expires, err, expires)
		}
	}
	seen := ""
	server.OnRequest(func(w http.ResponseWriter, _ *http.Request) bool {
		w.Header().Set("Date", time.Now().Add(-time.Hour).UTC().Format(http.TimeFormat)) // of a cache: its Expires is older than it looks
		seen = "asked"
		return false
	})
	if o, err := s.Stat(t.Context(), "none"); err != nil || seen == "" || o.Meta.Expires == "" {
		t.Errorf("from another time: expires %q, %v", o.Meta.Expires, err)
	}
}

// TestSumsAreLearned: ETags that differ from the MD5 told beside them are none, and a server without CRC64 is not asked for it.
func TestSumsAreLearned(t *testing.T) {
	server, at := newPlace(t)
	odd := func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodPut {
			return false
		}
		w.Header().Set("Etag", `"00000000000000000000000000000000"`)
		w.Header().Set("Content-Md5", "nd1uZyqVkjJA7LgRSyRU/w==")
		return true
	}
	s := openWith(t, at.config("", store.RoleDestination))
	put := func() store.Object {
		o, err := s.Put(t.Context(), "k", store.Body{Bytes: []byte("x"), Size: 1}, store.PutOptions{})
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	if o := put(); o.Sums.MD5 == "" || o.Sums.CRC64ECMA == "" || !s.WantSums().MD5 || !s.WantSums().CRC64ECMA {
		t.Errorf("at first: %+v, wants %+v", o.Sums, s.WantSums())
	}
	server.OnRequest(odd)
	if o := put(); !o.Sums.IsZero() || s.WantSums().MD5 || s.WantSums().CRC64ECMA {
		t.Errorf("then: %+v, wants %+v", o.Sums, s.WantSums())
	}
	server.OnRequest(nil)
	if rows := rowsOf(t, s); len(rows) != 1 || rows[0].MD5 {
		t.Errorf("listing = %+v, want 1 object without an MD5", rows)
	}
	server.OnRequest(func(w http.ResponseWriter, _ *http.Request) bool {
		w.Header().Set("X-Bce-Content-Crc32c", "3808858755")
		return false
	})
	if o, err := s.Stat(t.Context(), "k"); err != nil || o.Sums.CRC32C != "\xe3\x06\x92\x83" {
		t.Errorf("CRC32C %x, %v", o.Sums.CRC32C, err)
	}
}

// TestKeysThatCannotBe are refused here, before anything is sent.
func TestKeysThatCannotBe(t *testing.T) {
	s := answering(t, func(http.ResponseWriter, *http.Request) { t.Error("something was sent") })
	keys := []string{"/lead", "bad \xff", strings.Repeat("n", 1024), "a/../b", "..", "v1", "v1/", ".", "a/.."}
	storetest.CannotBe(t, s, keys...)
	for _, key := range keys {
		if _, err := s.Copy(t.Context(), s, store.Object{Key: key}, "to", store.PutOptions{}); store.ClassOf(err) != store.Permanent {
			t.Errorf("Copy(%q) error = %v, want class permanent", key, err)
		}
	}
}

// TestCopiesOnCondition: a copy looks at its destination right before, for the server does not.
func TestCopiesOnCondition(t *testing.T) {
	_, at := newPlace(t)
	s := openWith(t, at.config("", store.RoleDestination))
	put := func(key, text string) store.Object {
		o, err := s.Put(t.Context(), key, store.Body{Bytes: []byte(text), Size: int64(len(text))}, store.PutOptions{})
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	from, there := put("from", "new"), put("there", "old")
	for _, c := range []struct {
		name, key string
		cond      store.Condition
		want      store.Class
	}{
		{"absent, but there", "there", store.Condition{Absent: true}, store.Precondition},
		{"another ETag", "there", store.Condition{ETag: from.ETag}, store.Precondition},
		{"an ETag, but absent", "missing", store.Condition{ETag: from.ETag}, store.Precondition},
		{"absent, and so it is", "fresh", store.Condition{Absent: true}, ""},
		{"the ETag that is there", "there", store.Condition{ETag: there.ETag}, ""},
		{"no condition whatsoever", "fresh", store.Condition{}, ""},
	} {
		if _, err := s.Copy(t.Context(), s, from, c.key, store.PutOptions{Condition: c.cond}); store.ClassOf(err) != c.want {
			t.Errorf("%s: %v, want class %q", c.name, err, c.want)
		}
	}
	if _, err := s.Stat(t.Context(), "missing"); store.ClassOf(err) != store.NotFound {
		t.Errorf("a refused copy was made: %v", err)
	}
}

// TestStoresThatCopyByThemselves are those of one endpoint and account.
func TestStoresThatCopyByThemselves(t *testing.T) {
	_, at := newPlace(t)
	here := openWith(t, at.config("", store.RoleDestination))
	other := at.config("", store.RoleSource)
	other.Location.Bucket = "other"
	if !here.CanCopyFrom(openWith(t, other)) {
		t.Error("not from another bucket of the account")
	}
	account, region := at.config("", store.RoleSource), at.config("", store.RoleSource, "endpoint", "gz.bcebos.com")
	account.Credentials.AccessKey = "other"
	for name, cfg := range map[string]store.Config{"account": account, "region": region} {
		if here.CanCopyFrom(openWith(t, cfg)) {
			t.Errorf("from another %s", name)
		}
	}
}

// TestRenew replaces credentials between two requests, and keeps those it has where there are no others.
func TestRenew(t *testing.T) {
	t.Setenv("BCE_ACCESS_KEY_ID", "")
	_, at := newPlace(t)
	cfg := at.config("", store.RoleSource)
	storetest.Renew(t, openWith(t, cfg), cfg.Credentials)
}
