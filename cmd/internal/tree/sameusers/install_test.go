//go:build integration

package sameusers_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/users"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func config(from, to *server) users.Config {
	return users.Config{
		Source: from.admin.CallAdmin, Destination: to.admin.CallAdmin, Spec: fsm.MigrationSpec{Users: true},
		Buckets:     []fsm.BucketPair{{Source: "photos", Destination: "photos"}},
		ListBuckets: func(context.Context) ([]store.Bucket, error) { return []store.Bucket{{Name: "photos"}}, nil },
	}
}

func install(t *testing.T, cfg *users.Config) {
	t.Helper()
	must(t, users.Install(t.Context(), *cfg, func(u fsm.Users) error {
		cfg.Stored = u
		return nil
	}))
}

// Each installation gets one write further than the one before, whose last response was lost.
func TestNobodyGainsAccessAtAnyMoment(t *testing.T) {
	t.Parallel()
	from, to := startServer(t, "photos"), startServer(t, "photos")
	access, cfg := from.populate(), config(from, to)
	var writes, limit int
	cfg.Destination = func(ctx context.Context, r store.AdminRequest) ([]byte, error) {
		body, err := to.admin.CallAdmin(ctx, r)
		if r.Method != http.MethodPut {
			return body, err
		}
		for name, letters := range access {
			if got := to.access(name); !strings.HasPrefix(letters, got) {
				t.Errorf("after %s, %s has the access %q, want at most %q", r.Path, name, got, letters)
			}
		}
		writes++
		if writes == limit {
			return nil, errors.New("the response was lost")
		}
		return body, err
	}
	for limit = 3; !cfg.Stored.Installed; limit++ { // The first two requests only test permissions.
		if limit > 9 {
			t.Fatalf("Install() keeps failing: %s", cfg.Stored.Problem)
		}
		writes = 0
		install(t, &cfg)
	}
	to.wantAccess(access)

	writes, cfg.Stored = 0, fsm.Users{}
	install(t, &cfg)
	if !cfg.Stored.Installed || writes > 0 {
		t.Errorf("another job's Install() = %+v with %d writes, want success without any", cfg.Stored, writes)
	}
}

func TestDifferentAccessIsRefused(t *testing.T) {
	t.Parallel()
	from, to := startServer(t, "photos"), startServer(t, "photos")
	cfg := config(from, to)
	from.addPolicy("photos", photosPolicy("Allow", "s3:*"))
	from.addUser("app", "photos")
	from.addUser("reader", "readwrite")
	cfg.Buckets[0].Destination = "pictures"
	cfg.ListBuckets = func(context.Context) ([]store.Bucket, error) { return nil, nil }
	output.Contains(t, "the problem of a renamed bucket", users.Survey(t.Context(), cfg).Problem, "app (photos becomes pictures)")

	cfg.Spec.UsersExclude = "app"
	install(t, &cfg)
	output.Contains(t, "the problem of a bucket that a key cannot reach", cfg.Stored.Problem, "other access", "reader (bucket pictures)")
	cfg.Spec.UsersExclude = "app,reader"
	install(t, &cfg)
	if !cfg.Stored.Installed {
		t.Errorf("Install() after the remedy: %s", cfg.Stored.Problem)
	}
}

func TestSurveyFindsMissingRightsAndTheRootUser(t *testing.T) {
	t.Parallel()
	from, to := startServer(t, "photos"), startServer(t, "photos")
	from.addUser(to.AccessKey, "readonly")
	cfg := config(from, to)
	output.Contains(t, "the problem", users.Survey(t.Context(), cfg).Problem, "is the root user")
	to.addPolicy("export", `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["admin:ExportIAM"]}]}`)
	for name, want := range map[string][]string{"export": {"admin:ImportIAM", "is the root user"}, "readwrite": {"admin:ExportIAM"}} {
		to.addUser(name, name)
		cfg.Destination = func(ctx context.Context, r store.AdminRequest) ([]byte, error) {
			if r.As.AccessKey == "" {
				r.As = store.Credentials{AccessKey: name, SecretKey: secretMark + name}
			}
			return to.admin.CallAdmin(ctx, r)
		}
		output.Contains(t, "the problem with the policy "+name, users.Survey(t.Context(), cfg).Problem, want...)
	}
	cfg.Source, cfg.Spec.Users = cfg.Destination, false
	to.addUser("export", "")
	to.addUser("readwrite", "")
	if u := users.Survey(t.Context(), cfg); !u.Unread || u.Problem != "" {
		t.Errorf("Survey() without the key and the right to look = %+v, want only Unread", u)
	}
}
