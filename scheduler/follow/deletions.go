package follow

import (
	"math"
	"slices"
	"strings"
	"time"
)

// renameWindow is how long after the event for a rename's old key the one for its new key may arrive.
const renameWindow = 500 * time.Millisecond

// safeDeletions removes the deletions that must wait from a list. A deleted key may be the old name
// of an object that has no other copy yet, so it waits for older changes and for all failing keys.
func (q *queue) safeDeletions(bucket string, deletions []*entry) []*entry {
	if len(deletions) == 0 {
		return nil
	}
	var failing []string
	oldest := int64(math.MaxInt64)
	for _, e := range q.buckets[bucket] {
		switch {
		case e.gone || e.yields:
		case e.class != "":
			failing = append(failing, e.key)
		default:
			oldest = min(oldest, e.oldest.since)
		}
	}
	slices.Sort(failing)
	return slices.DeleteFunc(deletions, func(e *entry) bool {
		return oldest <= e.oldest.since+int64(renameWindow) || len(failing) > 0 && !obstructs(e.key, failing)
	})
}

// obstructs reports whether key is a path above or below one of the sorted keys. A server that
// stores objects as files cannot hold both, and its error does not have fsm.BlockedClass.
func obstructs(key string, sorted []string) bool {
	for i := range len(key) {
		if key[i] != '/' {
			continue
		}
		if _, found := slices.BinarySearch(sorted, key[:i]); found {
			return true
		}
	}
	i, _ := slices.BinarySearch(sorted, key+"/")
	return i < len(sorted) && strings.HasPrefix(sorted[i], key+"/")
}
