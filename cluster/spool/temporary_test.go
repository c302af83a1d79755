package spool

import "testing"

func TestEnoughCopies(t *testing.T) {
	for _, c := range []struct {
		stored            int
		noOtherNode, want bool
	}{{0, false, false}, {0, true, false}, {1, false, false}, {1, true, true}, {2, false, true}} {
		if got := enoughCopies(c.stored, c.noOtherNode); got != c.want {
			t.Errorf("enoughCopies(%d, %v) = %v, want %v", c.stored, c.noOtherNode, got, c.want)
		}
	}
}
