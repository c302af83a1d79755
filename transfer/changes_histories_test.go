package transfer

import (
	"fmt"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestChangeToAHistoryReadsFewTags(t *testing.T) {
	listed := func(s *scene) {
		src, dst := s.taggedHistories()
		src.lists, dst.lists = true, true
	}
	oldestIsNull := func(s *scene) {
		src, _ := s.taggedHistories()
		src.entries[0].ID, src.tags[store.NullVersion] = store.NullVersion, src.tags["s0"]
	}
	run := func(reason string) func(s *scene) any {
		return func(s *scene) any {
			it, err := changedItem(fmt.Sprintf(`{"key":"k","reason":%q}`, reason))
			if err != nil {
				return err
			}
			it.worker = &keyWorker{taskRun: s.taskRun}
			done, err := changesHandler{historyHandler{run: s.taskRun}}.Handle(s.ctx, &it)
			if err != nil {
				return err
			}
			src, _ := s.taggedHistories()
			return fmt.Sprintf("%d reads, retagged: %t, all compared: %t",
				src.reads, done.Record.Reason == reasonRetagged, slices.ContainsFunc(done.Record.Refreshed, isTagLoss))
		}
	}
	shared := given(taggedHistories, func(s *scene) { s.job.Follower, s.task.Changes = true, &Changes{} })
	sceneRows{
		{"a write", nil, "1 reads, retagged: false, all compared: false"},
		{"a write with other tags", sourceVersionIsRetagged("s4"), "1 reads, retagged: true, all compared: false"},
		{"a write may have replaced the null version", oldestIsNull, "2 reads, retagged: false, all compared: false"},
		{"a write, with listed tags", listed, "0 reads, retagged: false, all compared: true"},
	}.check(t, shared, run(record.ReasonNewestOnly))
	sceneRows{
		{"old tags", sourceVersionIsRetagged("s0"), "5 reads, retagged: true, all compared: true"},
		{"old listed tags", given(listed, sourceVersionIsRetagged("s0")), "1 reads, retagged: true, all compared: true"},
	}.check(t, shared, run(""))
}
