package peers

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// TestLogNamesNodes: lines have the names of nodes, and IDs where two share a name or a line is about the ID.
func TestLogNamesNodes(t *testing.T) {
	names, out := &Names{}, &strings.Builder{}
	log := slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{ReplaceAttr: names.ReplaceAttr}))
	log.Info("before", "node", "0123456789abcdef")
	names.SetMembers([]Node{{ID: "0123456789abcdef", Name: "nas-1"}, {ID: "1123456789abcdef", Name: "twin"}, {ID: "2123456789abcdef", Name: "twin"}, {ID: "3123456789abcdef"}})
	log.Info("after", "node", "0123456789abcdef", "id", "0123456789abcdef", "founders", []string{"0123456789abcdef", "1123456789abcdef"})
	for _, want := range []string{"before node=0123456789abcdef", `after node=nas-1 id=0123456789abcdef founders="[nas-1 1123456789abcdef]"`} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the log lacks %q:\n%s", want, out)
		}
	}
	for id, want := range map[string]string{"0123456789abcdef": "nas-1", "2123456789abcdef": "2123456789ab", "3123456789abcdef": "3123456789ab", "unknown": "unknown"} {
		if got := names.Display(id); got != want {
			t.Errorf("%s is called %s, want %s", id, got, want)
		}
	}
}

func TestFormerMembersKeepTheirNames(t *testing.T) {
	members := []Node{{ID: "a", Name: "nas-1"}, {ID: "b", Name: "renamed"}, {ID: "c", Name: "reused"}, {ID: "d"}}
	names := &Names{}
	names.SetMembers(members)
	names.SetRecorded([]fsm.NodeName{
		{ID: "a", Name: "nas-1"}, {ID: "b", Name: "nas-2"}, {ID: "left", Name: "nas-0"}, {ID: "replaced", Name: "reused"},
	})
	for id, want := range map[string]string{"b": "renamed", "c": "reused", "d": "d", "left": "nas-0", "replaced": "replaced"} {
		if got := names.Display(id); got != want {
			t.Errorf("of(%q) = %q, want %q", id, got, want)
		}
	}
	for id, want := range map[string]string{"b": "renamed", "c": "reused", "replaced": "reused", "unknown": "unknown"} {
		if got := names.WorkerName(id); got != want {
			t.Errorf("WorkerName(%q) = %q, want %q", id, got, want)
		}
	}
	want := []fsm.NodeName{{ID: "b", Name: "renamed"}, {ID: "c", Name: "reused"}}
	if got := names.unrecorded(members); !slices.Equal(got, want) {
		t.Errorf("unrecorded() = %v, want %v", got, want)
	}
}

func TestOwnerOfASharedName(t *testing.T) {
	for _, test := range []struct {
		older, newer string // the states of two nodes with one name, by the time of their last change
		want         string // "" if the name is ambiguous
	}{
		{client.Dead, client.Alive, "newer"}, {client.Alive, client.Dead, "older"}, {client.Alive, client.Alive, ""},
		{client.Left, client.Alive, "newer"}, {client.Dead, client.Left, "older"}, {client.Dead, client.Dead, "newer"},
	} {
		nodes := []Node{
			{ID: "older", Name: "nas", State: test.older, Since: time.Unix(1, 0)},
			{ID: "newer", Name: "nas", State: test.newer, Since: time.Unix(2, 0)},
		}
		names := &Names{}
		names.SetMembers(nodes)
		for _, n := range nodes {
			if got := names.Lookup(n.ID); (got == "nas") != (n.ID == test.want) {
				t.Errorf("Lookup(%s) = %q if the nodes are %s and %s, want the name only for %q",
					n.ID, got, test.older, test.newer, test.want)
			}
		}
	}
}
