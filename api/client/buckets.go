package client

import (
	"context"
	"net/url"
	"slices"
	"strconv"

	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
)

// BucketSetting is the outcome of one bucket setting.
type BucketSetting struct {
	Name string `json:"name"` // For example versioning or cors.
	// In a copy job: copied, adapted, "not copied", or pending until the last pass. In a verify job:
	// same, differs, unreadable or "not compared".
	Outcome string `json:"outcome"`
	Reason  string `json:"reason,omitempty"` // The reason for the outcome, if there is one.
	// Codes of the reason, such as not_requested or public, separated by spaces. Not every reason has one.
	Codes string `json:"codes,omitempty"`
}

func (v BucketSetting) has(c reasoncode.Code) bool {
	return reasoncode.OfSetting(v.Codes, v.Reason).Has(c)
}

// Bucket is the outcome of one bucket in a job's current or most recent pass.
type Bucket struct {
	Name        string `json:"name"`        // The bucket's name at the source.
	Destination string `json:"destination"` // The bucket's name at the destination.
	Job         string `json:"job"`         // ID of the job that copies the bucket.
	// One of queued, running, succeeded, failed, canceled and vanished. A vanished bucket was in the
	// previous pass, but no longer exists at the source.
	State    BucketState     `json:"state"`
	Class    string          `json:"class,omitempty"`   // Error class of the reason.
	Reason   string          `json:"reason,omitempty"`  // Why the bucket failed.
	Created  bool            `json:"created,omitempty"` // Whether the job created the destination bucket.
	Settings []BucketSetting `json:"settings,omitempty"`
	Found    int64           `json:"found"`  // Number of objects processed.
	Copied   int64           `json:"copied"` // Number of objects copied.
	Failed   int64           `json:"failed"` // Number of objects that failed.
	Bytes    int64           `json:"bytes"`  // Total size of the objects processed.
	// Codes of the reason, such as wrong_secret or delete_limit, separated by spaces. Not every reason has one.
	ReasonCodes string `json:"reason_codes,omitempty"`
}

// NotCopied returns the settings that were not copied or, in a verify job, that differ or could not
// be read.
func (b *Bucket) NotCopied() (settings []BucketSetting) {
	for _, s := range b.Settings {
		if s.Outcome == OutcomeNotCopied || s.Outcome == OutcomeDiffers || s.Outcome == OutcomeUnreadable {
			settings = append(settings, s)
		}
	}
	return settings
}

// HasSetting reports whether any setting has the given outcome.
func (b *Bucket) HasSetting(outcome string) bool {
	return slices.ContainsFunc(b.Settings, func(s BucketSetting) bool { return s.Outcome == outcome })
}

// maxBucketExamples is the maximum length of each list in a BucketSummary.
const maxBucketExamples = 10

// BucketNames counts the buckets that have some property.
type BucketNames struct {
	Count int64    `json:"count"`
	First []string `json:"first"` // The first 10 names at the source.
}

func (n *BucketNames) add(b *Bucket) {
	n.Count++
	if len(n.First) < maxBucketExamples {
		n.First = append(n.First, b.Name)
	}
}

// BucketSummary summarizes the buckets of a job that copies all buckets.
type BucketSummary struct {
	Total       int64            `json:"total"`             // Number of buckets, excluding those that have vanished.
	States      map[string]int64 `json:"states"`            // Number of buckets in each state.
	Created     int64            `json:"created,omitempty"` // Number of destination buckets that the job created.
	Failed      int64            `json:"failed"`
	FirstFailed []Bucket         `json:"first_failed,omitempty"` // The first 10 failed buckets, by name.
	// NotCopied is the number of buckets with a setting that was not copied or, in a verify job,
	// that differs or could not be read.
	NotCopied      int64    `json:"settings_not_copied,omitempty"`
	FirstNotCopied []Bucket `json:"first_settings_not_copied,omitempty"` // The first 10 of those buckets, by name.
	Adapted        int64    `json:"settings_adapted,omitempty"`          // Number of buckets with a setting that was adapted.
	Differing      int64    `json:"settings_differ,omitempty"`           // In a verify job, the number of buckets with a setting that differs.

	Pending BucketNames `json:"settings_pending,omitzero"` // Buckets with a setting that waits for the last pass.
	// Unmatched is like NotCopied, but ignores the settings that the job was never asked to copy.
	Unmatched BucketNames `json:"settings_unmatched,omitzero"`
	Public    BucketNames `json:"public,omitzero"`   // Buckets to which the job has copied a public policy.
	Vanished  BucketNames `json:"vanished,omitzero"` // Buckets that no longer exist at the source.
	// Warnings describes the entries of buckets.include and buckets.rename that matched no bucket.
	Warnings []string `json:"warnings,omitempty"`
}

// Add counts one bucket.
func (s *BucketSummary) Add(b *Bucket) {
	if s.States == nil {
		s.States = map[string]int64{}
	}
	s.States[string(b.State)]++
	if b.State == BucketVanished {
		s.Vanished.add(b)
		return
	}
	s.Total++
	if b.Created {
		s.Created++
	}
	count := func(n *int64, first *[]Bucket) {
		*n++
		if len(*first) < maxBucketExamples {
			*first = append(*first, *b)
		}
	}
	if b.State == BucketFailed {
		count(&s.Failed, &s.FirstFailed)
	}
	if len(b.NotCopied()) > 0 {
		count(&s.NotCopied, &s.FirstNotCopied)
	}
	if b.HasSetting(OutcomeAdapted) {
		s.Adapted++
	}
	if b.HasSetting(OutcomeDiffers) {
		s.Differing++
	}
	if b.HasSetting(OutcomePending) {
		s.Pending.add(b)
	}
	if slices.ContainsFunc(b.NotCopied(), func(v BucketSetting) bool { return !v.has(reasoncode.NotRequested) }) {
		s.Unmatched.add(b)
	}
	if slices.ContainsFunc(b.Settings, func(v BucketSetting) bool { return v.has(reasoncode.Public) }) {
		s.Public.add(b)
	}
}

// StateCount is the number of buckets in one state.
type StateCount struct {
	State   BucketState
	Buckets int64
}

// ByState returns the states that have buckets, in the order in which they are displayed.
func (s *BucketSummary) ByState() (counts []StateCount) {
	for _, state := range []BucketState{
		BucketSucceeded, BucketFailed, BucketCanceled, BucketRunning, BucketQueued, BucketVanished,
	} {
		if n := s.States[string(state)]; n > 0 {
			counts = append(counts, StateCount{state, n})
		}
	}
	return counts
}

// BucketList is the response to GET /v1/jobs/ID/buckets. Buckets are ordered by their names at the
// source.
type BucketList struct {
	Buckets []Bucket `json:"buckets"`
	Next    string   `json:"next,omitempty"` // The `after` value for the next page; empty on the last page.
	Freshness
}

// Buckets returns a page of a job's buckets, starting after the given name. If limit is 0, the node
// chooses the page size.
func (c *Client) Buckets(ctx context.Context, id, after string, limit int) (*BucketList, error) {
	query := url.Values{"after": {after}}
	if limit > 0 {
		query.Set("limit", strconv.Itoa(limit))
	}
	return get[BucketList](ctx, c, jobPath(id)+"/buckets?"+query.Encode())
}

// Versions counts the object versions of a job that copies or compares histories.
type Versions struct {
	Versions       int64 `json:"versions"`          // Versions confirmed at the destination, excluding delete markers.
	Markers        int64 `json:"markers"`           // Delete markers confirmed at the destination.
	VersionsCopied int64 `json:"versions_copied"`   // Versions that this pass wrote.
	MarkersCopied  int64 `json:"markers_copied"`    // Delete markers that this pass wrote.
	Locked         int64 `json:"locked"`            // Versions with a retention period or a legal hold.
	Surplus        int64 `json:"surplus,omitempty"` // Versions and markers at the destination that are not part of the source's history.
	Omitted        int64 `json:"omitted,omitempty"` // Redundant delete markers and versions of folder markers that the destination ignores.
}
