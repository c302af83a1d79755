package moved

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestMovesIntoSubdirectoriesFormNoCycle(t *testing.T) {
	ends := func(from, to string) *fsm.Ends { return &fsm.Ends{Source: located(from), Destination: located(to)} }
	for name, c := range map[string]struct {
		own, other *fsm.Ends
		want       string
	}{
		"both go down":      {ends("a/", "a/b/"), ends("a/", "a/c/"), ""},
		"the other goes up": {ends("a/", "a/b/"), ends("a/b/", "a/"), "other"},
		"this one goes up":  {ends("a/b/", "a/"), ends("a/", "a/b/"), "other"},
		"both go across":    {ends("a/", "b/c/"), ends("b/", "a/c/"), "other"},
		"unknown ends":      {nil, ends("a/", "b/"), ""},
	} {
		if got := Opposite(c.own, map[string][]*fsm.Ends{"other": {c.other}}); got != c.want {
			t.Errorf("%s: Opposite() = %q, want %q", name, got, c.want)
		}
	}
}
