//go:build linux || darwin

package transfer

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// dirLister is a ListingNode that sees the same directories as a source, unless change alters them.
type dirLister struct {
	ListingNode
	source store.Source
	change func(path string, times *store.DirTimes) error
	asked  []string
}

func (l *dirLister) FindDirs(ctx context.Context, paths []string) (found []store.DirTimes, err error) {
	l.asked = append(l.asked, paths...)
	for _, path := range paths {
		times, statErr := l.source.(store.DirDescriber).DescribeDir(ctx, path)
		err = errors.Join(err, statErr, l.change(path, &times))
		found = append(found, times)
	}
	return found, err
}

func TestScanOfASampledMountAdvancesOnlyAfterItsDirectoriesAreConfirmed(t *testing.T) {
	errDown := errors.New("no response")
	differs := func(tries int) func(string, *store.DirTimes) error {
		return func(path string, times *store.DirTimes) error {
			if path == "b/c/" && tries > 0 {
				tries--
				times.Changed = times.Changed.Add(1)
			}
			return nil
		}
	}
	all := []string{"", "a/", "b/", "b/c/"}
	for name, c := range map[string]struct {
		change func(string, *store.DirTimes) error
		asked  []string
		want   error
	}{
		"the same":      {differs(0), all, nil},
		"a stale cache": {differs(1), append(slices.Clone(all), "b/c/"), nil},
		"a replica":     {differs(listerTries), append(slices.Clone(all), "b/c/", "b/c/"), ErrOtherFiles},
		"nobody to ask": {func(string, *store.DirTimes) error { return errDown }, all, errDown},
	} {
		t.Run(name, func(t *testing.T) {
			src := openTree(t, "a/f", "b/c/f")
			b, lister := newBench(t, src, memstore.New()), &dirLister{source: src, change: c.change}
			b.job.ListingNode = lister
			done, err := b.one(&Task{ID: 1000, Kind: Scan, ConfirmsDirs: true})
			if !errors.Is(err, c.want) || !slices.Equal(lister.asked, c.asked) {
				t.Errorf("the scan returns %v and asks for %q, want %v and %q", err, lister.asked, c.want, c.asked)
			}
			if advanced := done || b.totals.Listed > 0; advanced != (c.want == nil) {
				t.Errorf("the scan has advanced: %v, want that only without an error", advanced)
			}
		})
	}
}
