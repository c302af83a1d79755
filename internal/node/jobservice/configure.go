package jobservice

import (
	"context"
	"strings"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
)

// checkMayConfigure rejects a job that configures existing buckets, unless it comes from an admin. An
// operator could otherwise use the cluster's credentials to give any bucket a policy or a default retention.
func checkMayConfigure(ctx context.Context, j *conf.Job) error {
	if j.Type != fsm.TypeCopy || j.Buckets.Existing != fsm.ExistingConfigure || api.IsAdmin(ctx) {
		return nil
	}
	return j.Fail("buckets.existing", "is configure, which requires a token with the role admin", "keep or ask")
}

// selectsSettings reports whether a job key determines which settings are written to which buckets.
func selectsSettings(key string) bool {
	return conf.IsIdentity(key) || strings.HasPrefix(key, "buckets.") && key != "buckets.changed_rules"
}

// checkMayCarryUsers rejects a job that carries users, unless it comes from an admin. An operator could
// otherwise have a remote's secrets sent to a server of their choice, or give themselves a key at a remote.
func checkMayCarryUsers(ctx context.Context, j *conf.Job) error {
	if !j.Migration.Users || api.IsAdmin(ctx) {
		return nil
	}
	return j.Fail("migration.users", "requires a token with the role admin", "false")
}

// selectsUsers reports whether a job key determines which users are carried, or between which servers.
func selectsUsers(key string) bool {
	return selectsSettings(key) || strings.HasPrefix(key, "migration.users") || strings.HasPrefix(key, "source") ||
		strings.HasPrefix(key, "destination")
}
