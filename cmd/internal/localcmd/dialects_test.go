//go:build integration

package localcmd_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
)

// orphaned returns a bench whose source has only the file "a", and whose destination also has the
// given files, which are old enough to be deleted.
func orphaned(t *testing.T, names ...string) *treetest.Bench {
	t.Helper()
	b := mirrored(t, append([]string{"a"}, names...)...)
	removeFromSource(b, names...)
	awaitSelected(b, int64(len(names)), deleteAll...)
	return b
}
