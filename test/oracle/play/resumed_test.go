//go:build integration

package play_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/oracle/play"
)

// TestChangesDuringAnInterruption checks that the run that finishes a pass also copies the changes
// to keys that an earlier run has settled. Drawn sequences rarely have such changes.
func TestChangesDuringAnInterruption(t *testing.T) {
	for _, to := range []string{"disk", "s3"} {
		s := &play.Sequence{Pair: play.Pair{From: "disk", To: to}, Tasks: 5, Steps: []play.Step{
			{Do: play.Write, Key: "b", Size: 100},
			{Do: play.Write, Key: "c", Size: 100},
			{Do: play.Write, Key: "d", Size: 100},
			{Do: play.Set, Option: play.StopAfter, Values: []string{"2"}},
			{Do: play.Run, Once: true},
			{Do: play.Write, Key: "a", Size: 100},
			{Do: play.Write, Key: "b", Size: 100},
			{Do: play.Run},
		}}
		if found := play.Play(s, program, t.TempDir()); found != nil {
			t.Error(found)
		}
	}
}
