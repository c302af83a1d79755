package client

import (
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/message"
)

// Verdict says whether a job has proven that its destination has everything it selects at the source.
type Verdict struct {
	// Proven is true if a comparison under the job's current configuration has succeeded, and nothing
	// is outstanding. That holds for the source as of ComparedAt or, for a watching job, as of now.
	Proven bool `json:"proven"`
	// ComparedAt is when the last successful full comparison began. It is absent if there was none.
	ComparedAt *time.Time `json:"compared_at,omitempty"`
	// Source and Destination are the locations that this comparison resolved. They are absent for a
	// job that copies all buckets, and for a comparison by an older release.
	Source      *Location `json:"source,omitempty"`
	Destination *Location `json:"destination,omitempty"`
	// Reasons says why Proven is false, most important first.
	Reasons []Doubt `json:"reasons,omitempty"`
	// Notes lists the limits of a copy job's result. They do not make Proven false. Their codes are
	// etag_mismatches, denied_read, denied_list, lossy and excluded_copies, which a verify job can
	// have too. A job that has been cut over can have late_copies, and a migration also selection,
	// point_in_time, empty_dirs and extra.
	Notes []Doubt `json:"notes,omitempty"`
}

// Doubt is one reason for a negative Verdict, or one of its notes.
type Doubt struct {
	// Code of a reason is one of canceled, paused, differences, failed, unfinished, outdated, retry_missed,
	// nothing_compared, no_destination, no_events, gap, stuck, pending, conflicts, kept_by_option, not_compared,
	// unmoved, kept_by_patterns, moving, contested, too_new, undeleted, undecided, unchecked, check_failed,
	// users, no_objects, nothing_selected, lost_acls, revives and no_leader. Later releases may add more.
	Code   DoubtCode `json:"code"`
	Text   string    `json:"text"`
	Remedy string    `json:"remedy"`

	Message       *Message `json:"message,omitempty"`        // Text as a code with arguments.
	RemedyMessage *Message `json:"remedy_message,omitempty"` // Remedy as a code with arguments.
}

// Remedy is the way out of a state that waiting does not end.
type Remedy struct {
	// Text states the problem, and ends with the condition under which the commands are right.
	Text     string   `json:"text"`
	Commands []string `json:"commands"` // The command lines to run, in order, quoted for a POSIX shell.
}

// Final is the progress of a migration toward its switch.
type Final struct {
	// Step is one of pass, wait, check, users, protect, settings, done and blocked. It is absent unless writes
	// have been declared stopped, and after the cutover of a watching job has become ready.
	Step string `json:"step,omitempty"`
	// Check is the ID of the verify job that precedes the switch. It is absent without migration.check.
	Check string `json:"check,omitempty"`
	// Cutover is like Watch.Cutover, for a job that does not follow changes.
	Cutover *Cutover `json:"cutover,omitempty"`
	// PauseSeconds is the expected time from stopping writes until a strict cutover is safe to switch. It is
	// present after a pass, until writes have been declared stopped.
	PauseSeconds int64 `json:"pause_seconds,omitempty"`
	// Denied describes up to 20 requests that the last pass may need, and that a store denies.
	Denied []string `json:"denied,omitempty"`
	// Obstacles lists what is known to keep the migration from finishing. Writes should not be stopped while
	// there is one. Job.Remedy has the way out.
	Obstacles []Obstacle `json:"obstacles,omitempty"`
}

// Obstacle is a reason why a migration cannot finish, and that waiting does not end.
type Obstacle struct {
	// Code is one of no_objects, nothing_selected, emptied, erased, denied, users, undecided, conflicts,
	// kept_by_option, kept_by_patterns, too_new, undeleted, lost_acls and revives. A Doubt with the same code has
	// the same cause. Later releases may add more.
	Code    DoubtCode `json:"code"`
	Text    string    `json:"text"`
	Message *Message  `json:"message,omitempty"` // Text as a code with arguments.
}

// Find returns the first reason that has one of the codes, or nil. v may be nil.
func (v *Verdict) Find(codes ...DoubtCode) *Doubt {
	if v == nil {
		return nil
	}
	for i := range v.Reasons {
		if slices.Contains(codes, v.Reasons[i].Code) {
			return &v.Reasons[i]
		}
	}
	return nil
}

// Location is a source or destination in the form that does not depend on the spelling of its URL.
type Location struct {
	Server string `json:"server"` // The URL scheme, followed by the endpoint if there is one.
	// Path is BUCKET/PREFIX/ or an absolute directory, with invalid UTF-8 replaced.
	Path    string `json:"path"`
	Machine string `json:"machine,omitempty"` // The machine ID, for a directory on a local file system.
}

// Caveat returns the text of the first reason why a successful pass proves nothing, or "". Reports and
// notifications describe one pass, so it ignores the changes that a watching job is about to apply.
func (v *Verdict) Caveat() string {
	if v == nil {
		return ""
	}
	for _, d := range v.Reasons {
		if !slices.Contains(notCaveats, d.Code) {
			return d.Text
		}
	}
	return ""
}

// notCaveats lists the reasons that Caveat ignores, so that one from a later release is not ignored. This
// package cannot import the table of doubts, whose tests compare the two.
var notCaveats = []DoubtCode{
	DoubtCanceled, DoubtPaused, DoubtDifferences, DoubtFailed, DoubtUnfinished, DoubtNoEvents,
	DoubtGap, DoubtPending, DoubtUnmoved, DoubtUnchecked, DoubtCheckFailed, DoubtNoLeader,
}

// Stamp sets the job's Freshness.
func (j *Job) Stamp(f Freshness) {
	j.Freshness = f
	j.doubtIfStale(f)
}

// Stamp sets the list's Freshness.
func (l *JobList) Stamp(f Freshness) {
	l.Freshness = f
	for i := range l.Jobs {
		l.Jobs[i].Stale = f.Stale
		l.Jobs[i].doubtIfStale(f)
	}
}

// doubtIfStale withdraws the verdict of a watching job, which is about the present.
func (j *Job) doubtIfStale(f Freshness) {
	if !f.Stale || !j.Watching() || j.Verdict == nil {
		return
	}
	j.Verdict.Proven, j.Watch.InSync = false, false
	j.Verdict.Reasons = append(j.Verdict.Reasons, NoLeader())
	if j.Watch.State == WatchInSync {
		j.Watch.State = WatchConnecting
	}
	if j.Watch.Stage() == CutoverReady {
		j.Watch.Cutover.Withdrawn = true
	}
}

// NoLeader returns the reason that Stamp adds to the verdict of a watching job if the node has no leader.
func NoLeader() Doubt {
	text := message.New("doubt.no_leader", "this node cannot reach a leader, so changes may go unnoticed")
	remedy := message.New("remedy.majority", "bring back a majority of the voters")
	return Doubt{Code: DoubtNoLeader, Text: text.Text, Remedy: remedy.Text, Message: text, RemedyMessage: remedy}
}
