package file

import (
	"fmt"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestRemoveTempIncludesEarlierGenerations(t *testing.T) {
	dir := t.TempDir()
	temp := func(task uint64) string { return fmt.Sprintf("%s%s-%d.1%s", tempPrefix, testNonce, task, tempSuffix) }
	const task, neighbor = store.TaskGeneration + 7, store.TaskGeneration + 3
	write(t, dir, temp(99), temp(task), temp(neighbor))
	must(t, open(t, dir, store.RoleDestination).RemoveTemp(t.Context(), task, []string{"a"}))
	if got, want := paths(t, dir), []string{temp(neighbor)}; !slices.Equal(got, want) {
		t.Errorf("RemoveTemp() left %q, want %q", got, want)
	}
}
