//go:build integration

package sameusers_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job/users"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func listOnly() string { return `,"sessionPolicy":` + photosPolicy("Allow", "s3:ListBucket") }

func TestRootKeysKeepTheirLimits(t *testing.T) {
	t.Parallel()
	testLimitsOfRootKeys(t, startServer(t, "photos"))
}

func testLimitsOfRootKeys(t *testing.T, from *server) {
	to := startServer(t, "photos")
	expiry := time.Now().Add(72 * time.Hour).UTC().Format(time.RFC3339)
	for _, name := range []string{"reader", "paused"} {
		from.addAccount(name, from.AccessKey, listOnly()+fmt.Sprintf(`,"expiration":%q`, expiry))
	}
	from.disableAccount("paused")
	from.addAccount("orphan", "earlier-root", "")

	cfg := config(from, to)
	cfg.Destination = func(ctx context.Context, r store.AdminRequest) ([]byte, error) {
		if r.Path == "update-service-account" {
			return nil, errors.New("the request was lost")
		}
		return to.admin.CallAdmin(ctx, r)
	}
	install(t, &cfg)
	output.Contains(t, "the problem", cfg.Stored.Problem, "the request was lost")
	to.wantAccess(map[string]string{"paused": ""})

	cfg.Destination = to.admin.CallAdmin
	install(t, &cfg)
	if !cfg.Stored.Installed || cfg.Stored.Keys != 2 {
		t.Fatalf("the second Install() = %+v, want 2 installed keys", cfg.Stored)
	}
	to.wantAccess(map[string]string{"reader": "r", "paused": "", "orphan": ""})
	to.wantDetails("reader", accountDetails{Expiration: expiry})
	to.wantDetails("paused", accountDetails{Expiration: expiry})
	to.call(http.MethodPost, "update-service-account", "accessKey=paused",
		[]byte(`{"newStatus":"on","newPolicy":`+photosPolicy("Allow", "s3:ListBucket")+`}`))
	to.wantAccess(map[string]string{"paused": "r"})
}

// asAdmin returns the server's admin API for a new user with all rights.
func (s *server) asAdmin() users.Server {
	s.addUser("migrator", "consoleAdmin")
	return func(ctx context.Context, r store.AdminRequest) ([]byte, error) {
		if r.As.AccessKey == "" {
			r.As = store.Credentials{AccessKey: "migrator", SecretKey: secretMark + "migrator"}
		}
		return s.admin.CallAdmin(ctx, r)
	}
}

func TestRootKeysWithoutSigningInAsRoot(t *testing.T) {
	t.Parallel()
	from, to := startServer(t, "photos"), startServer(t, "photos")
	from.addAccount("reader", from.AccessKey, listOnly())
	from.addAccount("orphan", "0-earlier-root", "")
	cfg := config(from, to)
	cfg.Source, cfg.Destination = from.asAdmin(), to.asAdmin()
	output.Contains(t, "the problem", users.Survey(t.Context(), cfg).Problem, "root user is unknown: reader;")
	to.addAccount("any", to.AccessKey, listOnly())
	install(t, &cfg)
	to.wantAccess(map[string]string{"reader": "r", "orphan": ""})
}

// startSharedDestination returns servers between which the key backup would gain the bucket payroll.
func startSharedDestination(t *testing.T) (from, to *server) {
	from, to = startServer(t, "photos"), startServer(t, "payroll")
	from.addAccount("reader", from.AccessKey, listOnly())
	from.addAccount("backup", from.AccessKey, "")
	return from, to
}

func TestRootKeyThatGainsAccessNeedsAnAnswer(t *testing.T) {
	t.Parallel()
	for answer, access := range map[string]string{"y": "rw", "n": ""} {
		t.Run(answer, func(t *testing.T) {
			t.Parallel()
			b := treetest.NewBench(t)
			from, to := startSharedDestination(t)
			addRemotes(b, "remote", from.S3Server, to.S3Server)
			output.Contains(t, "the first run", migrate(b, exitcode.OK, "--users"), "do not stop writes", "backup (bucket payroll)")
			b.App.Terminals, b.App.In = term.Terminals{In: true, Out: true, Err: true}, strings.NewReader(answer+"\ny\n")
			output.Contains(t, "--final --yes", finish(b, exitcode.Usage), "--set migration.users_root_keys=carry")
			b.Run(exitcode.OK, "migrate", "old:", "new:", "--users", "--final", "-o", filepath.Join(b.Dir, "report.html"))
			finish(b, exitcode.OK) // After the switch, nothing is left to decide.
			to.wantAccess(map[string]string{"reader": "r", "backup": access})
		})
	}
}

func TestRootKeyThatGainsAccessOnANode(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	from, to := startSharedDestination(t)
	addRemotes(n.Bench, "ctl remote", from.S3Server, to.S3Server)
	n.Run(exitcode.OK, "ctl", "add", "old:", "new:", "--set", "preset=migrate", "--set", "migration.users=true", "--id", "m", "--yes")
	_, log := n.Run(exitcode.Differs, "ctl", "cutover", "m", "--step", "wait")
	output.Contains(t, "--step wait", log, "backup (bucket payroll)", "--set migration.users_root_keys=carry")
	n.Run(exitcode.OK, "ctl", "edit", "m", "--set", "migration.users_root_keys=carry", "--set", "migration.users_revoked=restore")
	from.disableAccount("backup") // This stops its writes.
	n.Run(exitcode.OK, "ctl", "cutover", "m", "--step", "stopped", "--timeout", treetest.Patience.String())
	to.wantAccess(map[string]string{"reader": "r", "backup": "rw"})
}
