package migration

import (
	"cmp"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

const (
	maxDenied = 20 // the length of client.Final.Denied
	// fixedPause is the time that the steps of an attempt take for an empty source.
	fixedPause = time.Second
	// steadyShare is the share of changed objects, as a divisor, below which a pass resembles the last one.
	steadyShare = 20
)

// Outlook returns the expected pause of a migration and the permissions that it lacks, as found by its
// latest pass. It returns nil if there is no such pass, or if writes have stopped.
func Outlook(j *fsm.Job, children []*fsm.Job) *client.Final {
	var final client.Final
	var listing, details time.Duration
	for _, part := range append([]*fsm.Job{j}, children...) {
		if part.Bucket == nil || part.Bucket.Outlook == nil || !isSelected(part) {
			continue
		}
		o := part.Bucket.Outlook
		listing, details = listing+time.Duration(o.Listing), details+time.Duration(o.Details)
		final.Denied = append(final.Denied, o.Denied[:min(len(o.Denied), maxDenied-len(final.Denied))]...)
	}
	if listing == 0 || !j.AwaitsPause() {
		return nil
	}
	// A pass that found little to copy has measured the last one. The check and the report then add between
	// next to nothing, if requests for single objects dominate, and somewhat more than the same again.
	if c := j.Counts; j.Rests() && j.Retried == 0 && c.Copied*steadyShare < c.Listed {
		took := time.Duration(cmp.Or(j.Ended, j.Finished) - j.Started - j.Idle)
		listing, details = took*4/5, max(0, details-took)
	}
	if j.NeedsCheck() {
		listing *= 2
	}
	final.PauseSeconds = int64((fixedPause + listing + details).Round(time.Second) / time.Second)
	return &final
}

// LastWrite returns the end of the latest pass that may have written objects, or the zero time if there is
// none. The job must be between passes.
func LastWrite(j *fsm.Job) (at time.Time) {
	if j.Counts.Copied+j.Counts.Failed > 0 {
		return time.Unix(0, j.Finished)
	}
	for _, pass := range j.Past {
		if pass.Copied > 0 {
			at = time.Unix(0, pass.Ended)
		}
	}
	return at
}
