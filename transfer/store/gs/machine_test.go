//go:build integration

package gs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestMachinesTokensStayAtTheVendor: a job that names an endpoint of its own does not get the tokens of the machine that way.
func TestMachinesTokensStayAtTheVendor(t *testing.T) {
	front, bucket := newFront(t)
	file := filepath.Join(t.TempDir(), "key.json")
	if err := os.WriteFile(file, []byte(front.Key(t)), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", file)
	limited, named := &store.Guard{}, &store.Guard{}
	limited.LimitTokens("elsewhere.example")
	named.LimitTokens("127.0.0.1")
	at := func(guard *store.Guard, c store.Credentials) store.Config {
		cfg := configAt(front, c, bucket, "", store.RoleSource)
		cfg.Guard = guard
		return cfg
	}
	_, err := open(at(limited, store.Credentials{}))
	if store.ClassOf(err) != store.Misconfigured || err == nil || !strings.Contains(err.Error(), "--token-hosts") {
		t.Errorf("an endpoint that a job names: %v", err)
	}
	if n := front.Issued(); n != 0 {
		t.Errorf("%d tokens were taken", n)
	}
	for name, cfg := range map[string]store.Config{"the job's own key": at(limited, store.Credentials{SecretKey: front.Key(t)}),
		"a host that the node names": at(named, store.Credentials{})} {
		s, err := open(cfg)
		if err != nil {
			t.Errorf("%s: open() error = %v, want nil", name, err)
			continue
		}
		if _, err := s.Check(t.Context()); err != nil {
			t.Errorf("%s: Check() error = %v, want nil", name, err)
		}
		if err := s.Renew(t.Context(), store.Credentials{}); (err == nil) != (cfg.Guard == named) {
			t.Errorf("%s, taken away later: %v", name, err)
		}
		_ = s.Close()
	}
	cfg := at(limited, store.Credentials{})
	cfg.Location.Options.Set("endpoint", "https://storage.europe-west3.rep.googleapis.com")
	if _, err := open(cfg); err != nil {
		t.Errorf("a regional endpoint of the vendor: %v", err)
	}
}
