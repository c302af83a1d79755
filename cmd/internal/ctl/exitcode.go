package ctl

import (
	"github.com/bucketbrigade/brigade/internal/job/report"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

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
