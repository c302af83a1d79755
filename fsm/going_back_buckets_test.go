package fsm

import (
	"slices"
	"testing"
)

func TestNoteDeletedBuckets(t *testing.T) {
	const migration = `{"buckets":{"all":true,"late_settings":"cutover","exclude":["excluded"],"rename":["renamed=former"]}}`
	for name, c := range map[string]struct {
		level    int
		spec, to string
		want     []string
	}{
		"going back":      {6, migration, "kept/", []string{"deleted", "renamed"}},
		"level 5":         {5, migration, "kept/", nil},
		"no migration":    {6, `{"buckets":{"all":true}}`, "kept/", nil},
		"into one bucket": {6, migration, "all/kept/", nil},
	} {
		s := newState()
		s.level = c.level
		record := func(at, source Location, protected int64) {
			s.destinations = s.destinations.with(&at, []Writer{{Job: "forward", Source: source, Protected: protected}})
		}
		for _, bucket := range []string{"kept/", "deleted/", "deleted/wave/", "excluded/"} {
			record(bucketAt("new", bucket), bucketAt("old", bucket), 1)
		}
		record(bucketAt("new", "renamed/"), bucketAt("old", "former/"), 1)
		record(bucketAt("new", "unswitched/"), bucketAt("old", "unswitched/"), 0)
		record(bucketAt("new", "elsewhere/"), bucketAt("third", "elsewhere/"), 1)
		parent := &Job{ID: "back", Type: TypeCopy, Spec: []byte(c.spec), Buckets: &Buckets{}}
		child := &Job{
			ID: ChildID(parent.ID, "kept"), Type: TypeCopy, Parent: parent.ID,
			Child: &Child{Bucket: BucketPair{Source: "kept", Destination: "kept"}, State: BucketSucceeded},
			Ends:  &Ends{Source: bucketAt("new", "kept/"), Destination: bucketAt("old", c.to)},
		}
		s.jobs[child.ID] = child
		s.indexChild(child, true)
		s.noteDeletedBuckets(parent)
		if got := parent.Buckets.Gone; !slices.Equal(got, c.want) {
			t.Errorf("%s: noteDeletedBuckets() noted %v, want %v", name, got, c.want)
		}
	}
}
