package jobstatus

import (
	"cmp"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// ExitCode returns the exit code of a command that has stopped waiting for a job, which must have a
// verdict. It is that of the first reason that is more than a matter of time.
func ExitCode(j *client.Job) int {
	code := exitcode.OK
	for _, reason := range j.Verdict.Reasons {
		if code == exitcode.OK || code == exitcode.Interrupted {
			code = cmp.Or(exitCodeOf(j, reason.Code), code)
		}
	}
	if code != exitcode.Fatal && SettingsDiffer(j) {
		return exitcode.Differs
	}
	return code
}

// exitCodeOf returns the exit code for one reason of a negative verdict.
func exitCodeOf(j *client.Job, doubt fsm.Doubt) int {
	switch doubt {
	case fsm.DoubtNotCompared: // The job's options ask for that.
		return exitcode.OK
	case fsm.DoubtKeptByOption, fsm.DoubtKeptByPatterns:
		if j.Watching() { // The options ask for that too, but here 0 would mean "in sync".
			return exitcode.Differs
		}
		return exitcode.OK
	case fsm.DoubtDifferences, fsm.DoubtConflicts, fsm.DoubtTooNew, fsm.DoubtUndeleted, fsm.DoubtUndecided,
		fsm.DoubtUsers, fsm.DoubtMoving, fsm.DoubtContested, fsm.DoubtNoObjects:
		return exitcode.Differs
	case fsm.DoubtFailed, fsm.DoubtCheckFailed, fsm.DoubtUnmoved, fsm.DoubtStuck:
		return exitcode.Failed
	case fsm.DoubtUnchecked:
		if !j.Watching() { // The pass has succeeded.
			return exitcode.OK
		}
	case fsm.DoubtGap:
		if hasFailedToCloseGap(j.Watch) {
			return exitcode.Failed
		}
	}
	if j.Watching() && j.State != fsm.Paused { // The job would have caught up.
		return exitcode.Interrupted
	}
	return exitcode.Fatal
}

// hasFailedToCloseGap reports whether a full pass for missed changes has failed. w may be nil.
func hasFailedToCloseGap(w *client.Watch) bool { return w != nil && w.Gap != nil && w.Gap.Failures > 0 }

// SettingsDiffer reports whether j is a verify job that found a bucket setting that differs.
func SettingsDiffer(j *client.Job) bool {
	if j.Buckets != nil && j.Buckets.Differing > 0 {
		return true
	}
	return j.Bucket != nil && j.Bucket.HasSetting(fsm.OutcomeDiffers)
}
