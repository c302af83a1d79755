package fsm

import (
	"bytes"
	"slices"
)

// A migration goes back if it copies a switched location to the source that the switch has replaced. The
// records of that switch show which versions each side had then. Without them, no job counts as going back.

// SwitchVersions holds the records of a switch that a job reverses. Its Filling maps the job's keys to
// theirs, and the other fields are those of the Writer.
type SwitchVersions struct {
	Filling   Filling `json:"filling,omitzero" level:"6"`
	Protected int64   `json:"protected,omitempty" level:"6"`
	Only      Paths   `json:"only,omitempty" level:"6"`
	Released  Paths   `json:"released,omitempty" level:"6"`
	Waves     []Wave  `json:"waves,omitempty" level:"6"`
	Vanished  bool    `json:"vanished,omitempty" level:"6"`
}

// SwitchedAt returns when a key of the job was switched, by the leader's clock, or 0 if it is not switched.
func (v *SwitchVersions) SwitchedAt(key string) int64 {
	rest, below := bytes.CutPrefix([]byte(key), v.Filling.Prefix)
	path := slices.Concat(v.Filling.Within, rest)
	w := Writer{Protected: v.Protected, SwitchScope: SwitchScope{Only: v.Only, Released: v.Released}}
	if !below || !w.protects(path) {
		return 0
	}
	for _, wave := range slices.Backward(v.Waves) {
		w.Only, w.Released = wave.Only, wave.Released
		if !w.protects(path) {
			return wave.At
		}
	}
	return v.Protected
}

// SwitchVersionsFor returns the records of the switches that a migration reverses. A verify job gets them
// too, because it must not miss the versions that such a migration leaves out.
func (s *State) SwitchVersionsFor(job *Job) (all []SwitchVersions) {
	if job.IsFollower() {
		job = s.jobs[job.Owner]
	}
	if s.level < 6 || job.Ends == nil {
		return nil
	}
	own := job.Ends.Source.Path
	for d := range s.destinations.overlapping(&job.Ends.Source) {
		shared := min(len(own), len(d.At.Path))
		for i := range d.Writers {
			w, f := &d.Writers[i], Filling{Prefix: d.At.Path[shared:], Within: own[shared:]}
			if w.isReversedBy(job.Ends, &f) {
				f.Records = s.Complete(*w).Filled
				all = append(all, SwitchVersions{f, w.Protected, w.Only, w.Released, w.Waves, w.Vanished})
			}
		}
	}
	if all == nil || job.Type == TypeVerify || job.IsMigration() {
		return all
	}
	return nil
}

// isReversedBy reports whether w has a switch, and a job with the given ends puts each key back where w's
// job has read it. f maps the keys of the job's source to those of w's destination.
func (w *Writer) isReversedBy(ends *Ends, f *Filling) bool {
	to := &ends.Destination
	switch {
	case w.Protected == 0:
		return false
	case w.Within != nil: // The entry is a copy of a part of another, whose records have other keys.
		return false
	case to.Server != w.Source.Server && !slices.Contains(w.Aliases, to.Server):
		return false
	}
	return bytes.Equal(slices.Concat(to.Path, f.Prefix), slices.Concat(w.Source.Path, f.Within))
}

// ErasedClass is the error class of a key whose current version a migration that goes back must not copy.
const ErasedClass = "erased"
