//go:build integration

package file

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sort"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestListRandomTrees(t *testing.T) {
	for seed := range uint64(60) {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 1))
			dir := t.TempDir()
			keys, dirs := tree(t, dir, rng)
			src := open(t, dir, store.RoleSource)
			src.sortLimit = 1 + rng.IntN(200)
			got, reads := listAll(t, src, store.ListOptions{Page: 1 + rng.IntN(10)})
			if diff := cmp.Diff(keys, keysOf(got), cmp.Comparer(slices.Equal[[]string])); diff != "" {
				t.Errorf("keys (-want +got):\n%s", diff)
			}
			if reads != len(dirs) {
				t.Errorf("%d directories read, there are %d", reads, len(dirs))
			}
			checkBounds(t, dir, rng, keys, dirs)
		})
	}
}

// checkBounds lists random ranges, on a source and on a destination, and checks that nothing outside is read.
func checkBounds(t *testing.T, dir string, rng *rand.Rand, keys []string, dirs map[string]bool) {
	all := slices.Clone(keys)
	for d := range dirs {
		if d != "" {
			all = append(all, d)
		}
	}
	sort.Strings(all)
	bound := func() string {
		if len(all) == 0 || rng.IntN(5) == 0 {
			return ""
		}
		return store.Next(all[rng.IntN(len(all))])
	}
	for range 10 {
		opts := store.ListOptions{From: bound(), To: bound(), Page: 1 + rng.IntN(5)}
		inside := func(k string) bool { return k >= opts.From && (opts.To == "" || k < opts.To) }
		for role, names := range map[store.Role][]string{store.RoleSource: keys, store.RoleDestination: all} {
			want := slices.DeleteFunc(slices.Clone(names), func(k string) bool { return !inside(k) })
			got, reads := listAll(t, open(t, dir, role), opts)
			if !slices.Equal(want, keysOf(got)) {
				t.Errorf("%s %+v: %q, want %q", role, opts, keysOf(got), want)
			}
			most := 0
			for d := range dirs {
				if (d >= opts.From || strings.HasPrefix(opts.From, d)) && (opts.To == "" || d < opts.To) {
					most++
				}
			}
			if reads > most {
				t.Errorf("%s %+v: %d directories read, %d can hold such keys", role, opts, reads, most)
			}
		}
	}
}
