package cluster

import "testing"

func TestIsLockedOut(t *testing.T) {
	for _, test := range []struct {
		rejecting, voters int
		want              bool
	}{{0, 0, false}, {1, 1, true}, {1, 2, false}, {1, 3, false}, {2, 3, true}, {2, 5, false}, {3, 5, true}} {
		if got := isLockedOut(test.rejecting, test.voters); got != test.want {
			t.Errorf("isLockedOut(%d, %d) = %v, want %v", test.rejecting, test.voters, got, test.want)
		}
	}
}
