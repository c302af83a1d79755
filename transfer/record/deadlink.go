package record

// The classes of records that only the jobs with a list have.
const (
	// ClassDeadLink marks the Vanished record of a URL that returned 404 or 410. As with a failure, a
	// retry may add a later record of the key.
	ClassDeadLink = "dead-link"
	// ClassInvalidLine marks the Failed record of a line that cannot be used. Its Key names the line.
	ClassInvalidLine = "invalid-line"
)

// IsDeadLink reports whether r has ClassDeadLink.
func (r *Record) IsDeadLink() bool { return r.Class == ClassDeadLink }

// IsRetryable reports whether a retry may replace r. If none has, the job's list of failed keys or of
// dead links has r too.
func (r *Record) IsRetryable() bool { return r.Outcome == Failed || r.IsDeadLink() }

// DeadLinkLine selects the records of dead links.
func DeadLinkLine(l *Line) bool { return l.deadLink }
