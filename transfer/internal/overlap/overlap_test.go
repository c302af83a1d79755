package overlap

import (
	"errors"
	"io"
	"slices"
	"testing"
)

func TestCacheChecksOncePerPass(t *testing.T) {
	var o Cache[bool]
	for i, c := range []struct {
		pass   uint64
		prefix string
		err    error
		probes bool
	}{{0, "a", io.EOF, true}, {0, "a", nil, true}, {0, "b", nil, true}, {0, "a", nil, false}, {1, "a", nil, true}} {
		probed := false
		found, err := o.Once(t.Context(), c.pass, c.prefix, func() (bool, error) { probed = true; return true, c.err })
		if probed != c.probes || !found || !errors.Is(err, c.err) {
			t.Errorf("call %d: Once() = %t, %v and probed: %t; want true, %v and %t", i, found, err, probed, c.err, c.probes)
		}
	}
}

func TestSuffixes(t *testing.T) {
	if got, want := Suffixes("ab/cd/"), []string{"cd/", "ab/cd/"}; !slices.Equal(got, want) {
		t.Errorf("Suffixes() = %q, want %q", got, want)
	}
}
