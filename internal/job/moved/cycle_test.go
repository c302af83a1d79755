package moved

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestOpposite(t *testing.T) {
	ends := func(move string) *fsm.Ends {
		from, to, _ := strings.Cut(move, ">")
		return &fsm.Ends{Source: fsm.Location{Path: []byte(from + "/")}, Destination: fsm.Location{Path: []byte(to + "/")}}
	}
	for moves, want := range map[string]string{
		"b>a": "b>a", "b/x>a/x": "b/x>a/x", "b>c c>a": "c>a", "b>c c>b": "", "a>b c>a": "", "bb>a": "",
	} {
		others := map[string][]*fsm.Ends{"unknown": {nil}}
		for move := range strings.FieldsSeq(moves) {
			others[move] = []*fsm.Ends{ends(move)}
		}
		if got := Opposite(ends("a>b"), others); got != want {
			t.Errorf("Opposite(a>b, %s) = %q, want %q", moves, got, want)
		}
	}
}
