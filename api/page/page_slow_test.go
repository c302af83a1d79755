//go:build integration

package page

import (
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

// TestFirstView: what goes over the wire stays small, however many jobs there are.
func TestFirstView(t *testing.T) {
	s := newStand(t)
	for i := range 5000 {
		s.addJob(fmt.Sprintf("migration-of-bucket-%04d", i), map[string]any{"id": "x"})
	}
	b := s.browser().in(s.token("ann", fsm.Admin, 0))
	all := 0
	for _, path := range []string{"/", "/page/style.css", "/page/script.js", "/page/icon.svg"} {
		r := httptest.NewRequest(http.MethodGet, path, nil)
		r.Host = strings.TrimPrefix(s.http.URL, "http://")
		r.Header.Set("Accept", "text/html")
		r.Header.Set("Accept-Encoding", "gzip")
		for _, c := range b.client.Jar.Cookies(mustParse(t, s.http.URL)) {
			r.AddCookie(c)
		}
		w := httptest.NewRecorder()
		s.page.ServeHTTP(w, r)
		all += w.Body.Len()
		if path != "/" {
			continue
		}
		z, err := gzip.NewReader(w.Body)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(z)
		if err != nil || !strings.Contains(string(text), "1 to 100 of 5000") {
			t.Errorf("the page does not show its jobs: %v: %.3000s", err, text)
		}
	}
	if t.Logf("first view: %d bytes", all); all > 60_000 {
		t.Errorf("the first view takes %d bytes", all)
	}
	for query, want := range map[string]string{
		"?from=4950": "4951 to 5000 of 5000", "?from=-1": "1 to 100 of 5000", "?from=999999": "1 to 100 of 5000", "?q=BUCKET-0001": "1 to 1 of 1",
		"?q=none": "No matching jobs", "?state=failed": "No matching jobs", "?state=odd&sort=odd": "1 to 100 of 5000",
		"?sort=failed": "1 to 100", "?sort=progress": "1 to 100", "?sort=rate": "1 to 100", "?sort=left": "1 to 100", "?sort=name": "1 to 100",
	} {
		if a := b.get("/" + query); !strings.Contains(a.text, want) {
			t.Errorf("/%s does not say %q", query, want)
		}
	}
}
