package tally

import (
	"slices"
)

// This file names the counts of a pass in the terms of the job's type. For example, the objects
// that a verify job skips are those that match. The terminal, the web UI and email share this list.

// Outcome is what a pass did with a source object. Its value is the English label.
type Outcome string

// The kinds of outcomes.
const (
	Copied    Outcome = "copied"
	Skipped   Outcome = "skipped" // already at the destination
	Matching  Outcome = "matching"
	Listed    Outcome = "listed"
	Filtered  Outcome = "filtered"
	Vanished  Outcome = "vanished" // not found at the source
	Changed   Outcome = "changed"  // at the source, during every attempt
	Missing   Outcome = "missing"  // at the destination
	Different Outcome = "different"
	Failed    Outcome = "failed"
)

// IsFailure reports whether objects of this kind are counted as failed in the API.
func (k Outcome) IsFailure() bool { return k == Missing || k == Different || k == Failed }

// OutcomeCount is the number of objects with one outcome.
type OutcomeCount struct {
	Kind    Outcome
	Objects int64
}

// Outcomes holds the outcomes of a pass in display order. They add up to the objects found.
type Outcomes []OutcomeCount

// OutcomesOf returns the outcomes of a pass, including those without objects. jobType is verify or list, and
// anything else means copy. classes holds the failed objects by error class, and may be nil.
func OutcomesOf(jobType string, c *Counts, classes map[string]int64) Outcomes {
	skipped, missing, different := Skipped, int64(0), int64(0)
	switch jobType {
	case "verify":
		skipped, missing, different = Matching, classes["missing"], classes["differs"]
	case "list":
		skipped = Listed
	}
	return Outcomes{
		{Copied, c.Copied}, {skipped, c.Skipped}, {Filtered, c.Filtered}, {Vanished, c.Vanished}, {Changed, c.Changed},
		{Missing, missing}, {Different, different}, {Failed, max(0, c.Failed-missing-different)},
	}
}

// NonZero returns the outcomes that have objects.
func (l Outcomes) NonZero() Outcomes {
	return slices.DeleteFunc(slices.Clone(l), func(c OutcomeCount) bool { return c.Objects == 0 })
}

// Objects returns the number of objects of one kind.
func (l Outcomes) Objects(kind Outcome) int64 {
	for _, c := range l {
		if c.Kind == kind {
			return c.Objects
		}
	}
	return 0
}
