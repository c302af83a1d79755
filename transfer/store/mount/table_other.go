//go:build !linux

package mount

// Overlaps returns nil, because only Linux has a mount table that reveals bind mounts.
func Overlaps(_, _ string) []Overlap { return nil }

// Aliases returns nil, for the same reason.
func Aliases(string) []string { return nil }
