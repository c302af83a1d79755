package api

import "regexp"

var (
	oneObject = regexp.MustCompile(`((?:^|; )1 (?:other )?object)s( failed| could)`)
	oneWere   = regexp.MustCompile(`(^1 object|failed, 1 range)s were`)
)

// shownReason puts counts of one into the singular. The stored reason cannot change: all versions must compute the same state.
func shownReason(stored string) string {
	return oneWere.ReplaceAllString(oneObject.ReplaceAllString(stored, "$1$2"), "$1 was")
}
