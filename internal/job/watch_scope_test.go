package job

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestEventScopeIgnoresExcludedKeys(t *testing.T) {
	sides := Sides{Source: &Side{At: store.Location{Scheme: "s3", Bucket: "b", Path: "data/"}}}
	message := change.Message{Records: []change.Event{{Bucket: "b", Keys: []string{"data/photo", "data/logs/today"}}}}
	for deletesExcluded, want := range map[bool]int{false: 1, true: 2} {
		spec := fsm.Spec{Filter: fsm.FilterSpec{Exclude: []string{"logs/**"}}, Delete: fsm.DeleteSpec{Excluded: deletesExcluded}}
		if changes, dropped := eventScope(Providers(), sides, &spec).Changes(message); len(changes) != want || changes[0].Key != "photo" || dropped != 0 {
			t.Errorf("with delete.excluded = %v, Changes = %v, %d, want %d changes and none dropped", deletesExcluded, changes, dropped, want)
		}
	}
}

func TestEventScopeReadsPatternsAsThePassDoes(t *testing.T) {
	sides := Sides{Source: &Side{At: store.Location{Scheme: "s3", Bucket: "b"}}}
	spec := fsm.Spec{Filter: fsm.FilterSpec{Exclude: []string{".*"}}}
	for _, want := range []bool{false, true} {
		if got := passScope(Providers(), sides, &fsm.Job{ExcludesContents: want}, &spec).Ignores(".ssh/key"); got != want {
			t.Errorf("with ExcludesContents = %v, Ignores(.ssh/key) = %v", want, got)
		}
	}
}
