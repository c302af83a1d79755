package remotecmd

import (
	"context"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/localrun"
)

// noteAddresses stores in the record of the user's state directory where remotes point before they change. Jobs
// do that too, but the protected objects may come from a job that named the server in another way.
func noteAddresses(ctx context.Context, env *cli.Env, names ...string) {
	record, err := localrun.OpenDestinations(env.Jobs(), "")
	if err != nil { // The user has no state directory.
		return
	}
	for _, name := range names {
		def, _ := env.Remotes().Lookup(name)
		if def == nil {
			continue
		}
		if err := record.NoteAddress(ctx, fsm.Address{Remote: name, Server: job.ServerOf(env.Stores, def)}); err != nil {
			env.Warnf("moved objects and switched locations may not be protected at a new address of %s: %v", name, err)
		}
	}
}
