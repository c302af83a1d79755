package job

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestRemovedBuckets(t *testing.T) {
	record := func(at, from, bucket string, protected int64) fsm.Destination {
		w := fsm.Writer{Source: bucketAt(from, bucket), Protected: protected}
		return fsm.Destination{At: bucketAt(at, bucket), Writers: []fsm.Writer{w}}
	}
	switched := []fsm.Destination{record("new", "old", "a", 5), record("new", "old", "b", 5)}
	for name, c := range map[string]struct {
		more                      []fsm.Destination
		atNew, atOld              string // one letter for each bucket
		exclude, revive, to, want string
	}{
		"nothing removed":            {atNew: "ab", atOld: "ab", want: "{[] []}"},
		"each has its own":           {atNew: "abn", atOld: "abo", want: "{[] []}"},
		"deleted at the new server":  {atNew: "a", atOld: "ab", want: "{[b] []}"},
		"deleted at the old server":  {atNew: "ab", atOld: "a", want: "{[] [b]}"},
		"deleted at both":            {atNew: "a", atOld: "a", want: "{[] []}"},
		"all switched ones deleted":  {atNew: "n", atOld: "ab", want: "{[a b] []}"},
		"excluded":                   {atNew: "a", atOld: "ab", exclude: "b", want: "{[] []}"},
		"revived":                    {atNew: "a", atOld: "b", revive: "b", want: "{[] [a]}"},
		"another server":             {atNew: "a", atOld: "b", to: "third", want: "forward"},
		"copied back, then deleted":  {more: []fsm.Destination{record("old", "new", "n", 0)}, atNew: "ab", atOld: "abn", want: "{[n] []}"},
		"applications have returned": {more: []fsm.Destination{record("old", "new", "a", 6)}, atNew: "a", atOld: "ab", want: "forward"},
		"an earlier return":          {more: []fsm.Destination{record("old", "new", "a", 4)}, atNew: "ab", atOld: "b", want: "{[] [a]}"},
		"one wave has returned":      {more: []fsm.Destination{record("old", "new", "a", 6)}, atNew: "b", atOld: "a", want: "{[] [b]}"},
	} {
		var listed []fsm.BucketPair
		for _, letter := range strings.Split(c.atNew, "") {
			listed = append(listed, fsm.BucketPair{Source: letter, Destination: letter})
		}
		selection, got := fsm.BucketsSpec{All: true, Exclude: strings.Fields(c.exclude)}, "forward"
		if r := findReversal(slices.Concat(switched, c.more), "new", cmp.Or(c.to, "old"), selection, listed); r != nil {
			exists := func(name string) bool { return strings.Contains(c.atOld, name) }
			got = fmt.Sprint(r.RemovedBuckets(fsm.MigrationSpec{Revive: c.revive}, exists))
		}
		if got != c.want {
			t.Errorf("%s: RemovedBuckets() = %s, want %s", name, got, c.want)
		}
	}
}
