package oracle

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"time"
)

// Deletes describes a job that deletes objects that exist only at the destination.
type Deletes struct {
	Plan bool // the job only reports what it would delete
	// Excluded is set if the job also deletes the objects that its patterns or sizes exclude.
	Excluded bool
	// PruneDirs is set if the job removes the directories that deleting has emptied.
	PruneDirs bool
	// Hidden reports whether the source's listing omitted a key that exists. It may be nil.
	Hidden func(key string) bool
	// Doubt is how long an object must have been at the destination before the pass began for the
	// job to be sure that it predates the pass.
	Doubt time.Duration
	// Came holds the keys that another client wrote after the pass began: either at the
	// destination, or at the source before the job checked it again. The value reports whether the
	// destination object must survive.
	Came map[string]bool
	// MaybeUnmounted reports whether an object was stored after its directory at the source had become
	// empty. The job may then take that directory for a missing mount, and keep the object.
	// It may be nil.
	MaybeUnmounted func(key string, o *Object) bool
}

// The outcomes that can follow extra.
const (
	deleted = "deleted"
	kept    = "kept" // due for deletion, but a final check spared it
)

// onlyThere reports whether an outcome applies to keys that exist only at the destination.
func onlyThere(outcome string) bool { return outcome == extra || outcome == deleted || outcome == kept }

// hidden reports whether the source's listing omitted key.
func (j *judge) hidden(key string) bool {
	return j.Deletes != nil && j.Deletes.Hidden != nil && j.Deletes.Hidden(key)
}

// came reports whether another client wrote key after the pass began.
func (j *judge) came(key string) bool {
	if j.Deletes == nil {
		return false
	}
	_, came := j.Deletes.Came[key]
	return came
}

// deletions checks that the pass deleted exactly the objects that it should have.
func (j *judge) deletions() {
	if j.Deletes == nil || j.Type != "copy" {
		return
	}
	// An object that arrived before the job was restarted from scratch may be deleted.
	for key, stays := range j.Deletes.Came {
		if _, there := j.After.Objects[key]; !there && stays {
			j.breach(Clears, key, "was deleted although it arrived after the pass began")
		}
	}
	for _, key := range slices.Sorted(maps.Keys(j.Before.Objects)) {
		was := j.Before.Objects[key]
		_, there := j.After.Objects[key]
		ever, always := j.wanted(key)
		switch {
		case !there && j.Deletes.Plan && !(j.Hurt != nil && j.Hurt(key)):
			j.breach(Clears, key, "was deleted although the job only plans deletions")
		case j.Deletes.Plan:
		case !there && always && !(j.Hurt != nil && j.Hurt(key)):
			j.breach(Clears, key, "was deleted although it exists at the source")
		case !there && !j.deletable(key) && !(j.Hurt != nil && j.Hurt(key)):
			j.breach(Clears, key, "was deleted although the job does not select it")
		case ever || !j.deletable(key) || j.came(key):
		case !there && j.Outcome != nil && j.failures() > 0:
			j.breach(Clears, key, "was deleted by a pass with failures")
		case j.mustStay(key, &was) != "" || j.Filter.ageUnknown(&was):
		case j.Deletes.MaybeUnmounted != nil && j.Deletes.MaybeUnmounted(key, &was):
		case there && j.Outcome != nil && j.Outcome.Done() && was.Arrived.Before(j.Began.Add(-j.Deletes.Doubt)) && !strings.HasSuffix(key, "/") &&
			bytes.Equal(was.Data, j.After.Objects[key].Data):
			j.breach(Clears, key, "was not deleted although it does not exist at the source: %s", j.last[key].Reason)
		}
	}
}

// failures counts the failures that forbid deletions. A key that was blocked by a stale file or
// directory does not count, because the pass retries that key only after deleting. Nor does a file
// that keeps changing.
func (j *judge) failures() int64 {
	n := j.Outcome.Objects[failed] + j.Outcome.Lost
	for key, r := range j.last {
		if r.Outcome == failed && (j.blocked(key) || r.Class == changed) {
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

// sparesAll reports whether a deleting job was right to delete nothing and fail, because it selects
// no object at the source.
func (j *judge) sparesAll() bool {
	o := j.Outcome.Objects
	return j.Deletes != nil && o[extra] > 0 && o["found"] == o[filtered]+o[vanished]
}
