//go:build integration

package play_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/oracle/play"
)

// TestRollbackSequences is like TestSequences, for directories that are renamed between passes. Its usual
// seeds have each pair of stores once, and mostly wait.
func TestRollbackSequences(t *testing.T) { playSeeds(t, play.DrawRollback, 17, 17) }
