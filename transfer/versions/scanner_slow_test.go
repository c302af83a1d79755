//go:build integration

package versions_test

import (
	"math/rand/v2"
	"testing"
)

func TestScanIsExactOrFails(t *testing.T) {
	forEachModel(t, func(m *model, r *rand.Rand, mayFail bool) error {
		return checkScan(t.Context(), m, randomOptions(r), m.histories, mayFail)
	})
}
