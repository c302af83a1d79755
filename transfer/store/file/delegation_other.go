//go:build !linux

package file

import "os"

type delegationFacts struct{}

// openUndelegated calls open without a flag, because only Linux is known to decline delegations.
func openUndelegated[T any](_ *disk, open func(flag int) (T, error), _ func(T) uintptr) (T, error) {
	return open(0)
}

func (*disk) forgetListing(*os.File) {}
