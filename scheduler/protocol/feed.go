package protocol

import (
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
)

// FeedID identifies one assignment of a job's subscription.
type FeedID struct {
	Job   string `json:"job"`
	Epoch uint64 `json:"epoch"`
}

// FeedOf returns the current assignment of a job that is following changes.
func FeedOf(job *fsm.Job) FeedID { return FeedID{job.ID, job.Watch.Feed.Epoch} }

// RunningFeed is the status of a subscription in a poll.
type RunningFeed struct {
	FeedID
	// Idle is set if the leader has stored all changes up to Behind before the poll.
	Idle   bool          `json:"idle,omitempty"`
	Behind time.Duration `json:"behind,omitempty"`
	// Checks is set if the feed checks its source when it receives a FeedCheck.
	Checks bool `json:"checks,omitempty"`
	// The Cutover of the latest FeedCheck that the feed has received, and of the latest that it has finished.
	Asked   int64 `json:"asked,omitempty"`
	Checked int64 `json:"checked,omitempty"`
	// Doubt is why the source may have changes without events, according to the latest finished check. It is
	// "" if that check has ruled them out.
	Doubt string `json:"doubt,omitempty"`
}

// FeedCheck asks a feed to check again that its source sends an event for every change.
type FeedCheck struct {
	FeedID
	Cutover int64 `json:"cutover"` // the fsm.Cutover.Stopped of the cutover that relies on the result
}

// FeedReport carries what a subscription has received since its previous report.
type FeedReport struct {
	FeedID
	Status  *FeedStatus  `json:"status,omitempty"` // nil if it has not changed
	Changes []ChangedKey `json:"changes,omitempty"`
	Dropped int64        `json:"dropped,omitempty"`
	Gap     string       `json:"gap,omitempty"`
}

// FeedStatus holds the fields of fsm.Feed that a worker determines.
type FeedStatus struct {
	State  fsm.FeedState `json:"state,omitempty"`
	Kind   string        `json:"kind,omitempty"`
	Detail string        `json:"detail,omitempty"`
}

// ChangedKey is a change.Change whose key survives JSON even if it is not valid UTF-8.
type ChangedKey struct {
	Bucket     string `json:"b,omitempty"`
	Key        []byte `json:"k,omitempty"`
	NewestOnly bool   `json:"n,omitempty"`
}

// valid reports whether a report, which may be nil, is within the limits.
func (r *FeedReport) valid() bool {
	oversized := func(c ChangedKey) bool { return len(c.Key) > change.MaxKey || len(c.Bucket) > fsm.MaxBucketName }
	return r == nil || len(r.Changes) <= change.MaxBatch && r.Dropped >= 0 && len(r.Gap) <= maxReason && !slices.ContainsFunc(r.Changes, oversized)
}
