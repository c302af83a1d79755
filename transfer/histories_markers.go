package transfer

import "errors"

// A delete marker that would hide another client's object is a deletion, and a pass with conflicts deletes
// nothing. Only the leader knows whether the pass has any, so it gives each task a rule.

// MarkerRule is what a task does with such a marker. The zero value copies it. The values are those of
// fsm.MarkerRule.
type MarkerRule string

// The rules under which the marker is not copied.
const (
	MarkersPostpone MarkerRule = "postpone" // the pass may yet find a conflict
	MarkersWithhold MarkerRule = "withhold" // the pass has found one
)

// classPostponed is fsm.PostponedClass.
const classPostponed = "postponed"

var errPostponed = errors.New("its delete marker would hide another client's object, " +
	"so it waits until all other objects have been compared")

// check returns errConflict or errPostponed if the rule keeps the marker from being copied.
func (r MarkerRule) check() error {
	switch r {
	case MarkersPostpone:
		return errPostponed
	case MarkersWithhold:
		return errConflict
	}
	return nil
}
