//go:build !linux

package file

// addMountsBelow adds nothing, because the mount table is read only on Linux.
func addMountsBelow(map[string]string, string) {}
