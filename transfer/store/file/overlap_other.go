//go:build !linux

package file

// mountedOverlaps finds nothing: only Linux has a mount table that reveals bind mounts.
func mountedOverlaps(_, _ string) []Overlap { return nil }
