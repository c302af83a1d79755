package ctl

import (
	"context"
	"errors"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/report"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// exitCodeOf returns the exit code that `brigade import` would return for a job that is over.
func exitCodeOf(ctx context.Context, c *client.Client, j *client.Job) (int, error) {
	if j.Verdict != nil {
		return jobstatus.ExitCode(j), nil
	}
	switch { // The node runs a release up to 0.6.0.
	case j.State == fsm.Paused || j.State == fsm.Canceled:
		return exitcode.Fatal, nil
	case jobstatus.SettingsDiffer(j), j.State == fsm.Succeeded && j.Objects.Conflicts > 0:
		return exitcode.Differs, nil
	case !hasFailures(j) && j.Objects.Extra == 0:
		return exitcode.OK, nil
	case job.FoundNothing(j):
		return exitcode.Failed, nil
	}
	described, err := fetchSpecHeader(ctx, c, j.ID)
	if err != nil {
		return 0, err
	}
	differs, err := foundDifferences(ctx, c, j, described.Type)
	switch {
	case err != nil:
		return 0, err
	case differs:
		return exitcode.Differs, nil
	case hasFailures(j):
		return exitcode.Failed, nil
	}
	return exitcode.OK, nil
}

// hasFailures reports whether a pass, one of its objects or one of its key ranges has failed.
func hasFailures(j *client.Job) bool {
	return j.State == fsm.Failed || j.Objects.Failed+j.Objects.Changed > 0 || j.Tasks.Failed > 0
}

// foundDifferences reports whether j is a verify job that found differences.
func foundDifferences(ctx context.Context, c *client.Client, j *client.Job, kind string) (bool, error) {
	if kind != fsm.TypeVerify {
		return false, nil
	}
	// Check the counters first, because they are available even if records were lost.
	if j.Objects.Extra+j.FailedBy[audit.ClassMissing]+j.FailedBy[audit.ClassDiffers] > 0 {
		return true, nil
	}
	_, err := eachError(ctx, c, j.ID, func(e *client.KeyError) error {
		if e.Class == audit.ClassMissing || e.Class == audit.ClassDiffers {
			return errDifference
		}
		return nil
	})
	if errors.Is(err, errDifference) {
		return true, nil
	}
	return false, err
}

// errDifference stops the iteration over failed keys at the first difference.
var errDifference = errors.New("the source and destination differ")

// reportExitCode returns the exit code of verify-report.
func reportExitCode(v *report.Verdict) int {
	switch now := v.Destination; {
	case !v.OK: // The report does not match its signature.
		return exitcode.Differs
	case now != nil && now.Differs():
		return exitcode.Differs
	case now != nil && !now.Proven(), len(v.Lacks) > 0:
		return exitcode.Failed
	}
	return exitcode.OK
}
