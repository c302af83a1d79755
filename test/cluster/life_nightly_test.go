//go:build integration && nightly && linux

package cluster_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/needs"
)

// TestWholeLifeByCurl does the same by curl alone.
func TestWholeLifeByCurl(t *testing.T) {
	parallel(t)
	needs.Tool(t, "curl", "curl")
	newLife(t, true).lead(t)
}
