package report

import (
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// Cutover holds the times of a job's cutover. Each is zero until that step has been taken.
type Cutover struct {
	Strict   bool      `json:"strict,omitempty"`
	Stopped  time.Time `json:"stopped,omitzero"`  // writes to the source were stopped
	Ready    time.Time `json:"ready,omitzero"`    // it became safe to switch
	Switched time.Time `json:"switched,omitzero"` // the operator confirmed the switch
	// Protected is set if the reported pass began after Ready, and so kept newer objects.
	Protected bool `json:"protected,omitempty"`
}

// cutoverOf returns the cutover of a job, or nil if it has none.
func cutoverOf(j *fsm.Job) *Cutover {
	c := j.Cutover()
	if c.Stage == "" {
		return nil
	}
	if c.Stage == fsm.CutoverDone && c.Switched == 0 {
		c.Ready = 0 // It outlasts later passes that fail, so it does not mean "safe to switch".
	}
	return &Cutover{c.Strict, timeOf(c.Stopped), timeOf(c.Ready), timeOf(c.Switched), j.ProtectSince != 0}
}

// CutoverStep is a step of a cutover, for display.
type CutoverStep struct {
	Name string
	At   time.Time
}

// Steps returns the steps that have been taken. c may be nil. The names must not change, because
// legacy/pass.html shows them.
func (c *Cutover) Steps() []CutoverStep {
	if c == nil {
		return nil
	}
	steps := []CutoverStep{{"Writes stopped", c.Stopped}, {"Safe to switch", c.Ready}, {"Switch confirmed", c.Switched}}
	return slices.DeleteFunc(steps, func(s CutoverStep) bool { return s.At.IsZero() })
}

// Conflicts describes the objects that differ from the source, but were kept because they were
// written at the destination since the cutover.
type Conflicts struct {
	Objects int64    `json:"objects"`
	First   []string `json:"first"` // the first keys in sorted order, encoded as in a key list
}

// More returns the number of conflicts that First omits.
func (c Conflicts) More() int64 { return c.Objects - int64(len(c.First)) }

func (c Conflicts) equal(d Conflicts) bool {
	return c.Objects == d.Objects && slices.Equal(c.First, d.First)
}

// addConflict counts r if it is a conflict.
func (s *aggregator) addConflict(r record.Group) {
	if !r.IsConflict() {
		return
	}
	s.conflicts.Objects += r.Count
	s.conflicts.First = withFirstKey(s.conflicts.First, r, maxExamples)
}

// withFirstKey inserts the key of r, encoded as in a key list, into a sorted list of at most n keys.
func withFirstKey(first []string, r record.Group, n int) []string {
	if r.Key == "" && len(first) == n {
		return first // The group may come from totals, which have no keys.
	}
	key := clip.Runes(keylist.EncodeKey(r.RawKey()), maxText)
	at, _ := slices.BinarySearch(first, key)
	first = slices.Insert(first, at, key)
	return first[:min(len(first), n)]
}
