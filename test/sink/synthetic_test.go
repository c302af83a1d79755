//go:build integration

package sink

import (
	"slices"
	"testing"
)

func TestZipfSizesSpanTheRange(t *testing.T) {
	const n, largest = 2000, 500_000_000
	bucket, ok := parseSynthetic("synzipf2000-500000000-8388608")
	var sizes []int64
	for i := range int64(n) {
		sizes = append(sizes, bucket.at(i).size)
	}
	if low, high := slices.Min(sizes), slices.Max(sizes); !ok || low != 1024 || high != largest || slices.IsSorted(sizes) {
		t.Errorf("the sizes run from %d to %d, want 1024 to %d in no order", low, high, largest)
	}
}
