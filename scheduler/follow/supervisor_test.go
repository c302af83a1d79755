package follow

import (
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestParentWithADirectorySubscribesOnItsOrigin(t *testing.T) {
	job := &fsm.Job{Buckets: &fsm.Buckets{}, Origin: &fsm.Origin{Node: "b"}}
	other := Node{ID: "a", Eligible: true}
	for _, c := range []struct {
		nodes []Node
		want  []string
	}{
		{[]Node{other, {ID: "b", Eligible: true}}, []string{"b"}},
		{[]Node{other, {ID: "b"}}, []string{"a"}},
		{[]Node{other}, nil},
	} {
		if got := feedCandidates(job, c.nodes); !slices.Equal(got, c.want) {
			t.Errorf("feedCandidates(%+v) = %q, want %q", c.nodes, got, c.want)
		}
	}
}
