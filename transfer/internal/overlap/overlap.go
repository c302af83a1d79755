// Package overlap finds out whether a job's source and destination are the same storage under different
// names. That can happen with a server that exposes a directory as objects, with a second host name, or
// with a mount, and no property of an object shows it reliably. There are two kinds of evidence:
//
//   - A witness is an object that one place has and the other lacks. It proves that they differ.
//   - A probe is a temporary object that is written to the destination and looked up at the source.
//
// Deletions and moves ask before they remove anything.
package overlap

import "strings"

// Suffixes returns "b/" and "a/b/" for "a/b" or "a/b/".
func Suffixes(place string) (dirs []string) {
	place = strings.Trim(place, "/")
	for i := len(place) - 1; i >= 0; i-- {
		if i == 0 || place[i-1] == '/' {
			dirs = append(dirs, place[i:]+"/")
		}
	}
	return dirs
}
