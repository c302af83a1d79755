package job

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
)

// TestEditKeepsStoredPatterns takes patterns that version 0.4 stored as they were typed on the way of an edit: to ctl, and back to the node.
func TestEditKeepsStoredPatterns(t *testing.T) {
	t.Parallel()
	for _, patterns := range [][]string{
		{"/x/"}, {"x/"}, {"x"}, {"**/x/"}, {"/x/", "x/", "x"}, {"./x/**"}, {"././x"}, {" x"}, {"*.a, *.b"}, {"*.a;*.b"}, {"'x'"}, {"“x”"}, {"[a/]"}, {"x", "x"},
	} {
		stored := fsm.Spec{Type: "list", Source: fsm.Side{URL: "file:///a"}, Task: conf.New("").Task, Filter: fsm.FilterSpec{Include: patterns, Exclude: patterns}}
		shown, err := json.Marshal(Describe(stored))
		if err != nil {
			t.Fatal(err)
		}
		atCtl, err := ParseEdited("ctl", shown, shown)
		if err != nil {
			t.Errorf("ParseEdited() at ctl with patterns %q = %v, want nil", patterns, err)
			continue
		}
		ends := Sides{Source: &Side{}}
		sent, err := json.Marshal(DescribeForNode(Providers(), atCtl, ends))
		if err != nil {
			t.Fatal(err)
		}
		atNode, err := conf.ParseEdited("node", sent, StoredPatterns(&stored))
		if err != nil {
			t.Errorf("ParseEdited() at the node with patterns %q = %v, want nil", patterns, err)
			continue
		}
		now := SpecOf(Providers(), atNode, ends).Filter
		if KeepPatterns(&stored.Filter, &now); !slices.Equal(now.Include, patterns) || !slices.Equal(now.Exclude, patterns) {
			t.Errorf("%q became %q and %q", patterns, now.Include, now.Exclude)
		}
	}
}
