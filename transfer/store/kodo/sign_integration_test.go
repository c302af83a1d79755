//go:build integration

package kodo

import (
	"encoding/json"
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/qiniu/go-sdk/v7/auth"
	"github.com/qiniu/go-sdk/v7/storage"
	"pgregory.net/rapid"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// TestSignaturesAgreeWithTheVendors: what the vendor's SDK makes of a key or a request is made here.
func TestSignaturesAgreeWithTheVendors(t *testing.T) {
	creds := store.Credentials{AccessKey: "ak", SecretKey: "sk"}
	theirs := auth.New("ak", "sk")
	rapid.Check(t, func(t *rapid.T) {
		key := rapid.StringMatching(`[ -~äЖ日🪣]{1,40}`).Draw(t, "key")
		s := &Store{Base: wire.Base{Bucket: "b"}}
		s.creds.Store(&creds)
		r, err := s.manage("stat", "stat", key, "")
		if err != nil {
			t.Fatal(err)
		}
		u := &url.URL{Scheme: "http", Host: "rs.example.com", Path: r.Path, RawQuery: "a=" + url.QueryEscape(key)}
		req := wire.NewRequest(r.Method, u, http.Header{})
		if err := s.caller(ofObjects).Sign(t.Context(), req, &r); err != nil {
			t.Fatal(err)
		}
		if want := storage.URIStat("b", key); req.URL.Path != want {
			t.Fatalf("path %s, want %s", req.URL.Path, want)
		}
		want, err := theirs.SignRequestV2(req)
		if got := req.Header.Get("Authorization"); err != nil || got != "Qiniu "+want {
			t.Fatalf("%s, want %s (%v)", got, want, err)
		}
		p := policy{Scope: "b:" + key, Deadline: 1900000000, InsertOnly: 1, FileType: 2}
		text, err := json.Marshal(storage.PutPolicy{Scope: p.Scope, Expires: 1900000000, InsertOnly: 1, FileType: 2})
		if got := uploadToken(creds, p); err != nil || got != theirs.SignWithData(text) {
			t.Fatalf("%s, want %s", got, theirs.SignWithData(text))
		}
		at := "http://d.example.com/" + url.PathEscape(key)
		if got, want := at+"?"+privateURL(creds, at, time.Unix(1900000000, 0)), storage.MakePrivateURL(theirs, "http://d.example.com", url.PathEscape(key), 1900000000); got != want {
			t.Fatalf("%s, want %s", got, want)
		}
	})
}
