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
