package conf

import (
	"fmt"
	"sync"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/filter"
)

// TopLevelWarner returns a function to call with each key that a job selects for deletion. The function
// warns about the first key that is selected only because **/NAME also matches at the top, where rclone
// and Brigade 0.7.0 keep it. It is safe for concurrent use. The result is nil if there can be no such key.
func TopLevelWarner(spec fsm.FilterSpec, deletesExcluded bool, warn func(text string)) func(key string) {
	differs := matchesOnlyInBrigade(spec, deletesExcluded)
	if differs == nil {
		return nil
	}
	var once sync.Once
	return func(key string) {
		if !differs(key) {
			return
		}
		once.Do(func() {
			warn(fmt.Sprintf("unlike in rclone, **/ also matches at the top level, so objects such as %q are selected for "+
				"deletion; add --patterns brigade to confirm that, or --patterns rclone to keep them"+liftsLimits, key))
		})
	}
}

// matchesOnlyInBrigade returns a function that reports whether the patterns that cause deletions match a
// key at the top, while rclone would match it only inside a directory. It returns nil if none can.
func matchesOnlyInBrigade(spec fsm.FilterSpec, deletesExcluded bool) func(key string) bool {
	spec, err := Unpack(spec)
	if err != nil {
		return nil // The job cannot run either.
	}
	deleting, exclude := RulePatterns(spec.TypedRules)
	if deletesExcluded { // Then rclone also deletes the keys that its includes miss.
		deleting = exclude
	}
	var tops []string
	for _, pattern := range deleting {
		tops = append(tops, atTop(pattern)...)
	}
	if tops == nil {
		return nil
	}
	rclone, err := filter.Rclone(spec.TypedRules, spec.RcloneRules, false)
	if err != nil {
		return nil
	}
	rcloneDeletes := func(key string) bool { return (rclone.Reason(key) != "") == deletesExcluded }
	isAtTop := matcher(tops)
	return func(key string) bool { return isAtTop(key) && !rcloneDeletes(key) && rcloneDeletes("directory/"+key) }
}
