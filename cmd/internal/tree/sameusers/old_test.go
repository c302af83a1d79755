//go:build integration

package sameusers_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job/users"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// accountDetails holds the fields that old releases do not export.
type accountDetails struct{ Name, Description, Expiration string }

func (s *server) wantDetails(name string, want accountDetails) {
	s.t.Helper()
	body, err := s.admin.CallAdmin(s.t.Context(), store.AdminRequest{Path: "info-service-account", Query: url.Values{"accessKey": {name}}})
	must(s.t, err)
	var got accountDetails
	must(s.t, json.Unmarshal(body, &got))
	if got != want {
		s.t.Errorf("%s has %+v at %s, want %+v", name, got, s.URL, want)
	}
}

// addContractor adds an expiring service account to the user app.
func (s *server) addContractor() accountDetails {
	s.t.Helper()
	d := accountDetails{"audit", "for three days", time.Now().Add(72 * time.Hour).UTC().Format(time.RFC3339)}
	s.addAccount("contractor", "app", fmt.Sprintf(`,"name":%q,"description":%q,"expiration":%q`, d.Name, d.Description, d.Expiration))
	return d
}

func TestMinIO2023(t *testing.T) { testOldRelease(t, servers.MinIO2023) }

func testOldRelease(t *testing.T, program string) {
	t.Parallel()
	t.Run("as the source", func(t *testing.T) {
		b, from, to := treetest.NewBench(t), openServer(t, servers.StartOldMinIO(t, program), "photos"), startServer(t)
		addRemotes(b, "remote", from.S3Server, to.S3Server)
		access, details := from.populate(), from.addContractor()
		output.Contains(t, "migrate --final", finish(b, exitcode.OK), "before the switch: 12 access keys")
		to.wantAccess(access)
		to.wantDetails("contractor", details)
		to.wantDetails("app-key", accountDetails{Name: "uploader"})

		to.addAccount("contractor", "app", "") // as 0.8.0 created it
		output.Contains(t, "migrate --final after the switch", finish(b, exitcode.OK),
			"STILL WORK after their expiry dates", "remove them at the destination keys expire at the source",
			"never at the destination: contractor ("+details.Expiration, "before the switch: 11 access keys")
		output.Contains(t, "the problem before a switch", users.Survey(t.Context(), config(from, to)).Problem,
			"never at the destination: contractor")
	})
	t.Run("with keys of root", func(t *testing.T) {
		testLimitsOfRootKeys(t, openServer(t, servers.StartOldMinIO(t, program), "photos"))
	})
	t.Run("on both sides, at first without the permission", func(t *testing.T) {
		from, to := openServer(t, servers.StartOldMinIO(t, program), "photos"), openServer(t, servers.StartOldMinIO(t, program), "photos")
		allow := func(actions string) {
			from.addPolicy("export", `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":[`+actions+`]}]}`)
		}
		allow(`"admin:ExportIAM"`)
		from.addUser("migrator", "export")
		from.addUser("app", "readwrite")
		details, cfg := from.addContractor(), config(from, to)
		cfg.Source = func(ctx context.Context, r store.AdminRequest) ([]byte, error) {
			if r.As.AccessKey == "" {
				r.As = store.Credentials{AccessKey: "migrator", SecretKey: secretMark + "migrator"}
			}
			return from.admin.CallAdmin(ctx, r)
		}
		output.Contains(t, "the problem", users.Survey(t.Context(), cfg).Problem, "expiry dates", "admin:ListServiceAccounts")
		install(t, &cfg)
		to.wantAccess(map[string]string{"contractor": ""})

		allow(`"admin:ExportIAM","admin:ListServiceAccounts"`)
		for range 2 {
			install(t, &cfg)
			if !cfg.Stored.Installed {
				t.Fatalf("Install() with the permission: %s", cfg.Stored.Problem)
			}
		}
		to.wantDetails("contractor", details)
	})
}
