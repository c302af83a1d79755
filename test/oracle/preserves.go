package oracle

import (
	"bytes"
	"regexp"
	"strings"
	"time"
)

// preserved checks that no destination key is worse off than before the pass. It looks only at the
// two stores, so it also applies to a pass that failed or was killed.
func (j *judge) preserved() {
	for key, was := range j.Before.Objects {
		now, exists := j.After.Objects[key]
		switch {
		case j.Tampered[key] || isTemporary(key):
		case !exists:
			if why := j.mustStay(key, &was); why != "" {
				j.breach(Preserves, key, "was deleted, although %s", why)
			}
		case bytes.Equal(was.Data, now.Data):
		case !j.ours(key):
			j.breach(Preserves, key, "was overwritten, although the job does not select it")
		case j.mustKeepNewer(key, &was):
			j.breach(Preserves, key, "was overwritten, although it was newer and the job has update")
		case j.isCutShort(key) && !bytes.HasPrefix(now.Data, was.Data):
			j.breach(Preserves, key, "was overwritten with the beginning of a growing file that is no log")
		default:
			j.complete(key, &now)
		}
	}
	if j.Outcome == nil {
		return // The next run removes a new object that turns out to be wrong.
	}
	for key, now := range j.After.Objects {
		if _, existed := j.Before.Objects[key]; !existed && !j.Tampered[key] && j.ours(key) {
			j.complete(key, &now)
		}
	}
}

// isCutShort reports whether the only run of the pass has copied a file that was still growing, and is
// no log. After an interruption, the copy may have extended one that an earlier run made.
func (j *judge) isCutShort(key string) bool {
	if j.IsLog == nil || j.Interrupted {
		return false
	}
	return j.last[key].Grew && !j.IsLog(key)
}

// complete checks that an object written by the pass is a version that the source had during it.
func (j *judge) complete(key string, now *Object) {
	if seen := j.Source.during(key, j.Began, j.Ended); !holds(seen, now.Data) {
		j.breach(Preserves, key, "now has content that the source never had: %s", excerpt(now.Data, seen))
	}
}

// savedFolder matches the keys that a pass saved in a trash or backup directory.
var savedFolder = regexp.MustCompile(`(^|/)brigade-\d{8}T\d{6}Z-[^/]+/`)

// mustStay returns why the pass must not delete a destination object, or "" if it may.
func (j *judge) mustStay(key string, was *Object) string {
	_, always := j.wanted(key)
	switch {
	case j.Deletes == nil || j.Deletes.Plan:
		return "no deletion was requested"
	case always:
		return "the source has it"
	case savedFolder.MatchString(key):
		return "an earlier pass saved it"
	case j.Filter.isInDoubt(key):
		return "the pattern that excludes its directory may be meant for files"
	}
	return j.protection().protects(key, was)
}

// isTemporary reports whether a key is one of the program's temporary files.
func isTemporary(key string) bool { return strings.Contains(key, ".brigade-") }

// clockMargin is how far apart two modification times must be for the oracle to rely on their
// order. The program corrects times for the measured clock skew, and that measurement is inaccurate
// on a busy machine.
const clockMargin = time.Minute

// mustKeepNewer reports whether update protects a destination object from every source version.
func (j *judge) mustKeepNewer(key string, o *Object) bool {
	for _, v := range j.Source.during(key, j.Began, j.Ended) {
		if !v.Gone && o.mtime().Sub(v.Modified) < clockMargin {
			return false
		}
	}
	return j.Update
}

// mayKeepNewer reports whether update explains why the pass left a destination object in place.
func (j *judge) mayKeepNewer(key string) bool {
	o, exists := j.After.Objects[key]
	for _, v := range j.Source.during(key, j.Began, j.Ended) {
		if j.Update && exists && !v.Gone && o.mtime().Sub(v.Modified) > -clockMargin {
			return true
		}
	}
	return false
}
