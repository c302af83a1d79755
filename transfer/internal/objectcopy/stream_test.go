package objectcopy

import "testing"

func TestIsLostWrite(t *testing.T) {
	for etags, want := range map[[3]string]bool{
		{"old", "new", "old"}:   true,
		{"old", "new", "new"}:   false,
		{"old", "old", "old"}:   false,
		{"old", "new", "later"}: false,
		{"old", "", "old"}:      false,
		{"", "new", ""}:         false,
	} {
		if got := isLostWrite(etags[0], etags[1], etags[2]); got != want {
			t.Errorf("isLostWrite(%q) = %t, want %t", etags, got, want)
		}
	}
}
