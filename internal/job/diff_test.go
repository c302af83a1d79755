package job

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
)

// TestKeepPatterns: an edit of one list does not make the names in the other one cover folders.
func TestKeepPatterns(t *testing.T) {
	t.Parallel()
	before := fsm.FilterSpec{Include: []string{"a/**"}, Exclude: []string{"**/core"}}
	now := fsm.FilterSpec{Include: []string{"b/**"}, Exclude: conf.WithFolders(before.Exclude)}
	KeepPatterns(&before, &now)
	if !slices.Equal(now.Include, []string{"b/**"}) || !slices.Equal(now.Exclude, before.Exclude) {
		t.Errorf("include %q, exclude %q", now.Include, now.Exclude)
	}
}

// TestFilterTimesAreReadable: a difference of times is told in times.
func TestFilterTimesAreReadable(t *testing.T) {
	var before, now fsm.Spec
	before.Filter.Since = time.Date(2026, 12, 17, 10, 0, 0, 0, time.UTC).UnixNano()
	if got, want := JoinDifferences(CompareSpecs(before, now)), `filter.since was 2026-12-17T10:00:00Z, now none`; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if diffs := CompareSpecs(before, before); len(diffs) > 0 {
		t.Errorf("equal filters differ: %v", diffs)
	}
}

// A key that a resumed run ignores must not be able to change the result of a pass.
func TestIgnoredKeysAreHarmless(t *testing.T) {
	var before, now fsm.Spec
	fill(reflect.ValueOf(&now).Elem())
	compared := CompareSpecs(before, now)
	ignored := slices.DeleteFunc(DiffSpecs(before, now), func(d Difference) bool { return slices.Contains(compared, d) })
	if len(ignored) == 0 {
		t.Fatal("CompareSpecs ignores no key, want it to ignore the limits")
	}
	for _, d := range ignored {
		if !conf.IsHarmless(d.Key) {
			t.Errorf("CompareSpecs ignores %s, which the key table does not declare harmless", d.Key)
		}
	}
}
