package follow

import (
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestJobWithoutAnOriginSubscribesWhereItsDirectoryIs(t *testing.T) {
	const unnamed, onB = `{"inode":7}`, `{"inode":7,"node":"b"}`
	nodes := []Node{{ID: "a", Eligible: true}, {ID: "b", Eligible: true}}
	for name, c := range map[string]struct {
		job   fsm.Job
		nodes []Node
		want  []string
	}{
		"as 0.5.0 left it": {fsm.Job{Places: &fsm.Places{Source: []byte(unnamed)}}, nodes, nil},
		"after a pass":     {fsm.Job{Places: &fsm.Places{Source: []byte(onB)}}, nodes, []string{"b"}},
		"its node is gone": {fsm.Job{Places: &fsm.Places{Source: []byte(onB)}}, nodes[:1], nil},
		"never run":        {fsm.Job{Spec: []byte(`{"source":{"url":"file:///data/"}}`)}, nodes, nil},
		"to a directory":   {fsm.Job{Places: &fsm.Places{Destination: []byte(unnamed)}}, nodes, nil},
		"and after a pass": {fsm.Job{Places: &fsm.Places{Destination: []byte(onB)}}, nodes, []string{"a", "b"}},
		"between buckets":  {fsm.Job{Spec: []byte(`{"source":{"url":"s3://b/"}}`)}, nodes, []string{"a", "b"}},
		"on a single node": {fsm.Job{Places: &fsm.Places{Source: []byte(unnamed)}}, []Node{{ID: "a", Eligible: true, Alone: true}}, []string{"a"}},
	} {
		if got := feedCandidates(&c.job, c.nodes); !slices.Equal(got, c.want) {
			t.Errorf("%s: feedCandidates() = %q, want %q", name, got, c.want)
		}
	}
}
