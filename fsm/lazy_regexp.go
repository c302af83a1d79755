package fsm

import (
	"regexp"
	"sync"
)

// lazyRegexp returns a function that compiles expr on its first call, so that a command that has no
// use for it does not. This package may not import lazyre.
func lazyRegexp(expr string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expr) })
}
