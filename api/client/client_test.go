package client

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/internal/auth"
)

var testToken = auth.New("id", [auth.SeedSize]byte{1})

func TestNewClient(t *testing.T) {
	for addr, ok := range map[string]bool{
		"127.0.0.1:7460": true, "http://[::1]:7460": true, "https://node:7460/": true, "https://node": true,
		"": false, "node": false, "ftp://node:1": false, "http://node:1/v1": false, "http://me:secret@node:1": false, "http://": false,
	} {
		if _, err := NewClient(addr, Token{}); (err == nil) != ok {
			t.Errorf("NewClient(%q) error = %v, want success = %v", addr, err, ok)
		}
	}
}

// TestClientAtAnotherServer calls something that is no node.
func TestClientAtAnotherServer(t *testing.T) {
	elsewhere := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("redirected with %v", r.Header.Get("Authorization") != "")
	}))
	defer elsewhere.Close()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/settings") {
			http.Redirect(w, r, elsewhere.URL, http.StatusTemporaryRedirect)
			return
		}
		http.Error(w, "<html>", http.StatusBadGateway)
	}))
	defer s.Close()
	c, err := NewClient(s.URL, testToken)
	if err != nil {
		t.Fatal(err)
	}
	for _, call := range []func() error{
		func() error { _, err := c.Jobs(t.Context()); return err },
		func() error { _, err := c.Settings(t.Context()); return err },
	} {
		if err := call(); err == nil || !strings.Contains(err.Error(), "does not appear to be a Brigade node") {
			t.Errorf(`call error = %v, want "does not appear to be a Brigade node"`, err)
		}
	}
}
