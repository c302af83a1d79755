package worker

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

const (
	// otherFilesDoubt is how long a node stays out of a pass after it has seen other files than the listed
	// ones. It is not for ever, because the cause may have been a client's cache of file attributes.
	otherFilesDoubt = 15 * time.Minute
	// remountDoubt covers the tasks that the leader has granted before it learns of a new mount.
	remountDoubt = 5 * time.Second
)

// mountDoubts holds the passes for which the leader's evidence about this node's mounts is outdated. The
// node fails their preflights for a while.
type mountDoubts struct {
	mu     sync.Mutex
	byPass map[protocol.JobKey]mountDoubt
}

type mountDoubt struct {
	err   error
	until time.Duration // monotonic
}

// sourceError attributes a failed preflight to the source.
type sourceError struct{ error }

// Side is for protocol.FailedPreflight.
func (sourceError) Side() string { return string(store.RoleSource) }

// doubt records a reason to stay out of a pass, and returns it as the error of a preflight.
func (w *Worker) doubt(key protocol.JobKey, reason error, period time.Duration) error {
	d, now := &w.doubts, w.cfg.Clock.Monotonic()
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.byPass == nil {
		d.byPass = map[protocol.JobKey]mountDoubt{}
	}
	maps.DeleteFunc(d.byPass, func(_ protocol.JobKey, old mountDoubt) bool { return old.until <= now })
	err := &store.Error{Op: "open", Class: store.Misconfigured, Err: reason}
	d.byPass[key] = mountDoubt{err, now + period}
	return err
}

// doubtAbout returns the error that doubt has recorded for a pass, or nil if there is none or it has expired.
func (w *Worker) doubtAbout(key protocol.JobKey) error {
	w.doubts.mu.Lock()
	defer w.doubts.mu.Unlock()
	if d, found := w.doubts.byPass[key]; found && w.cfg.Clock.Monotonic() < d.until {
		return d.err
	}
	return nil
}

// needsEvidence reports whether this node works on a job only because the leader has evidence about one of
// its mounts.
func (w *Worker) needsEvidence(job *fsm.Job) bool {
	recorded, err := place.Read(job.Places)
	if err != nil || recorded.Node == "" || recorded.Node == w.cfg.Node {
		return false
	}
	dirs := recorded.Paths()
	return slices.ContainsFunc(dirs[:], func(dir *mount.Identity) bool { return dir != nil && dir.HasUnknownType() })
}

// listingNode returns the value of transfer.Job.ListingNode.
func (e *openJob) listingNode(job *fsm.Job, cfg *Config) transfer.ListingNode {
	recorded, err := place.Read(job.Places)
	own := protocol.Preflight{Sender: cfg.Node, Source: e.preflight.Source}
	if err != nil || cfg.ListingNode == nil || !recorded.ReliesOnSample(job, &own) {
		return nil
	}
	return cfg.ListingNode(job, recorded.Node, recorded.Source)
}
