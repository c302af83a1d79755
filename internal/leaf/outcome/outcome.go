// Package outcome names the counts of a pass in the terms of the job's type. For example, the objects
// that a verify job skips are those that match. The terminal, the web UI and email share this list.
package outcome

import (
	"slices"

	"github.com/bucketbrigade/brigade/tally"
)

// Kind is what a pass did with a source object. Its value is the English label.
type Kind string

// The kinds of outcomes.
const (
	Copied    Kind = "copied"
	Skipped   Kind = "skipped" // already at the destination
	Matching  Kind = "matching"
	Listed    Kind = "listed"
	Filtered  Kind = "filtered"
	Vanished  Kind = "vanished" // not found at the source
	Changed   Kind = "changed"  // at the source, during every attempt
	Missing   Kind = "missing"  // at the destination
	Different Kind = "different"
	Failed    Kind = "failed"
)

// IsFailure reports whether objects of this kind are counted as failed in the API.
func (k Kind) IsFailure() bool { return k == Missing || k == Different || k == Failed }

// Count is the number of objects with one outcome.
type Count struct {
	Kind    Kind
	Objects int64
}

// List holds the outcomes of a pass in display order. They add up to the objects found.
type List []Count

// Of returns the outcomes of a pass, including those without objects. jobType is verify or list, and
// anything else means copy. classes holds the failed objects by error class, and may be nil.
func Of(jobType string, c *tally.Counts, classes map[string]int64) List {
	skipped, missing, different := Skipped, int64(0), int64(0)
	switch jobType {
	case "verify":
		skipped, missing, different = Matching, classes["missing"], classes["differs"]
	case "list":
		skipped = Listed
	}
	return List{
		{Copied, c.Copied}, {skipped, c.Skipped}, {Filtered, c.Filtered}, {Vanished, c.Vanished}, {Changed, c.Changed},
		{Missing, missing}, {Different, different}, {Failed, max(0, c.Failed-missing-different)},
	}
}

// NonZero returns the outcomes that have objects.
func (l List) NonZero() List {
	return slices.DeleteFunc(slices.Clone(l), func(c Count) bool { return c.Objects == 0 })
}

// Objects returns the number of objects of one kind.
func (l List) Objects(kind Kind) int64 {
	for _, c := range l {
		if c.Kind == kind {
			return c.Objects
		}
	}
	return 0
}
