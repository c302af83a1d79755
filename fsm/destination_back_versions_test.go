package fsm

import "testing"

func TestIsReversedBy(t *testing.T) {
	at := func(server, path string) Location { return Location{Server: server, Path: []byte(path)} }
	switched := Writer{Source: at("old", "b/"), Protected: 1, Aliases: []string{"alias"}}
	for _, c := range []struct {
		name string
		edit func(*Writer, *Location, *Filling)
		want bool
	}{
		{"the old source", func(*Writer, *Location, *Filling) {}, true},
		{"its other address", func(_ *Writer, to *Location, _ *Filling) { to.Server = "alias" }, true},
		{"a part", func(_ *Writer, to *Location, f *Filling) { to.Path, f.Within = []byte("b/x/"), []byte("x/") }, true},
		{"a parent", func(w *Writer, _ *Location, f *Filling) { w.Source.Path, f.Prefix = []byte("b/x/"), []byte("x/") }, true},
		{"a third server", func(_ *Writer, to *Location, _ *Filling) { to.Server = "third" }, false},
		{"other keys", func(_ *Writer, to *Location, _ *Filling) { to.Path = []byte("b/x/") }, false},
		{"no switch", func(w *Writer, _ *Location, _ *Filling) { w.Protected = 0 }, false},
		{"a partial copy of the entry", func(w *Writer, _ *Location, _ *Filling) { w.Within = []byte("x/") }, false},
	} {
		w, ends, f := switched, Ends{Destination: at("old", "b/")}, Filling{}
		c.edit(&w, &ends.Destination, &f)
		if got := w.isReversedBy(&ends, &f); got != c.want {
			t.Errorf("%s: isReversedBy = %t, want %t", c.name, got, c.want)
		}
	}
}

func TestSwitchedAt(t *testing.T) {
	first := Paths{[]byte("in/a/")}
	v := SwitchVersions{
		Filling: Filling{Prefix: []byte("p/"), Within: []byte("in/")}, Protected: 1,
		Only: Paths{first[0], []byte("in/b/")}, Released: Paths{[]byte("in/a/released")}, Waves: []Wave{{At: 2, Only: first}},
	}
	for key, want := range map[string]int64{"p/a/k": 1, "p/b/k": 2, "p/c/k": 0, "p/a/released": 0, "a/k": 0} {
		if got := v.SwitchedAt(key); got != want {
			t.Errorf("SwitchedAt(%q) = %d, want %d", key, got, want)
		}
	}
}

func TestSwitchedAtFindsTheLatestWaveThatAddedAKey(t *testing.T) {
	a, b, c := []byte("a/"), []byte("b/"), []byte("c/")
	v := SwitchVersions{Protected: 1, Only: Paths{a, b, c}, Waves: []Wave{{At: 2, Only: Paths{a}}, {At: 3, Only: Paths{a, b}}}}
	for key, want := range map[string]int64{"a/k": 1, "b/k": 2, "c/k": 3, "d/k": 0} {
		if got := v.SwitchedAt(key); got != want {
			t.Errorf("SwitchedAt(%q) = %d, want %d", key, got, want)
		}
	}
}
