//go:build integration

package oracle

import "testing"

func TestMoves(t *testing.T) {
	shelf := func(keysAndContents ...string) Shelf {
		s := Shelf{Objects: map[string]Object{}}
		for i := 0; i < len(keysAndContents); i += 2 {
			s.Objects[keysAndContents[i]] = Object{Data: []byte(keysAndContents[i+1])}
		}
		return s
	}
	excludes, backs := Job{Filter: Filter{Exclude: []string{"k"}}}, Job{Aside: &Aside{Folder: "kept/"}}
	for name, c := range map[string]struct {
		state MoveState
		want  Promise
	}{
		"moved":              {MoveState{After: shelf("k", "new"), Drained: true}, ""},
		"not moved yet":      {MoveState{SourceAfter: shelf("k", "new")}, ""},
		"excluded and kept":  {MoveState{Job: excludes, SourceAfter: shelf("k", "new"), Drained: true}, ""},
		"backed up":          {MoveState{Job: backs, After: shelf("k", "new", "kept/1/k", "old")}, ""},
		"lost":               {MoveState{}, Survives},
		"outdated copy":      {MoveState{After: shelf("k", "old")}, Survives},
		"truncated source":   {MoveState{SourceAfter: shelf("k", "ne")}, Survives},
		"not backed up":      {MoveState{Job: backs, After: shelf("k", "new")}, Survives},
		"never moved":        {MoveState{SourceAfter: shelf("k", "new"), Drained: true}, Empties},
		"excluded and moved": {MoveState{Job: excludes, After: shelf("k", "new")}, Empties},
		"litter":             {MoveState{SourceAfter: shelf("k", "new", "tmp", "")}, Cleans},
		"stranger deleted":   {MoveState{After: shelf("k", "new"), Others: shelf("x", "1").Objects}, Cleans},
	} {
		m := &Moves{Source: &History{}}
		for _, content := range []string{"old", "new"} {
			_ = m.Source.Change("k", &Object{Data: []byte(content)}, func() error { return nil })
		}
		m.Took("k", []byte("old"))
		if got := m.Judge(&c.state); len(got) > 1 || (len(got) == 0) != (c.want == "") || len(got) == 1 && got[0].Promise != c.want {
			t.Errorf("%s: Judge returned %v, want a breach of %q", name, got, c.want)
		}
	}
}
