// Package seeds provides the seeds of randomized tests. They are the same in every run, so that a
// suite passes or fails with the code alone. The environment variable TEST_SEED selects other seeds.
package seeds

import (
	"hash/fnv"
	"os"
	"testing"
)

// For returns the seed of a test, which depends on its name and on TEST_SEED. It logs both.
func For(t testing.TB) uint64 {
	t.Helper()
	base, h := os.Getenv("TEST_SEED"), fnv.New64a()
	h.Write([]byte(base + " " + t.Name()))
	t.Logf("seed %d (TEST_SEED=%s)", h.Sum64(), base)
	return h.Sum64()
}
