package oracle

import (
	"bytes"
	"maps"
	"slices"
)

// JudgeWatch returns the promises that a watching job broke in a period at whose end it was in sync.
// p describes that period, and has no Outcome. Keys in p.Tampered are not compared with the source.
func JudgeWatch(p *Pass) []Breach {
	period := *p
	if p.Aside != nil {
		// The job may see any of a key's changes first, which decides where the old object is saved.
		period.Aside = &Aside{Folder: p.Aside.Folder, Trash: p.Aside.Trash, Meddled: map[string]bool{}}
		for key := range p.Before.Objects {
			period.Aside.Meddled[key] = p.Tampered[key] || len(p.Source.during(key, p.Began, p.Ended)) > 2
		}
	}
	j := &judge{Pass: &period}
	j.aside()
	j.source()
	j.destination()
	j.preserved()
	j.followedWrites()
	j.followedDeletions()
	return j.found
}

// followedWrites checks that the destination has the current version of every selected object.
func (j *judge) followedWrites() {
	for _, key := range j.Source.Keys() {
		want, exists := j.Source.Now(key)
		if _, must := j.Filter.selects(&want); !exists || !must || !j.chosen(key) || j.Tampered[key] {
			continue
		}
		if got, ok := j.After.Objects[key]; !ok {
			j.breach(Follows, key, "is missing")
		} else if !bytes.Equal(got.Data, want.Data) {
			j.breach(Follows, key, "is %.10q (%d bytes), want %.10q (%d bytes)", got.Data, len(got.Data), want.Data, len(want.Data))
		}
	}
}

// followedDeletions checks that every object that exists only at the destination has a reason to.
func (j *judge) followedDeletions() {
	for _, key := range slices.Sorted(maps.Keys(j.After.Objects)) {
		o := j.After.Objects[key]
		switch _, exists := j.Source.Now(key); {
		case isTemporary(key):
			j.breach(Cleans, key, "was left behind")
		case exists || j.Tampered[key] || j.mustStay(key, &o) != "" || j.Filter.ageUnknown(&o):
		case j.Deletes.MaybeUnmounted == nil || !j.Deletes.MaybeUnmounted(key, &o):
			j.breach(Follows, key, "was not deleted")
		}
	}
}
