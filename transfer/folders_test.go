package transfer

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestIsFolderObject(t *testing.T) {
	for name, c := range map[string]struct {
		entry store.Object
		want  bool
	}{
		"listed":              {store.Object{Key: "d/", Kind: store.KindDir, ETag: "d41d"}, true},
		"encrypted":           {store.Object{Key: "d/", Kind: store.KindDir, Meta: &store.Metadata{}}, true},
		"root":                {store.Object{Kind: store.KindDir, ETag: "d41d"}, false},
		"real directory":      {store.Object{Key: "d/", Kind: store.KindDir}, false},
		"SeaweedFS directory": {store.Object{Key: "d/", Kind: store.KindDir, ETag: "d41d-0"}, false},
		"object":              {store.Object{Key: "d", ETag: "d41d"}, false},
	} {
		if got := isFolderObject(&c.entry); got != c.want {
			t.Errorf("isFolderObject(%s) = %t, want %t", name, got, c.want)
		}
	}
}

func TestCountsAsOwn(t *testing.T) {
	for _, c := range []struct {
		author            Author
		kind              store.Kind
		trustsEqual, want bool
	}{
		{AuthorJob, store.KindObject, false, true},
		{AuthorEqual, store.KindObject, true, true},
		{AuthorEqual, store.KindObject, false, false},
		{AuthorAlike, store.KindObject, true, false},
		{AuthorAlike, store.KindDir, false, true},
		{AuthorUnknown, store.KindDir, true, false},
	} {
		if got := countsAsOwn(c.author, c.kind, c.trustsEqual); got != c.want {
			t.Errorf("countsAsOwn(%v, %v, %t) = %t, want %t", c.author, c.kind, c.trustsEqual, got, c.want)
		}
	}
}

func TestMayBeFollowersCopy(t *testing.T) {
	dst := &store.Object{Written: time.Unix(100, 0)}
	for name, c := range map[string]struct {
		job  *Job
		want bool
	}{
		"during a pass": {&Job{Watched: true}, true},
		"before a pass": {&Job{Watched: true, PassStart: time.Unix(101, 0)}, false},
		"last pass":     {&Job{Watched: true, LastPass: true}, false},
		"follower":      {&Job{Watched: true, Follower: true}, false},
		"not watching":  {&Job{}, false},
	} {
		var env taskEnv
		env.setJob(c.job)
		if got := env.mayBeFollowersCopy(dst); got != c.want {
			t.Errorf("%s: mayBeFollowersCopy() = %t, want %t", name, got, c.want)
		}
	}
}
