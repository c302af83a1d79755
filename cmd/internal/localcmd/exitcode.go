package localcmd

import (
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// This file holds the rules by which a command's exit code differs from jobstatus.ExitCode. None of
// them depends on a terminal.

// passExitCode applies a command's flags to the exit code of its pass.
func (f *importFlags) passExitCode(code int, j *fsm.Job, namesLeftOut int64) int {
	if f.ignoresExtras(code, j) {
		code = exitcode.OK
	}
	if code == exitcode.OK && namesLeftOut > 0 {
		return exitcode.Failed
	}
	return code
}

// ignoresExtras reports whether --one-way turns a check with this exit code into a success.
func (f *importFlags) ignoresExtras(code int, j *fsm.Job) bool {
	return f.oneWay && code == exitcode.Differs && hasOnlyExtras(j)
}

// hasOnlyExtras reports whether a check has proven every source object, and found nothing but objects
// that exist only at the destination.
func hasOnlyExtras(j *fsm.Job) bool {
	switch c := j.Counts; {
	case !j.Rests(), j.FoundNothing(): // The check has proven nothing.
		return false
	case c.Failed+c.Changed+c.Conflicts+j.TasksLost > 0: // Some source objects are not proven.
		return false
	case len(j.DifferingSettings()) > 0:
		return false
	}
	return j.Counts.Extra > 0 && j.Differences() == j.Counts.Extra // Only a verify job has differences.
}

// ranToEnd reports whether a step of a repair that returned err has processed all objects, and found
// no differences.
func ranToEnd(err error) bool {
	code := exitcode.Of(err)
	return code == exitcode.OK || code == exitcode.Failed
}

// unrepairedExitCode returns the exit code for the findings of a check that no repair resolves.
func (f *importFlags) unrepairedExitCode(check *fsm.Job) int {
	switch c := check.Counts; {
	case c.Extra > 0 && !f.oneWay: // A repair deletes nothing.
		return exitcode.Differs
	case len(check.DifferingSettings()) > 0:
		return exitcode.Differs
	case c.Failed > job.Repairable(check), c.Changed+check.TasksLost > 0: // Some objects were not compared.
		return exitcode.Failed
	case f.last.namesLeftOut > 0:
		return exitcode.Failed
	}
	return exitcode.OK
}

// watchExitCode returns the exit code of a watching run. unread is set if it may not have read the
// latest events, in which case it is not in sync.
func watchExitCode(j *client.Job, unread bool) int {
	code := jobstatus.ExitCode(j)
	if code == exitcode.OK && unread {
		return exitcode.Interrupted
	}
	return code
}

// migrationVerdict returns the error that carries a migration's exit code, given that of its last
// pass. With --final, success means that it is safe to switch, so no step may remain.
func migrationVerdict(pass error, final bool, next migration.Step) error {
	if pass == nil && final && next != migration.Done {
		return exitcode.Reported(exitcode.Differs) // The job's options have kept objects, and no check followed.
	}
	return pass
}
