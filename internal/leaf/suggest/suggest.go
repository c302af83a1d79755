// Package suggest finds the most likely correction for a misspelled word.
package suggest

import (
	"fmt"
	"strings"

	"github.com/hbollon/go-edlib"
)

// Nearest returns the known word that is most similar to word, ignoring case, or "" if none is
// similar enough.
func Nearest(word string, known []string) (nearest string) {
	least := len(word)/2 + 1
	for _, k := range known {
		if d := Distance(strings.ToLower(word), strings.ToLower(k)); d < least {
			nearest, least = k, d
		}
	}
	return nearest
}

// DidYouMean returns a suffix such as `, did you mean "size"?` for an error message, or "" if
// Nearest finds no match.
func DidYouMean(word string, known []string) string {
	if nearest := Nearest(word, known); nearest != "" {
		return fmt.Sprintf(", did you mean %q?", nearest)
	}
	return ""
}

// Distance returns the number of insertions, deletions, substitutions and adjacent transpositions
// that turn a into b. If either is longer than 64 bytes, it skips the computation and returns the
// greater length.
func Distance(a, b string) int {
	if len(a) > 64 || len(b) > 64 {
		return max(len(a), len(b))
	}
	return edlib.OSADamerauLevenshteinDistance(a, b)
}
