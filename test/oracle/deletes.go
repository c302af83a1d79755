package oracle

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"time"
)

// Deletes is what is known of a job that deletes what only its destination has.
type Deletes struct {
	Plan bool // it only says what would go
	// Hidden reports whether the source's listing has left out a key that is there; nil means that it has none.
	Hidden func(key string) bool
	// Doubt is how long before a pass an object must have come to the destination for the job to be sure that it was there.
	Doubt time.Duration
	// Came are keys at which somebody else put an object after the pass had begun: at the destination, or back to the source before that was asked.
	Came map[string]bool
	// MaybeUnmounted reports whether an object was stored after its directory at the source had become
	// empty. The job may then take that directory for a missing mount, and keep the object.
	// It may be nil.
	MaybeUnmounted func(key string, o *Object) bool
}

// The outcomes that follow on extra.
const (
	deleted = "deleted"
	kept    = "kept" // it was to be deleted, and something spoke for it in the end
)

// onlyThere reports whether an outcome is one of a key that only the destination has.
func onlyThere(outcome string) bool { return outcome == extra || outcome == deleted || outcome == kept }

// hidden reports whether the pass could not know of a key by the source's listing.
func (j *judge) hidden(key string) bool {
	return j.Deletes != nil && j.Deletes.Hidden != nil && j.Deletes.Hidden(key)
}

// came reports whether somebody else put an object at a key of the destination after the pass had begun.
func (j *judge) came(key string) bool {
	if j.Deletes == nil {
		return false
	}
	_, came := j.Deletes.Came[key]
	return came
}

// deletions holds what is gone from the destination, and what is not, against the source.
func (j *judge) deletions() {
	if j.Deletes == nil || j.Type != "copy" {
		return
	}
	for key, stays := range j.Deletes.Came { // one that came before the job was started afresh may go
		if _, there := j.After.Objects[key]; !there && stays {
			j.breach(Clears, key, "was deleted, and came after the pass began")
		}
	}
	for _, key := range slices.Sorted(maps.Keys(j.Before.Objects)) {
		was := j.Before.Objects[key]
		_, there := j.After.Objects[key]
		ever, always := isThere(j.Source.during(key, j.Began, j.Ended))
		switch {
		case !there && j.Deletes.Plan && !(j.Hurt != nil && j.Hurt(key)):
			j.breach(Clears, key, "was deleted by a job that only plans")
		case j.Deletes.Plan:
		case !there && always && !(j.Hurt != nil && j.Hurt(key)):
			j.breach(Clears, key, "was deleted, and the source has it")
		case !there && !j.chosen(key) && !(j.Hurt != nil && j.Hurt(key)):
			j.breach(Clears, key, "was deleted, and the job is not about it")
		case ever || !j.chosen(key) || j.came(key):
		case !there && j.Outcome != nil && j.failures() > 0:
			j.breach(Clears, key, "was deleted by a pass with failures")
		case j.mustStay(key, &was) != "" || j.Filter.ageUnknown(&was):
		case j.Deletes.MaybeUnmounted != nil && j.Deletes.MaybeUnmounted(key, &was):
		case there && j.Outcome != nil && j.Outcome.Done() && was.Arrived.Before(j.Began.Add(-j.Deletes.Doubt)) && !strings.HasSuffix(key, "/") &&
			bytes.Equal(was.Data, j.After.Objects[key].Data):
			j.breach(Clears, key, "was not deleted, and the source does not have it: %s", j.last[key].Reason)
		}
	}
}

// failures counts the failures that forbid deletions. A key that a stale file or directory blocked
// does not count, because the pass deletes first and only then tries that key again.
func (j *judge) failures() int64 {
	n := j.Outcome.Objects[failed] + j.Outcome.Objects[changed] + j.Outcome.Lost
	for key, r := range j.last {
		if r.Outcome == failed && j.blocked(key) {
			n--
		}
	}
	return n
}

// blocked reports whether the pass found a stale file or directory in the way of a key.
func (j *judge) blocked(key string) bool {
	return slices.ContainsFunc(j.Outcome.Records, func(r Record) bool {
		return r.ExactKey() == key && r.Class == "blocked"
	})
}

// sparesAll reports whether a job that deletes was right to delete nothing and to fail for that: the source has nothing that the job is about.
func (j *judge) sparesAll() bool {
	o := j.Outcome.Objects
	return j.Deletes != nil && o[extra] > 0 && o["found"] == o[filtered]+o[vanished]
}
