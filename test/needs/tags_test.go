//go:build integration

package needs

import "testing"

func TestBuildTagsAreKnown(t *testing.T) {
	for tag, want := range map[string]bool{"integration": true, "integr": false, "": false} {
		if got := hasTag(tag); got != want {
			t.Errorf("hasTag(%q) = %v, want %v", tag, got, want)
		}
	}
}
