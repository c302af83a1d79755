package record

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestMayHoldNeverExcludesAKeyOfTheSegment(t *testing.T) {
	pieces := []string{"a", "b", "?", "…", "\xff", "é", "\x00", "?X-Amz-Signature=1", "https://h/", strings.Repeat("p", 49)}
	rng := rand.New(rand.NewPCG(1, 0))
	for range 20_000 {
		keys := make([]string, 3)
		for i := range keys {
			for range rng.IntN(6) {
				keys[i] += pieces[rng.IntN(len(pieces))]
			}
		}
		first, last := displayKey(slices.Min(keys)), displayKey(slices.Max(keys))
		for _, key := range keys {
			if !MayHold(first, last, key) {
				t.Fatalf("MayHold(%q, %q, %q) = false for a segment of %q", first, last, key, keys)
			}
		}
	}
	for key, want := range map[string]bool{"a": false, "b": true, "c": true, "e": false} {
		if got := MayHold("b", "d", key); got != want {
			t.Errorf(`MayHold("b", "d", %q) = %v, want %v`, key, got, want)
		}
	}
}
