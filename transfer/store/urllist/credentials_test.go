package urllist

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func withCookie(value string) store.Credentials {
	return store.Credentials{Headers: store.NewSecretHeaders(map[string]string{"Cookie": value})}
}

func TestSecretHeadersReachOnlyTheirHosts(t *testing.T) {
	echo := func(w http.ResponseWriter, r *http.Request) {
		if to := r.URL.Query().Get("to"); to != "" {
			http.Redirect(w, r, to, http.StatusFound)
			return
		}
		_, _ = io.WriteString(w, "got "+r.Header.Get("Cookie"))
	}
	named, other := serve(t, echo), serve(t, echo)
	options := url.Values{"auth_host": {hostOf(named.URL)}, store.SecretHeaderOption + "Cookie": {store.Hidden}}
	s := openWith(t, options, withCookie("a=old"))
	if err := s.Renew(t.Context(), withCookie("a=1; b=2")); err != nil {
		t.Fatalf("Renew() = %v, want nil", err)
	}
	for key, want := range map[string]string{
		named.URL: "got a=1; b=2", other.URL + "?to=" + named.URL: "got a=1; b=2",
		other.URL: "got ", named.URL + "?to=" + other.URL: "got ",
	} {
		if _, got, err := readAll(t, s, key); err != nil || string(got) != want {
			t.Errorf("readAll(%s) = %q, %v; want %q", key, got, err, want)
		}
	}
	for _, c := range []store.Credentials{{}, withCookie(store.Hidden)} {
		if err := s.Renew(t.Context(), c); store.ClassOf(err) != store.Misconfigured {
			t.Errorf("Renew() without a value = %v, want class misconfigured", err)
		}
	}
}

func TestIsAuthHost(t *testing.T) {
	o := options{authHosts: []string{"a.example", "b.example:443", "[::1]"}}
	for text, want := range map[string]bool{
		"http://A.example:81/": true, "https://b.example/": true, "http://[::1]:81/": true,
		"http://b.example/": false, "https://b.example:8443/": false, "https://x.a.example/": false, "https://a.example.org/": false,
	} {
		u, _ := url.Parse(text)
		if got := o.isAuthHost(u); got != want {
			t.Errorf("isAuthHost(%s) = %t, want %t", text, got, want)
		}
	}
}

func TestDeniedRequestHasARemedyAndNoSecret(t *testing.T) {
	server := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Request-Id", "id of hunter2hunter2")
		w.WriteHeader(http.StatusForbidden)
	})
	for host, want := range map[string]string{"": "header.NAME=env:", "other": "does not name", hostOf(server.URL): "expired"} {
		options := url.Values{}
		if host != "" {
			options = url.Values{"auth_host": {host}, store.SecretHeaderOption + "Cookie": {store.Hidden}}
		}
		_, err := openWith(t, options, withCookie("id=hunter2hunter2")).Stat(t.Context(), server.URL)
		text := fmt.Sprint(err)
		if !strings.Contains(text, want) || host != "" && strings.Contains(text, "hunter2") {
			t.Errorf("auth_host %q: Stat() error = %v, want %q and no secret", host, err, want)
		}
	}
}
