package store

import "testing"

// TestBoundsJustBefore: the bound lies below its key and above the keys in front of it.
func TestBoundsJustBefore(t *testing.T) {
	for _, key := range []string{"a", "b/c", "k000001000", "é", "\ue000", "\U00010000", "\x01", "\x00", "", " ", "a\xff", "\xff", "x\U0010FFFF"} {
		bound := JustBefore(key)
		if bound > key {
			t.Errorf("%q: the bound %q is behind it", key, bound)
		}
	}
	if bound := JustBefore("k000001000"); bound <= "k0000009999" || bound <= "k00000099\U0010FFF0" {
		t.Errorf("%q is far before the key", bound)
	}
}
