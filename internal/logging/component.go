package logging

import "log/slog"

// Component is the part of Brigade that wrote a log entry. Package cluster adds "raft" and
// "gossip". An entry about the node as a whole has none.
type Component string

// The components that work on jobs.
const (
	Leader Component = "leader" // starts and ends passes, and assigns tasks
	Worker Component = "worker" // takes tasks from the leader, and reports their progress
	Job    Component = "job"    // sends the requests to a job's stores
)

// Logger returns a logger that adds the component to each entry of log, which must not have one
// yet.
func (c Component) Logger(log *slog.Logger) *slog.Logger {
	if log == nil {
		return nil
	}
	return log.With("component", string(c))
}
