//go:build !linux

package browse

// mountPointTest returns a function that reports whether a directory may be a mount point.
func mountPointTest() func(dir string) bool { return mayBeTopOfDevice }
