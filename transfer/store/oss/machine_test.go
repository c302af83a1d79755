package oss

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	fake "github.com/bucketbrigade/brigade/test/fakes/oss"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/storetest"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// TestRolesOfMachines: a job without credentials outlives the keys of the machine's role.
func TestRolesOfMachines(t *testing.T) {
	clearEnvironment(t)
	var passed atomic.Int64
	start := time.Now()
	now := func() time.Time { return start.Add(time.Duration(passed.Load())) }
	server := fake.New(fake.Options{Now: now})
	server.NewBucket("bucket")
	at := place{url: fakehttp.Start(t, server), bucket: "bucket", account: fake.Options{Region: "cn-hangzhou"}}
	finder := keyFinder()
	service := storetest.NewRoleService(t, finder.Service.Path, finder.Service.Session)
	finder.Service.Base, finder.Service.Here = service.URL, func() bool { return true }
	storetest.RenewsKeys(t, storetest.Machine{
		Service: service, Now: now, Pass: func(d time.Duration) { passed.Add(int64(d)) }, SetKeys: server.SetKeys,
		Keys: func(access, secret, token string, ends time.Time) string {
			return fmt.Sprintf(`{"Code":"Success","AccessKeyId":%q,"AccessKeySecret":%q,"SecurityToken":%q,"Expiration":%q}`, access, secret, token, ends.UTC().Format(time.RFC3339))
		},
		Open: func(guard *store.Guard) (store.Destination, error) {
			cfg := at.config("", store.RoleDestination)
			cfg.Guard = guard
			s, err := openBy(cfg, finder)
			if err != nil {
				return nil, err
			}
			s.Clock.Machine = now
			return s, nil
		},
	})
}

// TestCredentialPrograms: what the machine's owner has print keys is run again when they end.
func TestCredentialPrograms(t *testing.T) {
	clearEnvironment(t)
	_, at := newPlace(t)
	cfg := at.config("", store.RoleDestination)
	cfg.Credentials = store.Credentials{}
	finder := keyFinder()
	finder.Service = wire.RoleService{}
	if _, err := openBy(cfg, finder); store.ClassOf(err) != store.Auth {
		t.Errorf("without any: %v", err)
	}
	t.Setenv(finder.Program, fmt.Sprintf(`echo '{"AccessKeyId":%q,"AccessKeySecret":%q}'`, at.account.AccessKey, at.account.SecretKey))
	s, err := openBy(cfg, finder)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	if _, err := s.Check(t.Context()); err != nil {
		t.Error(err)
	}
}

// TestWebIdentities: the token that a platform gives a process buys keys, and is read anew for each.
func TestWebIdentities(t *testing.T) {
	clearEnvironment(t)
	server, at := newPlace(t)
	server.SetKeys("access", "secret", "token")
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("proof\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	finder := keyFinder()
	finder.Service = wire.RoleService{}
	for name, value := range map[string]string{finder.Identity.Role: "the-role", finder.Identity.Provider: "the-provider", finder.Identity.File: file} {
		t.Setenv(name, value)
	}
	finder.Identity.Base = fakehttp.Start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// https://help.aliyun.com/en/ram/developer-reference/api-sts-2015-04-01-assumerolewithoidc
		good := r.URL.Query().Get("Action") == "AssumeRoleWithOIDC" && r.FormValue("RoleArn") == "the-role" && r.FormValue("OIDCProviderArn") == "the-provider"
		if !good || r.FormValue("OIDCToken") != "proof" {
			w.WriteHeader(http.StatusBadRequest)
			_, _ = fmt.Fprint(w, `{"RequestId":"1","Code":"AuthenticationFail.OIDCToken.Invalid","Message":"..."}`)
			return
		}
		_, _ = fmt.Fprintf(w, `{"RequestId":"1","Credentials":{"AccessKeyId":"access","AccessKeySecret":"secret","SecurityToken":"token","Expiration":%q}}`,
			time.Now().Add(time.Hour).UTC().Format(time.RFC3339))
	}))
	cfg := at.config("", store.RoleDestination)
	cfg.Credentials = store.Credentials{}
	s, err := openBy(cfg, finder)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	if _, err := s.Check(t.Context()); err != nil {
		t.Error(err)
	}
	if err := os.WriteFile(file, []byte("forged"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := s.Renew(t.Context(), store.Credentials{}); err != nil {
		t.Fatal(err)
	}
	_, err = s.Check(t.Context())
	if store.ClassOf(err) != store.Auth || !strings.Contains(err.Error(), finder.Identity.File) ||
		!strings.Contains(err.Error(), "AuthenticationFail") || strings.Contains(err.Error(), "forged") {
		t.Errorf("a token that is refused: %v", err)
	}
}
