//go:build integration

package page

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

func TestFormKeepsItsInputWhileItsNodeIsDown(t *testing.T) {
	s := newStand(t)
	other := s.http
	s.nodes = append(s.nodes, client.Machine{ID: "node-2", State: client.Alive, API: strings.TrimPrefix(other.URL, "http://")})
	var down atomic.Bool
	s.http = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if down.Load() {
			panic(http.ErrAbortHandler)
		}
		s.page.ServeHTTP(w, r)
	}))
	t.Cleanup(s.http.Close)
	b := startPhone(t)
	s.signInWith(b, s.token("ann", fsm.Admin, 0))
	waitInPage(t, b, "document.body.dataset.others.trim() !== '' || (location.reload(), false)")
	s.openIn(b, "/tokens")
	run := func(script string) {
		t.Helper()
		if err := b.Run(script, nil); err != nil {
			t.Fatal(err)
		}
	}
	run("document.getElementById('name').value = 'auditor'")

	down.Store(true)
	waitInPage(t, b, `!!document.querySelector('#notice a[target=_blank][href="`+other.URL+`/tokens"]')`)
	run("create.click()")
	down.Store(false)
	waitInPage(t, b, "document.getElementById('notice').innerText === '' && document.getElementById('name').value === 'auditor'")
	run("create.click()")
	waitInPage(t, b, "!!document.getElementById('secret')")
}
