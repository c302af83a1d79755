package selection

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestSelect(t *testing.T) {
	many := make([]string, fsm.MaxBuckets+1)
	for i := range many {
		many[i] = fmt.Sprint("b", i)
	}
	for _, c := range []struct {
		name, listed, include, exclude, rename string
		same                                   bool
		want, problem                          string
	}{
		{name: "repeated and unordered", listed: "b a b", want: "a=a b=b"},
		{name: "patterns", listed: "a1 a2 b", include: "a*", exclude: "a2", want: "a1=a1"},
		{name: "swap between servers", listed: "a b", rename: "a=b b=a", want: "a=b b=a"},
		{name: "rename onto an excluded name", listed: "a b", exclude: "b", rename: "a=b", want: "a=b"},
		{name: "unmatched entries", listed: "a", include: "a z*", exclude: "y", rename: "x=w",
			want: `a=a buckets.include: "z*" matches no bucket buckets.exclude: "y" matches no bucket buckets.rename: no selected bucket is named "x"`},
		{name: "own output", listed: "a a-copy", rename: "a=a-copy", same: true, want: "a=a-copy"},
		{name: "no buckets", problem: "there are no buckets"},
		{name: "none selected", listed: "a", include: "b", problem: "select none of the 1"},
		{name: "two renames", listed: "a b", rename: "a=c b=c", problem: `"a" and "b" would both`},
		{name: "rename onto a selected name", listed: "a b", rename: "a=b", problem: `"a" and "b" would both`},
		{name: "onto itself", listed: "a b", rename: "a=c", same: true, problem: `"b" would be copied onto itself`},
		{name: "chain", listed: "a b", rename: "a=b b=c", same: true, problem: `"b" is both a source and a destination`},
		{name: "URL syntax in a name", listed: "a?endpoint=x", problem: "cannot be used in a URL"},
		{name: "dots", listed: "..", problem: "cannot be used in a URL"},
		{name: "too many", listed: strings.Join(many, " "), problem: "the limit is 10000"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var listed []store.Bucket
			for name := range strings.FieldsSeq(c.listed) {
				listed = append(listed, store.Bucket{Name: name})
			}
			spec := fsm.BucketsSpec{Include: strings.Fields(c.include), Exclude: strings.Fields(c.exclude), Rename: strings.Fields(c.rename)}
			pairs, warnings, err := Select(listed, spec, c.same)
			var words []string
			for _, p := range pairs {
				words = append(words, p.Source+"="+p.Destination)
			}
			got := strings.Join(append(words, warnings...), " ")
			if got != c.want || (err != nil) != (c.problem != "") || err != nil && !strings.Contains(err.Error(), c.problem) {
				t.Errorf("Select() = %q, %v; want %q and the error %q", got, err, c.want, c.problem)
			}
		})
	}
}
