// Package suggest finds the most likely correction for a misspelled word.
package suggest

import (
	"fmt"
	"strings"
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
	rows := make([][]int, len(a)+1)
	for i := range rows {
		rows[i] = make([]int, len(b)+1)
		rows[i][0] = i
	}
	for j := range rows[0] {
		rows[0][j] = j
	}
	for i := 1; i <= len(a); i++ {
		for j := 1; j <= len(b); j++ {
			replace := rows[i-1][j-1]
			if a[i-1] != b[j-1] {
				replace++
			}
			d := min(rows[i-1][j]+1, rows[i][j-1]+1, replace)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				d = min(d, rows[i-2][j-2]+1)
			}
			rows[i][j] = d
		}
	}
	return rows[len(a)][len(b)]
}
