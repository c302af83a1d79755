package samedirs

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestViewsOfADirectoryAgree(t *testing.T) {
	at := func(seconds int64) store.DirTimes { return store.DirTimes{Changed: time.Unix(seconds, 0)} }
	for name, c := range map[string]struct {
		before *dirViews
		now    dirViews
		want   bool
	}{
		"changed since on both nodes":  {nil, dirViews{at(2), at(2)}, true},
		"changed after the other call": {nil, dirViews{at(2), at(1)}, true},
		"changed only there":           {nil, dirViews{at(1), at(2)}, false},
		"keeps changing on both":       {&dirViews{at(3), at(2)}, dirViews{at(5), at(4)}, true},
		"keeps changing only there":    {&dirViews{at(1), at(2)}, dirViews{at(1), at(4)}, false},
		"keeps changing only here":     {&dirViews{at(3), at(2)}, dirViews{at(5), at(2)}, false},
	} {
		if got := c.now.agree(at(1), c.before); got != c.want {
			t.Errorf("%s: agree() = %v, want %v", name, got, c.want)
		}
	}
}
