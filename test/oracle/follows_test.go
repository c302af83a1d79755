//go:build integration

package oracle_test

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/oracle"
)

func TestJudgeWatchRequiresTheCurrentState(t *testing.T) {
	type objects = map[string]oracle.Object
	old, current := oracle.Object{Data: []byte("old")}, oracle.Object{Data: []byte("new")}
	var source oracle.History
	source.Change("a", &current, func() error { return nil })
	for name, c := range map[string]struct {
		after objects
		want  oracle.Promise
	}{
		"in sync":           {objects{"a": current, "x.log": old}, ""},
		"stale":             {objects{"a": old, "x.log": old}, oracle.Follows},
		"not deleted":       {objects{"a": current, "gone": old, "x.log": old}, oracle.Follows},
		"excluded, deleted": {objects{"a": current}, oracle.Preserves},
	} {
		found := oracle.JudgeWatch(&oracle.Pass{
			Job:    oracle.Job{Deletes: &oracle.Deletes{}, Filter: oracle.Filter{Exclude: []string{"*.log"}}},
			Source: &source, Began: time.Now(), Ended: time.Now(), SourceAfter: oracle.Shelf{Objects: objects{"a": current}},
			Before: oracle.Shelf{Objects: objects{"a": old, "gone": old, "x.log": old}}, After: oracle.Shelf{Objects: c.after},
		})
		var got oracle.Promise
		if len(found) > 0 {
			got = found[0].Promise
		}
		if got != c.want {
			t.Errorf("%s: JudgeWatch returned %v, want a breach of %q", name, found, c.want)
		}
	}
}
