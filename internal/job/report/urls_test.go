package report

import (
	"fmt"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestDeadLinksLowerTheProvenShare(t *testing.T) {
	s := &Statement{Proof: Proof{Checksum: 1}, URLs: URLs{Dead: URLGroup{Count: 9}}, Migration: &Migration{Answer: AnswerYes}}
	v := migrationView{&legacyView{Statement: s, M: s.Migration, Lang: English}}
	if got, want := v.TotalPercent()+" "+s.Verified(English), "10% 1 of 10 objects verified"; got != want {
		t.Errorf("the page of 1 copy and 9 dead links has %q, want %q", got, want)
	}
}

func TestSignedURLsMustMatchTheRecords(t *testing.T) {
	sums := newAggregator(time.Time{}, time.Time{})
	for i := 30; i > 0; i-- { // Below level 7, a dead link has no class.
		sums.addRecord(&record.Record{Key: fmt.Sprintf("%02d", i), Outcome: record.Vanished, Origin: "http://host/"})
	}
	sums.addRecord(&record.Record{Key: "no URL", Outcome: record.Vanished})
	dead := sums.urls.Dead
	if dead.Count != 30 || dead.More() != 10 || dead.First[0].Key != "01" {
		t.Fatalf("the dead links are %+v, want the first 20 of 30", dead)
	}
	for count, want := range map[int64]bool{30: true, 29: false} {
		s := &Statement{URLs: URLs{Dead: URLGroup{count, dead.First}}}
		if got := s.hasMatchesOf(sums); got != want {
			t.Errorf("hasMatchesOf() = %v for %d signed dead links of 30, want %v", got, count, want)
		}
	}
	if s := (&Statement{}); !s.hasMatchesOf(sums) {
		t.Error("hasMatchesOf() = false for the statement of an earlier release, want true")
	}
}

func TestTotalsLeaveDeadLinksToTheirList(t *testing.T) {
	c := NewSummary(&Statement{})
	defer c.Close()
	c.skipRoot()
	listed := record.Group{Record: &record.Record{Outcome: record.Vanished, Class: record.ClassDeadLink}, Count: 70, HasURL: true}
	if !c.addTotals("", []record.Group{listed}) || c.records != 0 {
		t.Errorf("addTotals has counted %d dead links or wants their segment read, want neither", c.records)
	}
	unlisted := record.Group{Record: &record.Record{Outcome: record.Vanished}, Count: 70, HasURL: true}
	if c.addTotals("", []record.Group{unlisted}) {
		t.Error("addTotals() = true for vanished URLs that no list has, want false")
	}
}
