//go:build integration

package sorting

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestSorterSortsByBytesWithinAnyLimit(t *testing.T) {
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	for _, limit := range []int{0, 1, 40, 300, 5000, 1 << 20} {
		rng := rand.New(rand.NewPCG(7, uint64(limit)))
		s := New(limit)
		defer s.Discard()
		var want []string
		for i := range 5000 { // with limit 0, a run each: more than FanIn runs of FanIn runs
			key := fmt.Sprintf("%s%04d", odd(rng), rng.IntN(5000)*5000+i)
			value := strings.Repeat("v", rng.IntN(20))
			want = append(want, key+"="+value)
			must(t, s.Add(key, []byte(value)))
		}
		if s.Len() != 5000 {
			t.Errorf("limit %d: %d records", limit, s.Len())
		}
		slices.SortFunc(want, func(a, b string) int {
			ka, _, _ := strings.Cut(a, "=")
			kb, _, _ := strings.Cut(b, "=")
			return strings.Compare(ka, kb)
		})
		sorted, err := s.Sorted(t.Context())
		must(t, err)
		if left, err := os.ReadDir(tmp); err != nil || len(left) != 0 {
			t.Errorf("limit %d: %d temporary files with a name, %v", limit, len(left), err)
		}
		if got := pairs(t, sorted); !slices.Equal(got, want) {
			t.Errorf("limit %d: %d records, want %d in order", limit, len(got), len(want))
		}
		sorted.Close()
		sorted.Close()
	}
}
