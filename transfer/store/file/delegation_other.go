//go:build !linux

package file

import (
	"os"
	"time"
)

type delegationFacts struct{}

// openUndelegated calls open without a flag, because only Linux is known to decline delegations.
func openUndelegated[T any](_ *disk, open func(flag int) (T, error), _ func(T) uintptr) (T, error) {
	return open(0)
}

func (*disk) forgetListing(*os.File) {}

// MayShowOldACL implements store.ACLStore.
func (*disk) MayShowOldACL(string, time.Time) bool { return false }
