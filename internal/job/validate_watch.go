package job

import (
	"errors"
	"fmt"
	"slices"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
)

var errWatchesObject = &store.Error{Op: "open", Class: store.Misconfigured, Err: errors.New(
	"watch cannot be used when the source is a single object; watch its directory instead")}

// checkWatchedSource rejects a source of changes that the job's source store cannot have.
func checkWatchedSource(job *conf.Job, source *Side) error {
	w, scheme := job.Watch, source.At.Scheme
	isS3 := slices.Contains(s3.Schemes(), scheme)
	key, needs := "watch.source", ""
	switch {
	case w.Source == fsm.WatchFiles && scheme != "file":
		needs = "files requires a local directory"
	case w.Source == fsm.WatchMinIO && !isS3:
		needs = "minio requires an S3 bucket"
	case w.Enabled() && w.Queue != "" && !isS3:
		key, needs = "watch.queue", "requires an S3 bucket"
	default:
		return nil
	}
	return exitcode.UsageError(job.Fail(key, fmt.Sprintf("%s as the source, but its scheme is %s", needs, scheme), ""))
}

// checkQueue rejects a queue that would receive a remote's credentials although it is on another
// server. It sends no requests. The subscription checks again, because the remote can be edited.
func checkQueue(job *conf.Job, source *Side) error {
	if err := checkRemoteQueue(source, job.Watch.Queue); err != nil && job.Watch.Enabled() {
		return exitcode.UsageError(job.Fail("watch.queue", err.Error(), ""))
	}
	return nil
}

// EditableWhileRunning reports whether an edit that results in spec may change key during a pass.
// That includes the delete limits of a watching job, whose passes start at unpredictable times. Each
// deletion task checks the current limits when it starts.
func EditableWhileRunning(key string, spec *fsm.Spec) bool {
	isLimit := slices.Contains([]string{"delete.max", "delete.max_share", "delete.allowance", "delete.allow_empty", "delete.strict"}, key)
	return conf.IsLive(key) || spec.Watch.Enabled() && isLimit
}
