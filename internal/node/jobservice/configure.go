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
