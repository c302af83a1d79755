package moved

import (
	"maps"
	"slices"

	"github.com/bucketbrigade/brigade/fsm"
)

// Opposite returns the ID of one of the other moves that, alone or through more of them, brings objects
// from the destination of own back to its source. It returns "" if there is none. Such moves must not
// run together, because each could prove the other's object as its copy, and then delete its own.
func Opposite(own *fsm.Ends, others map[string][]*fsm.Ends) string {
	if own == nil {
		return ""
	}
	found, rises := "", !descends(own)
	ids, seen := slices.Sorted(maps.Keys(others)), map[*fsm.Ends]bool{nil: true}
	for reached := []*fsm.Ends{own}; len(reached) > 0; reached = reached[1:] {
		for _, id := range ids {
			for _, next := range others[id] {
				if seen[next] || !reached[0].Destination.Overlaps(&next.Source) {
					continue
				}
				if found == "" && next.Destination.Overlaps(&own.Source) {
					found = id
				}
				rises = rises || !descends(next)
				if rises && found != "" {
					return found
				}
				seen[next], reached = true, append(reached, next)
			}
		}
	}
	return ""
}

// descends reports whether a move goes into a subdirectory of its source. Such moves only make keys
// longer, so they cannot form a cycle among themselves.
func descends(e *fsm.Ends) bool {
	return e.Source.Overlaps(&e.Destination) && len(e.Destination.Path) > len(e.Source.Path)
}
