package wire

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Only a denial shows that an object is private. A busy server has not said whether it is.
func TestIsPublicTakesOnlyADenialForPrivate(t *testing.T) {
	for _, c := range []struct {
		status int
		key    string
		public bool
		class  store.Class // of the error; "" if the response is conclusive
	}{
		{http.StatusOK, "a", true, ""},
		{http.StatusPartialContent, "a", true, ""},
		{http.StatusForbidden, "a", false, ""},
		{http.StatusUnauthorized, "a", false, ""},
		{http.StatusNotFound, "a", false, store.NotFound},
		{http.StatusTooManyRequests, "a", false, store.Throttled},
		{http.StatusServiceUnavailable, "a", false, store.Throttled},
		{http.StatusRequestTimeout, "a", false, store.Transient},
		{http.StatusInternalServerError, "a", false, store.Transient},
		{http.StatusBadGateway, "a", false, store.Transient},
		{http.StatusForbidden, absentKey, false, ""},
		{http.StatusTooManyRequests, absentKey, false, store.Throttled},
		{http.StatusBadRequest, absentKey, false, store.Permanent},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(c.status) }))
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL+"/"+c.key, nil)
		if err != nil {
			t.Fatal(err)
		}
		public, err := NewClient(&http.Transport{DialContext: new(net.Dialer).DialContext}).IsPublic(t.Context(), req, c.key)
		server.Close()
		if public != c.public || (err == nil) != (c.class == "") || err != nil && store.ClassOf(err) != c.class {
			t.Errorf("IsPublic(%q) with status %d = %v, %v; want %v and the class %q", c.key, c.status, public, err, c.public, c.class)
		}
	}
}
