package transfer

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/history"
)

func TestJobWithHistoriesIsNotAdvisedToRestore(t *testing.T) {
	for _, job := range []*Job{{}, {Stores: Stores{Histories: &history.Stores{}}}} {
		task := &taskRun{taskEnv: &taskEnv{job: job}}
		done, err := task.settleArchived(t.Context(), nil, &keyResult{})
		if want := job.Histories == nil; err != nil || strings.Contains(done.Record.Reason, "archived: restore") != want {
			t.Errorf("settleArchived() = %+v, %v, want the advice to set archived: restore: %t", done, err, want)
		}
	}
}
