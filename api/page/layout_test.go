//go:build integration

package page

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	chromium "github.com/bucketbrigade/brigade/test/browser"
	"github.com/bucketbrigade/brigade/test/needs"
)

func TestPagesFitAPhone(t *testing.T) {
	s := newStand(t)
	long := strings.Repeat("w", 1000)
	s.addJob("photographs", specBetween("s3://old/"+long, "s3://new/"))
	s.failed = []client.KeyError{client.NewKeyError(long, "auth", long)}
	s.nodes = append(s.nodes, client.Machine{ID: "node-2", Name: long, State: client.Dead})
	s.respond("/v1/jobs/photographs", client.Job{ID: "photographs", Buckets: &client.BucketSummary{Total: 1}})
	s.respond("/v1/jobs/photographs/buckets", client.BucketList{Buckets: []client.Bucket{{
		Name: "documents", Destination: "documents", State: fsm.BucketSucceeded, Found: 1e9,
		Settings: []client.BucketSetting{{Name: "lifecycle", Outcome: "not copied", Reason: strings.Repeat("not supported ", 9)}},
	}}})
	s.respond("/v1/invitations", client.InvitationList{Invitations: []client.Invitation{
		{ID: "0123456789abcdef", State: client.InvitationOpen, Worker: true, CreatedAt: s.now(), ExpiresAt: s.now()},
	}})
	b := startPhone(t)
	s.signInWith(b, s.token("administrator", fsm.Admin, 0))
	for _, path := range []string{"/jobs/photographs?class=auth", "/machines", "/machines/node-2/out", "/settings", "/history", "/"} {
		s.openIn(b, path)
		if faults, err := b.LayoutFaults(); err != nil || len(faults) > 0 {
			t.Errorf("LayoutFaults(%s) = %q, %v; want none", path, faults, err)
		}
	}
}

// openIn loads one of the stand's pages in a browser.
func (s *stand) openIn(b *chromium.Browser, path string) {
	s.t.Helper()
	if err := b.Go(s.http.URL + path); err != nil {
		s.t.Fatal(err)
	}
	waitInPage(s.t, b, fmt.Sprintf("location.href.endsWith(%q) && document.readyState === 'complete'", path))
}

// signInWith signs a browser in, and leaves it at the overview.
func (s *stand) signInWith(b *chromium.Browser, token string) {
	s.t.Helper()
	s.openIn(b, "/")
	if err := b.Run(fmt.Sprintf("token.value = %q; token.form.submit()", token), nil); err != nil {
		s.t.Fatal(err)
	}
	waitInPage(s.t, b, "!!document.getElementById('live')")
}

func startPhone(t *testing.T) *chromium.Browser {
	t.Helper()
	program, ok := chromium.Find()
	if !ok {
		needs.Lacks(t, "a browser (package chromium)")
	}
	dir := t.TempDir()
	b, err := chromium.Start(program, dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = b.Close()
		// The browser's child processes can write to dir until they exit.
		for end := time.Now().Add(time.Minute); os.RemoveAll(dir) != nil && time.Now().Before(end); {
			time.Sleep(50 * time.Millisecond)
		}
	})
	if err := b.Like(360, 740, "light", "en"); err != nil {
		t.Fatal(err)
	}
	return b
}

func waitInPage(t *testing.T, b *chromium.Browser, condition string) {
	t.Helper()
	for end := time.Now().Add(3 * time.Minute); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		var holds bool
		if b.Run(condition, &holds) == nil && holds {
			return
		}
	}
	t.Fatalf("timed out waiting for %s", condition)
}
