//go:build !linux

package mount

// Overlaps returns nil, because only Linux has a mount table that reveals bind mounts.
func Overlaps(_, _ string) []Overlap { return nil }

// AliasFinder returns a function that finds nothing, for the same reason.
func AliasFinder() func(path string) []string { return func(string) []string { return nil } }
