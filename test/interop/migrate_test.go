//go:build integration && nightly

package interop_test

import (
	"context"
	"encoding/json"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/oracle/migration"
	"github.com/bucketbrigade/brigade/test/servers"
)

const oldPrefix = "old-"

// startOldServer starts a MinIO with versions, locks, tags, encryption, policies and lifecycle rules.
func startOldServer(t *testing.T) *servers.S3Server {
	server := servers.StartMinIOWithServices(t)
	must(t, account.New(server).Fill(t.Context(), account.Plan{Seed: 1, Prefix: oldPrefix, Buckets: 4, Versions: 40, Varied: true}))
	return server
}

// wholeServer migrates the old server with no options. Every difference must be in the job's list.
func (s *scenario) wholeServer() {
	ctx, cancel := context.WithTimeout(s.t.Context(), timeout)
	defer cancel()
	res, err := s.program(s.old, s.server).Run(ctx, "migrate", s.old.url(""), s.server.url(""),
		"--final", "--yes", "--json", "-o", filepath.Join(s.t.TempDir(), "report.html"))
	must(s.t, err)
	var result migration.Result
	if res.Code != exitcode.OK || json.Unmarshal([]byte(res.Stdout), &result) != nil || !result.SafeToSwitch {
		s.t.Fatalf("migrate --final exited with %d, want 0 and safe_to_switch:\n%s\n%s", res.Code, res.Stdout, res.Stderr)
	}
	m := migration.Migration{Leftovers: result.Job.Leftovers}
	m.Source, err = s.old.client.Inspect(ctx, oldPrefix)
	must(s.t, err)
	m.After, err = s.server.client.Inspect(ctx, oldPrefix)
	must(s.t, err)
	s.t.Log("list:", m.Leftovers)
	if breaches := migration.Audit(m); len(breaches) > 0 {
		s.t.Errorf("the migration has %s", migration.Summary(breaches))
	}
}
