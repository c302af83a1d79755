package uss

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/fakes/uss"
	"github.com/bucketbrigade/brigade/test/providertest"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/storetest"
)

// answering opens a store whose every request is answered by h.
func answering(t *testing.T, h http.HandlerFunc) *Store {
	t.Helper()
	server, at := newPlace(t)
	storetest.Answers(server.OnRequest, h)
	return openWith(t, at.config("", store.RoleDestination))
}

func TestErrorsAreClassified(t *testing.T) {
	for _, c := range []providertest.ErrorCase{
		{Status: 401, Code: "40100001", Class: store.Misconfigured, Hint: "proxy"},
		{Status: 401, Code: "40100002", Message: "date offset error", Class: store.Misconfigured, Hint: "clock"},
		{Status: 401, Code: "40100005", Message: "signature error", Class: store.Auth, Hint: "password"},
		{Status: 401, Code: "40100006", Class: store.Auth, Hint: "authorized for this service"},
		{Status: 401, Code: "40100007", Class: store.Auth, Hint: "blocked"},
		{Status: 401, Code: "40100012", Message: "bucket not exist", Class: store.Misconfigured, Hint: "service name"},
		{Status: 401, Code: "40100014", Class: store.Misconfigured, Hint: "has been deleted"},
		{Status: 401, Code: "40100015", Class: store.Full, Hint: "read-only"},
		{Status: 401, Code: "40100017", Message: "user need permission", Class: store.Auth, Hint: "does not have permission"},
		{Status: 400, Code: "40000006", Message: "content md5 not match", Class: store.Mismatch},
		{Status: 400, Code: "40011059", Message: "file md5 not match", Class: store.Mismatch},
		{Status: 403, Code: "40300007", Message: "content md5 not match", Class: store.Mismatch},
		{Status: 406, Code: "40600001", Message: "content md5 not match", Class: store.Mismatch},
		{Status: 406, Code: "40600001", Message: "dir not acceptable", Class: store.Permanent, Hint: "does not allow both"},
		{Status: 406, Code: "", Class: store.Permanent, Hint: "does not allow both"},
		{Status: 400, Code: "40011058", Class: store.NotFound},
		{Status: 400, Code: "40001001", Message: "wrong content-md5", Class: store.Mismatch},
		{Status: 400, Code: "40001023", Message: "wrong multipart uuid", Class: store.NotFound},
		{Status: 400, Code: "40001034", Message: "unexpect multipart length", Class: store.Mismatch},
		{Status: 400, Code: "40001035", Message: "notfound multipart uuid", Class: store.NotFound},
		{Status: 400, Code: "40001045", Message: "not found", Class: store.NotFound},
		{Status: 400, Code: "40001046", Message: "wrong length", Class: store.Mismatch},
		{Status: 400, Code: "40001055", Message: "record has been changed", Class: store.Transient, Wait: providertest.RetryAfter},
		{Status: 400, Code: "40001021", Message: "invalid utf8 key", Class: store.Permanent},
		{Status: 403, Code: "40300001", Class: store.Permanent},
		{Status: 403, Code: "40300003", Class: store.Permanent},
		{Status: 403, Code: "40300004", Class: store.Full, Hint: "out of storage space"},
		{Status: 403, Code: "40300005", Class: store.Permanent, Hint: "not empty"},
		{Status: 403, Code: "40300009", Class: store.Permanent},
		{Status: 403, Code: "40300011", Class: store.Auth, Hint: "does not have permission"},
		{Status: 403, Code: "40399999", Class: store.Auth, Hint: "look up this error code"},
		{Status: 404, Code: "40400001", Class: store.NotFound},
		{Status: 415, Code: "41500001", Class: store.Permanent},
		{Status: 429, Code: "42900001", Message: "too many requests", Class: store.Throttled, Wait: providertest.RetryAfter},
		{Status: 429, Code: "42900002", Class: store.Throttled, Wait: providertest.RetryAfter},
		{Status: 429, Code: "", Class: store.Throttled, Wait: providertest.RetryAfter},
		{Status: 408, Code: "40800001", Class: store.Transient, Wait: providertest.RetryAfter},
		{Status: 503, Code: "50300023", Class: store.Transient, Wait: providertest.RetryAfter},
		{Status: 503, Code: "", Class: store.Throttled, Wait: providertest.RetryAfter},
		{Status: 500, Code: "", Class: store.Transient, Wait: providertest.RetryAfter},
		{Status: 418, Code: "41800001", Class: store.Permanent},
	} {
		t.Run(c.Name(), func(t *testing.T) {
			var id string
			if c.Code != "" {
				id = "11e4a729d24943409933a5e8314cd32e"
			}
			s := answering(t, c.Handler(fmt.Sprintf(`{"msg":%q,"code":%s,"id":%q}`, c.Message, c.Code, id)))
			_, _, err := s.Open(t.Context(), "k", store.OpenOptions{Length: -1})
			c.Check(t, err, id)
		})
	}
}

// TestRefusedPlaces: what users get wrong, as Check tells it, and never with the password.
func TestRefusedPlaces(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*uss.Server, *place, *store.Config)
		now    time.Duration
		class  store.Class
		hint   string
	}{
		"operator": {change: func(_ *uss.Server, _ *place, c *store.Config) { c.Credentials.AccessKey = "another" }, class: store.Auth, hint: "operator name"},
		"password": {change: func(_ *uss.Server, _ *place, c *store.Config) { c.Credentials.SecretKey = "wrong-password" }, class: store.Auth, hint: "password"},
		"missing":  {change: func(_ *uss.Server, _ *place, c *store.Config) { c.Location.Bucket = "missing" }, class: store.Misconfigured, hint: "service name"},
		"foreign": {
			change: func(s *uss.Server, _ *place, c *store.Config) {
				s.NewForeignBucket("foreign")
				c.Location.Bucket = "foreign"
			},
			class: store.Auth, hint: "authorized",
		},
		"rights":     {change: func(s *uss.Server, p *place, _ *store.Config) { s.Deny(p.bucket, "GET") }, class: store.Auth, hint: "does not have permission"},
		"slow clock": {now: -40 * time.Minute, class: store.Misconfigured, hint: "clock"},
		"fast clock": {now: 40 * time.Minute, class: store.Misconfigured, hint: "clock"},
		"nobody there": {change: func(_ *uss.Server, _ *place, c *store.Config) {
			c.Location.Options.Set("endpoint", "http://127.0.0.1:1")
		}, class: store.Misconfigured, hint: "endpoint"},
		"no folder": {change: func(_ *uss.Server, _ *place, c *store.Config) { c.Location.Path = "no/such/" }, class: store.Misconfigured, hint: "no directory no/such/"},
	} {
		t.Run(name, func(t *testing.T) {
			server, at := newPlace(t)
			cfg := at.config("", store.RoleSource)
			if c.change != nil {
				c.change(server, &at, &cfg)
			}
			s := openWith(t, cfg)
			s.now = func() time.Time { return time.Now().Add(c.now) }
			_, err := s.Check(t.Context())
			var e *store.Error
			if !errors.As(err, &e) || e.Class != c.class || !strings.Contains(e.Hint, c.hint) {
				t.Errorf("error %v, want class %q, hint %q", err, c.class, c.hint)
			}
			if err != nil && strings.Contains(err.Error(), cfg.Credentials.SecretKey) {
				t.Errorf("the password is in the error: %v", err)
			}
		})
	}
}

// TestClocks: 20 minutes are within what signatures allow, and the server's own clock is told.
func TestClocks(t *testing.T) {
	_, at := newPlace(t)
	s := openWith(t, at.config("", store.RoleSource))
	s.now = func() time.Time { return time.Now().Add(20 * time.Minute) }
	clock, err := s.Check(t.Context())
	if off := time.Since(clock); err != nil || off > time.Minute || off < -time.Minute {
		t.Errorf("server time = %v, error = %v; want within a minute of now", clock, err)
	}
}

func TestCredentials(t *testing.T) {
	for _, name := range []string{"UPYUN_OPERATOR", "UPYUN_USERNAME", "UPYUN_PASSWORD"} {
		t.Setenv(name, "")
	}
	_, at := newPlace(t)
	cfg := at.config("", store.RoleSource)
	given := cfg.Credentials
	for name, c := range map[string]struct {
		creds store.Credentials
		env   map[string]string
		class store.Class
	}{
		"none":          {class: store.Auth},
		"no password":   {creds: store.Credentials{AccessKey: "a"}, class: store.Auth},
		"token":         {creds: store.Credentials{AccessKey: "a", SecretKey: "b", SessionToken: "c"}, class: store.Misconfigured},
		"environment":   {env: map[string]string{"UPYUN_OPERATOR": given.AccessKey, "UPYUN_PASSWORD": given.SecretKey}},
		"SDKs' names":   {env: map[string]string{"UPYUN_USERNAME": given.AccessKey, "UPYUN_PASSWORD": given.SecretKey}},
		"only half":     {env: map[string]string{"UPYUN_OPERATOR": given.AccessKey}, class: store.Auth},
		"of the job":    {creds: given, env: map[string]string{"UPYUN_OPERATOR": "other", "UPYUN_PASSWORD": "other"}},
		"half of a job": {creds: store.Credentials{AccessKey: "a"}, env: map[string]string{"UPYUN_PASSWORD": "other"}, class: store.Auth},
	} {
		t.Run(name, func(t *testing.T) {
			for k, v := range c.env {
				t.Setenv(k, v)
			}
			cfg.Credentials = c.creds
			s, err := open(cfg)
			if store.ClassOf(err) != c.class {
				t.Fatalf("error %v, want class %q", err, c.class)
			}
			if err == nil {
				if _, err := s.Check(t.Context()); err != nil {
					t.Error(err)
				}
			}
		})
	}
}

// TestRenew replaces the operator between two requests, and keeps the one it has where there is no other.
func TestRenew(t *testing.T) {
	for _, name := range []string{"UPYUN_OPERATOR", "UPYUN_USERNAME", "UPYUN_PASSWORD"} {
		t.Setenv(name, "")
	}
	_, at := newPlace(t)
	cfg := at.config("", store.RoleSource)
	storetest.Renew(t, openWith(t, cfg), cfg.Credentials)
}
