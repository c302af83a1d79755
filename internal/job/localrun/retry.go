package localrun

import (
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
)

// retriesInstead reports whether Options.RetryFailed replaces the pass that act would start, and says why if
// a new pass must start all the same. j may be nil.
func (rn *Runner) retriesInstead(act action, j *fsm.Job) bool {
	switch {
	case !rn.opts.RetryFailed:
		return false
	case rn.opts.Restart, rn.opts.Repeats, rn.opts.Final:
		rn.ui.Notef("ignoring --retry-failed, because a run that restarts, repeats or finishes the job needs whole passes")
	case act == edit:
		rn.ui.Notef("ignoring --retry-failed, because the job's options or its list have changed")
	case act == submit, !j.CanRetry():
		rn.ui.Notef("ignoring --retry-failed, because the job has nothing to retry")
	default:
		return true
	}
	return false
}

// retryEarlierRun retries the failures and dead links of j's pass, which an earlier run has finished.
func (rn *Runner) retryEarlierRun(j *fsm.Job) error {
	rn.retriesURLs = conf.IsURLList(rn.want.Source.URL)
	rn.engine.startWorker()
	return rn.retry(j)
}
