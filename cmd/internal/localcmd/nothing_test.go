package localcmd

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestEmptyListIsNoEmptiedSource(t *testing.T) {
	for _, emptyList := range []bool{false, true} {
		f, listedBefore := importFlags{ended: &fsm.Job{}, emptyList: emptyList}, int64(3)
		if got := f.sourceEmptied(&listedBefore); got == emptyList {
			t.Errorf("sourceEmptied() with emptyList %v = %v, want %v", emptyList, got, !emptyList)
		}
	}
}
