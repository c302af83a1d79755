package leftbehind

import (
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// Retained counts the data that the destination still holds although the source no longer has it.
type Retained struct {
	// Objects is the number of keys that only the destination has, except those written since a cutover.
	Objects int64
	// Versions is a lower bound on the number of other entries that only the destination has.
	Versions int64
}

// Any reports whether any data is retained.
func (r Retained) Any() bool { return r.Objects+r.Versions > 0 }

// RetainedBy returns what a pass of a copy job has found. The pass must have finished its deletions.
func RetainedBy(job *fsm.Job, spec *fsm.Spec) Retained {
	c := job.Counts
	r := Retained{Objects: max(0, c.Extra-c.ExtraNew-c.Deleted), Versions: c.Surplus}
	// A deletion in a history only adds a marker. Below level 3, the mode of the pass is unknown.
	if spec.Versions == fsm.VersionsAll && job.Survey.PassMode() != fsm.ModeCurrent {
		r.Versions += c.Deleted
	}
	return r
}

func (b *builder) addRetained() {
	if n := b.Retained.Objects; n > 0 {
		b.add(client.Leftover{Code: CodeExtra, Cause: CauseRetained, Count: n})
	}
	if b.Retained.Versions > 0 {
		b.add(client.Leftover{Code: CodeSurplus, Cause: CauseRetained})
	}
	if b.Vanished {
		b.add(client.Leftover{Code: CodeVanished, Cause: CauseRetained})
	}
}

// CountsLosses reports whether an entry gives the number of copies that lack a property.
func CountsLosses(e client.Leftover) bool { return e.Count > 0 && e.Cause != CauseRetained }
