package client

import (
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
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
}

// Doubt is one reason for a negative Verdict.
type Doubt struct {
	// Code is one of canceled, paused, differences, failed, unfinished, outdated, no_events, gap,
	// pending, conflicts, kept_by_option and not_compared. Later releases may add more.
	Code   fsm.Doubt `json:"code"`
	Text   string    `json:"text"`
	Remedy string    `json:"remedy"`
}

// Find returns the first reason that has one of the codes, or nil. v may be nil.
func (v *Verdict) Find(codes ...fsm.Doubt) *Doubt {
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
// notifications describe one pass, so it ignores the changes that a watching job has yet to apply.
func (v *Verdict) Caveat() string {
	if d := v.Find(fsm.DoubtOutdated, fsm.DoubtConflicts, fsm.DoubtKeptByOption); d != nil {
		return d.Text
	}
	return ""
}
