//go:build integration

package account

import (
	"testing"
	"time"
)

func TestAtSelectsTheVersionOfATime(t *testing.T) {
	b := &Bucket{Keys: map[string][]Version{"k": {
		{ID: "1", Modified: time.Unix(10, 0)}, {Marker: true, Modified: time.Unix(20, 0)}, {ID: "3", Modified: time.Unix(30, 0)},
	}}}
	for second, want := range map[int64]string{9: "", 10: "1", 19: "1", 20: "", 30: "3"} {
		got := ""
		for _, v := range b.At(time.Unix(second, 0)).Keys["k"] {
			got += v.ID
		}
		if got != want {
			t.Errorf("At(%d) has version %q, want %q", second, got, want)
		}
	}
}
