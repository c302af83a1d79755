package report

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/test/chinese"
	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestChineseReportQuotesOnlyServers(t *testing.T) {
	s := wholeServer()
	s.job.State, s.job.Reason = fsm.Failed, "1 of 25 buckets failed (bucket-00); bucket-00: 10 objects failed, 0 ranges were given up"
	s.job.Watch.Gap, s.job.Limits.Watch.Source = &fsm.Gap{Reason: "an event message was too large"}, fsm.WatchAuto
	for i, reason := range chinese.Failures() {
		s.add(record.Record{Key: "bucket-00/" + string(rune('a'+i)), Outcome: record.Failed, Class: "auth", Reason: reason})
	}
	s.buckets[0].Reason = "10 objects failed"
	s.buckets[0].Settings = []client.BucketSetting{{Name: "policy", Outcome: fsm.OutcomeNotCopied, Reason: "the destination rejected it"}}
	_, page := writePageOf(t, s.statement(t), Chinese)
	chinese.WantHTML(t, "the report", page, "photos", "old", "renamed", "denied", "archive")
	_, single := writePageOf(t, newSample().statement(t), Chinese)
	chinese.WantHTML(t, "the report of one bucket", single, "photos", "old", "archive")
	for _, want := range []string{chinese.Denied, "被目标端拒绝"} {
		if !strings.Contains(page, want) {
			t.Errorf("the report lacks %q", want)
		}
	}
}
