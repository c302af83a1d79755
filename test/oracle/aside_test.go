//go:build integration

package oracle

import "testing"

func TestAside(t *testing.T) {
	shelf := func(texts map[string]string) Shelf {
		s := Shelf{Objects: map[string]Object{}}
		for key, text := range texts {
			s.Objects[key] = Object{Data: []byte(text)}
		}
		return s
	}
	for name, c := range map[string]struct {
		after    map[string]string
		breaches int
	}{
		"saved":               {map[string]string{"k": "3", "kept/a/k": "1", "kept/b/k": "2"}, 0},
		"overwritten unsaved": {map[string]string{"k": "3", "kept/a/k": "1"}, 1},
		"deleted unsaved":     {map[string]string{"kept/a/k": "1"}, 1},
		"saved over another":  {map[string]string{"k": "3", "kept/a/k": "2"}, 1},
	} {
		j := &judge{Pass: &Pass{Job: Job{Aside: &Aside{Folder: "kept/"}}, Before: shelf(map[string]string{"k": "2", "kept/a/k": "1"}), After: shelf(c.after)}}
		if j.aside(); len(j.found) != c.breaches {
			t.Errorf("%s: violations = %v, want %d", name, j.found, c.breaches)
		}
	}
}

func TestTrashIsOnlyForWhatTheJobDeleted(t *testing.T) {
	for lost, want := range map[bool]int{false: 1, true: 0} {
		p := &Pass{Before: Shelf{Objects: map[string]Object{"k": {}}}, Tampered: map[string]bool{"k": lost}}
		p.Aside, p.Deletes = &Aside{Trash: "trash/"}, &Deletes{}
		j := &judge{Pass: p}
		if j.aside(); len(j.found) != want {
			t.Errorf("lost=%t: violations = %v, want %d", lost, j.found, want)
		}
	}
}
