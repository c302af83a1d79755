package transfer

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestErasesContent(t *testing.T) {
	for _, c := range []struct {
		stream, stored int64
		allow, want    bool
	}{
		{0, 1, false, true},
		{0, store.UnknownSize, false, true},
		{0, 1, true, false},
		{0, 0, false, false},
		{1, 9, false, false},
	} {
		if got := erasesContent(c.stream, c.stored, c.allow); got != c.want {
			t.Errorf("erasesContent(%d, %d, %t) = %t, want %t", c.stream, c.stored, c.allow, got, c.want)
		}
	}
}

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
