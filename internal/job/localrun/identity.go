package localrun

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// chooseID returns the ID for a job that has none. It prefers a saved job with the same type and
// places to a new one.
//
// If there are several and j plans or applies deletions, chooseID returns the one that excludes the
// most copies from the baseline of delete.max_share. Any other would count the copies of a rejected
// pass as objects that were always there.
func chooseID(env *job.Env, stateDir string, j *conf.Job, ends job.Sides) (string, error) {
	if d := ends.Destination; d != nil && d.Name != "" {
		return job.ImportID(env.Stores, j.Type+" to "+d.Name, ends), nil
	}
	silent := *env
	silent.Warnings = io.Discard
	ids := matchingJobs(&silent, stateDir, j.Type, ends)
	switch {
	case len(ids) == 0:
		return job.ImportID(env.Stores, j.Type, ends), nil
	case len(ids) == 1 || job.SpecOf(env.Stores, j, ends).Delete.Mode == "":
		return ids[0], nil
	}
	chosen, most := ids[0], int64(0)
	for _, id := range ids {
		s, err := Peek(&silent, stateDir, id)
		if errors.Is(err, job.ErrNoState) {
			continue
		}
		if err != nil {
			return "", exitcode.FatalError(fmt.Errorf("jobs %s have the same source and destination, and one is unreadable: %w; "+
				"choose a job with --id", strings.Join(ids, ", "), err))
		}
		s.Machine.Read(func(state *fsm.State) {
			if n := state.Job(id).HeldUntilNow().Brought; n > most {
				chosen, most = id, n
			}
		})
	}
	if chosen != ids[0] {
		env.Warnf("using job %s instead of %s, because it has the same source and destination and its deletions are "+
			"still pending; use --id to choose a job", chosen, ids[0])
	}
	return chosen, nil
}

// matchingJobs returns the result of job.MatchingImports for the jobs in a state directory. It ignores
// errors, because a run that needs the directory reports them.
func matchingJobs(env *job.Env, stateDir, kind string, ends job.Sides) []string {
	paths, err := pathsOf(env, stateDir, "any")
	if err != nil {
		return nil
	}
	entries, _ := os.ReadDir(filepath.Dir(paths.dir))
	var names []string
	for _, e := range entries {
		if !e.Type().IsRegular() { // Key files are regular, and a job's directory may be a link.
			names = append(names, e.Name())
		}
	}
	ids := job.MatchingImports(env.Stores, kind, ends, names)
	return slices.DeleteFunc(ids, func(id string) bool { return !hasState(paths.of(id).dir) })
}

// keepDestination uses the stored job's destination URL if the wanted one differs only in the slash
// after the prefix. Any change to a URL abandons the current pass and discards the job's evidence.
// The source is left alone, because it may be a single object if it has no slash.
func (rn *Runner) keepDestination(stored fsm.Spec) {
	now := rn.sides.Destination
	if now == nil || stored.Destination == nil {
		return
	}
	at, err := store.Parse(stored.Destination.URL)
	if err == nil && job.AsPrefix(at).String() == job.AsPrefix(now.At).String() {
		now.At.Path, rn.want.Destination.URL = at.Path, stored.Destination.URL
	}
}

// keepDialect keeps the meaning of the patterns with which the stored job already deletes. Other tools
// have no veto in a job that 0.6.0 stored, or that chose Brigade's dialect in an earlier run.
func (rn *Runner) keepDialect(stored fsm.Spec) {
	was, is := stored.Delete, rn.want.Delete
	sameDeletions := was.Mode == is.Mode && was.Excluded == is.Excluded && stored.Move.Enabled == rn.want.Move.Enabled
	if rn.opts.Restart || !sameDeletions || !rn.job.KeepOwnDialect(stored.Filter) {
		return
	}
	since := rn.want.Filter.Since // planSince may have changed it
	rn.want.Filter = job.SpecOf(rn.env.Stores, rn.job, rn.sides).Filter
	rn.want.Filter.Since = since
}

// keepAcceptedLoss keeps migration.allow_lost_acls, so that an operator accepts that loss once for the job.
func (rn *Runner) keepAcceptedLoss(stored fsm.Spec) {
	isMigration := rn.want.Migration != fsm.MigrationSpec{}
	if isMigration && !rn.opts.Restart && !rn.job.Written("migration.allow_lost_acls") {
		rn.want.Migration.AllowLostACLs = stored.Migration.AllowLostACLs
		rn.job.Migration.AllowLostACLs = stored.Migration.AllowLostACLs
	}
}

// checkPendingDeletes rejects a pass that would sync a single object while deletions of the prefix
// with the same name are pending. Such a pass finds nothing to delete, which would make the job
// forget the rejection.
func checkPendingDeletes(j *fsm.Job, work *transfer.Job) error {
	if work.SingleKey == nil || !j.Limits.Delete.Apply || j.HeldUntilNow().Brought == 0 {
		return nil
	}
	return &store.Error{Op: "open", Class: store.Misconfigured, Err: errors.New("the source is a single object, but this job has pending " +
		"deletions from a pass over the directory with the same name; end the source with / to sync the directory, or use brigade copy for the object")}
}
