//go:build integration

package transfer

import "testing"

// More URLs than a task may have pending are interleaved with, or come before, the healthy ones.
func TestHeavySickHostFailsOnlyItsURLs(t *testing.T) {
	sickHostFailsOnlyItsURLs(t, maxPendingKeys+1500)
}
