package transfer

import (
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The limits on the failed objects that an engine logs at info level in each failureLogWindow. One
// job cannot use up the limit of all.
const (
	failureLogWindow  = time.Minute
	maxLoggedPerJob   = 100
	maxLoggedFailures = 1000
)

// failureLog limits the rate at which failed objects are logged. The zero value is ready, and it is
// safe for concurrent use.
type failureLog struct {
	mu    sync.Mutex
	since time.Time      // start of the current window
	byJob map[string]int // lines in this window
	total int
}

// admit reports whether a job's failure may be logged, and whether it is the last one for now.
func (l *failureLog) admit(job string, now time.Time) (ok, last bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.since).Abs() >= failureLogWindow || l.byJob == nil {
		l.since, l.byJob, l.total = now, map[string]int{}, 0
	}
	full := func() bool { return l.byJob[job] >= maxLoggedPerJob || l.total >= maxLoggedFailures }
	if full() {
		return false, false
	}
	l.byJob[job]++
	l.total++
	return true, full()
}

// logFailure logs a failed object at info level. Beyond the rate limit, and for an outcome that does
// not fail the job, it uses debug level.
func (e *taskEnv) logFailure(s Settled) {
	log := e.engine.Log
	if log == nil {
		return
	}
	var admitted, last bool
	if s.Outcome == record.Failed {
		admitted, last = e.engine.failureLog.admit(e.job.ID, e.engine.Now())
	}
	write := log.Debug
	if admitted {
		write = log.Info
	} else if !store.Debugging(log) {
		return
	}
	write("object failed", "job", e.job.ID, "task", e.task.ID, "key", store.RedactKey(s.Key),
		"outcome", string(s.Outcome), "class", s.Class, "error", store.RedactURLs(s.Reason))
	if last {
		log.Info("many objects are failing; for up to a minute, further ones are logged only at debug level", "job", e.job.ID)
	}
}
