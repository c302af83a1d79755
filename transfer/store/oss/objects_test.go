package oss

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/storetest"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

func refusedWith(status int, body []byte, header string) *wire.ResponseError {
	h := http.Header{}
	h.Set("X-Oss-Err", header)
	return &wire.ResponseError{Status: status, Header: h, Body: body}
}

// row is what a listing tells of an object, as far as it is compared.
type row struct {
	Key, Reason string
	Kind        store.Kind
	Size        int64
	MD5, Failed bool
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
			rows = append(rows, row{o.Key, o.Reason, o.Kind, o.Size, o.Sums.MD5 != "", o.Err != nil})
		}
	}
}

// TestEncryptedObjectsHaveNoMD5: with a key of the owner's the ETag is no MD5, and from the first answer that says so on none
// is taken for one.
func TestEncryptedObjectsHaveNoMD5(t *testing.T) {
	server, at := newPlace(t)
	server.OnRequest(func(w http.ResponseWriter, _ *http.Request) bool {
		w.Header().Set("X-Oss-Server-Side-Encryption", "KMS")
		return false
	})
	s := openWith(t, at.config("", store.RoleDestination))
	o, err := s.Put(t.Context(), "k", store.Body{Bytes: []byte("x"), Size: 1}, store.PutOptions{})
	if err != nil || o.Sums.MD5 != "" || o.Sums.CRC64ECMA == "" || s.WantSums().MD5 {
		t.Errorf("%+v, %v, still wants %+v", o, err, s.WantSums())
	}
	if rows := rowsOf(t, s); len(rows) != 1 || rows[0].MD5 {
		t.Errorf("listing = %+v, want 1 object without an MD5", rows)
	}
}

// TestKeysThatCannotBe are refused here, before anything is sent.
func TestKeysThatCannotBe(t *testing.T) {
	s := answering(t, func(http.ResponseWriter, *http.Request) { t.Error("something was sent") })
	storetest.CannotBe(t, s, "/lead", `\lead`, "bad \xff", strings.Repeat("n", 1024))
}

// TestStoresThatCopyByThemselves are those of one endpoint, region and account.
func TestStoresThatCopyByThemselves(t *testing.T) {
	_, at := newPlace(t)
	here := openWith(t, at.config("", store.RoleDestination))
	other := at.config("", store.RoleSource)
	other.Location.Bucket = "other"
	if !here.CanCopyFrom(openWith(t, other)) {
		t.Error("not from another bucket of the account")
	}
	account := at.config("", store.RoleSource)
	account.Credentials.AccessKey = "other"
	region := at.config("", store.RoleSource, "region", "cn-beijing")
	for name, cfg := range map[string]store.Config{"account": account, "region": region} {
		if here.CanCopyFrom(openWith(t, cfg)) {
			t.Errorf("from another %s", name)
		}
	}
}

// TestRenew replaces credentials between two requests, and keeps those it has where there are no others.
func TestRenew(t *testing.T) {
	clearEnvironment(t)
	_, at := newPlace(t)
	cfg := at.config("", store.RoleSource)
	s := openWith(t, cfg)
	s.Finder.Service.Here = nil // the tests may run at the vendor's
	storetest.Renew(t, s, cfg.Credentials)
}
