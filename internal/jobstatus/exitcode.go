package jobstatus

import (
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// ExitCode returns the exit code of a command that has stopped waiting for a job.
func ExitCode(j *client.Job) int {
	if j.Verdict == nil { // The document proves nothing.
		return exitcode.Fatal
	}
	code := doubt.ExitCode(j)
	if code != exitcode.Fatal && SettingsDiffer(j) {
		return exitcode.Differs
	}
	return code
}

// SettingsDiffer reports whether j is a verify job that found a bucket setting that differs.
func SettingsDiffer(j *client.Job) bool {
	if j.Buckets != nil && j.Buckets.Differing > 0 {
		return true
	}
	return j.Bucket != nil && j.Bucket.HasSetting(fsm.OutcomeDiffers)
}
