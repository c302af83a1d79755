package jobservice

import (
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
)

// checkMayConfigure rejects a job that configures existing buckets, unless it comes from an admin. An
// operator could otherwise use the cluster's credentials to give any bucket a policy or a default retention.
func checkMayConfigure(admin bool, j *conf.Job) error {
	if j.Type != fsm.TypeCopy || j.Buckets.Existing != fsm.ExistingConfigure || admin {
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
func checkMayCarryUsers(admin bool, j *conf.Job) error {
	if !j.Migration.Users || admin {
		return nil
	}
	return j.Fail("migration.users", "requires a token with the role admin", "false")
}

// selectsUsers reports whether a job key determines which users are carried, or between which servers.
func selectsUsers(key string) bool {
	ofASide := strings.HasPrefix(key, "source") || strings.HasPrefix(key, "destination")
	return ofASide || selectsSettings(key) || strings.HasPrefix(key, "migration.users")
}

// checkMayEdit rejects an operator's edit of the job keys that only an admin could have submitted. j
// is the edited job.
func checkMayEdit(admin bool, j *conf.Job, changedKeys []string) error {
	if slices.ContainsFunc(changedKeys, selectsSettings) {
		if err := checkMayConfigure(admin, j); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(changedKeys, selectsUsers) {
		return checkMayCarryUsers(admin, j)
	}
	return nil
}
