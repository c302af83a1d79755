package localrun

import (
	"slices"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// warnUnordered warns once per run about each store that has been found to list out of order.
func (rn *Runner) warnUnordered(j *fsm.Job) {
	for _, side := range j.Unordered.Sides() {
		if slices.Contains(rn.unordered, side) {
			continue
		}
		rn.unordered = append(rn.unordered, side)
		rn.env.WarnUnordered(store.Role(side))
		if store.Role(side) == store.RoleSource && j.Limits.Delete.Apply {
			rn.env.Warnf("nothing will be deleted, because an unordered listing of the source cannot be checked for completeness")
		}
	}
}
