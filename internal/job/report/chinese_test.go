package report

import (
	"slices"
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

// fullPass returns the statement of a verify job for which the page shows every section.
func fullPass(t *testing.T) *Statement {
	t.Helper()
	sample := wholeServer()
	for i, reason := range chinese.Failures() {
		sample.add(record.Record{Key: "bucket-00/" + string(rune('a'+i)), Outcome: record.Failed, Class: "auth", Reason: reason})
	}
	sample.buckets[0].Settings = []client.BucketSetting{{Name: "policy", Outcome: fsm.OutcomeNotCopied, Reason: "the destination rejected it"}}
	s := sample.statement(t)
	s.Type, s.Migration, s.State, s.Versions = fsm.TypeVerify, nil, fsm.Canceled, "all"
	s.Unproven = "the job, its directories or its remote changed after the last comparison began"
	s.Settled, s.Unread, s.GivenUp, s.ETagMismatches = s.Settled+1000, 2, 1, 3
	s.NodesAway, s.UnreadKeys = []string{"n1", "n2"}, slices.Repeat([]client.MissingRange{{First: "a; b", Last: "c", Records: 1}}, 9)
	s.Unchanged = client.Unchanged{WithEvidence: 1, WithoutEvidence: 1, FilteredWithEvidence: 1, Unverified: 1}
	s.Compared = client.Compared{Content: 1, Checksums: 1, Earlier: 1, Size: 1, Headers: 1, Presence: 1, Empty: 1}
	s.Denied = client.Denied{ListedTime: 1, ListedChecksum: 1, Unlisted: 1}
	s.Cutover = &Cutover{Stopped: s.Started, Ready: s.Started, Switched: s.Started}
	s.Conflicts, s.Buckets.Unrecorded = Conflicts{Objects: 2, First: []string{"k1"}}, 1
	s.Sums.Over = []Amount{{1, 10}, {5, 50}}
	for _, outcome := range []record.Outcome{
		record.Skipped, record.Filtered, record.Vanished, record.Changed, record.Extra, record.Deleted, record.Kept,
		record.Moved, record.Unmoved, record.Version, record.Incomplete, "missing", "different", "listed",
	} {
		s.Sums.Outcomes[string(outcome)] = Amount{1, 1}
	}
	return s
}

func TestChineseReportOfAPassQuotesOnlyServers(t *testing.T) {
	_, page := writePageOf(t, fullPass(t), Chinese)
	chinese.WantHTML(t, "the report", page, "photos", "old", "renamed", "denied", "archive")
	for _, want := range []string{`<html lang="zh-Hans">`, chinese.Denied, "a; b", "一致对象的比较方式"} {
		if !strings.Contains(page, want) {
			t.Errorf("the report lacks %q", want)
		}
	}
}
