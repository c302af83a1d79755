package cos

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	fake "github.com/bucketbrigade/brigade/test/fakes/cos"
	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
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
	server.NewBucket("bucket-1250000000")
	at := place{url: fakehttp.Start(t, server), bucket: "bucket-1250000000", account: fake.Options{Region: "ap-guangzhou"}}
	finder := keyFinder()
	service := storetest.NewRoleService(t, finder.Service.Path, finder.Service.Session)
	finder.Service.Base, finder.Service.Here = service.URL, func() bool { return true }
	storetest.RenewsKeys(t, storetest.Machine{
		Service: service, Now: now, Pass: func(d time.Duration) { passed.Add(int64(d)) }, SetKeys: server.SetKeys,
		Keys: func(access, secret, token string, ends time.Time) string {
			return fmt.Sprintf(`{"Code":"Success","TmpSecretId":%q,"TmpSecretKey":%q,"Token":%q,"ExpiredTime":%d}`, access, secret, token, ends.Unix())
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
	t.Setenv(finder.Program, fmt.Sprintf(`echo '{"TmpSecretId":%q,"TmpSecretKey":%q}'`, at.account.AccessKey, at.account.SecretKey))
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
		// https://www.tencentcloud.com/document/product/1150/49454
		var asked struct{ RoleArn, ProviderId, WebIdentityToken string } //nolint:revive // names of fields
		err := json.NewDecoder(r.Body).Decode(&asked)
		good := err == nil && r.Header.Get("X-Tc-Action") == "AssumeRoleWithWebIdentity" && asked.RoleArn == "the-role" && asked.ProviderId == "the-provider"
		if !good || asked.WebIdentityToken != "proof" {
			_, _ = fmt.Fprint(w, `{"Response":{"Error":{"Code":"InvalidParameter.WebIdentityTokenError","Message":"..."},"RequestId":"1"}}`)
			return
		}
		_, _ = fmt.Fprintf(w, `{"Response":{"ExpiredTime":%d,"Credentials":{"TmpSecretId":"access","TmpSecretKey":"secret","Token":"token"},"RequestId":"1"}}`,
			time.Now().Add(time.Hour).Unix())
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
		!strings.Contains(err.Error(), "WebIdentityTokenError") || strings.Contains(err.Error(), "forged") {
		t.Errorf("a token that is refused: %v", err)
	}
}
