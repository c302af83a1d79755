package localrun

import "testing"

func TestNextAnchors(t *testing.T) {
	h := &history{}
	for i, c := range []struct {
		disk string // what is mounted at "disk"; "" for nothing
		want int64  // its Placed
	}{{"a", 0}, {"a", 0}, {"", 0}, {"a", 301}, {"a", 301}, {"b", 501}} {
		current := map[string]string{"": "/source"}
		if c.disk != "" {
			current["disk"] = c.disk
		}
		h.Anchors = h.nextAnchors(current)
		h.Last.Began = int64(i+1) * 100
		for _, a := range h.Anchors {
			want := map[string]int64{"disk": c.want}[string(a.Path)]
			if a.Placed != want {
				t.Errorf("pass %d: %q was placed at %d, want %d", i+1, a.Path, a.Placed, want)
			}
		}
	}
}
