package transfer

import "github.com/bucketbrigade/brigade/transfer/store"

// skipsMountOf is store.MountSkipper.SkipsMountOf for any source.
func (job *Job) skipsMountOf(key string) (bool, error) {
	if source, ok := job.Source.(store.MountSkipper); ok {
		return source.SkipsMountOf(key)
	}
	return false, nil
}

// isBelowSkippedMount reports whether key is known to be on a file system that the job leaves out.
func (job *Job) isBelowSkippedMount(key string) bool {
	skipped, err := job.skipsMountOf(key)
	return skipped && err == nil
}

// mountReason returns why the source's listing may lack key although the file exists, or "".
func (job *Job) mountReason(key string) string {
	switch skipped, err := job.skipsMountOf(key); {
	case err != nil:
		return "cannot find out whether the source has it on another file system: " + err.Error()
	case skipped:
		return store.ReasonOtherFileSystem
	}
	return ""
}
