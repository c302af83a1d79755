package ctl

import (
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/test/output"
)

func TestStatusDescribesAVerifyJobInItsOwnTerms(t *testing.T) {
	counts := fsm.Counts{Listed: 10, Skipped: 7, Failed: 3, Extra: 4, BytesFound: 100, BytesSkipped: 70}
	j := jobstatus.NewJob(&fsm.Job{ID: "j", Type: fsm.TypeVerify, State: fsm.Failed, Pass: 1, Counts: counts})
	j.FailedBy = map[string]int64{"missing": 1, "differs": 2}
	text := jobText(&j, false) + "\n" + jobLine(&j)
	output.Contains(t, "status", text, "7 matching, 1 missing, 2 different", "4 only at the destination", "70 B matching", "7 not matching")
	for _, word := range []string{"copied", "skipped", "transferred", "B/s"} {
		if strings.Contains(text, word) {
			t.Errorf("status = %q, want no %q", text, word)
		}
	}
}

func TestWatchDoesNotShowThePassBeforeTheRequestedOne(t *testing.T) {
	now, w := time.Now(), &watcher{}
	line := func(pass uint64) string {
		j := &client.Job{ID: "j", State: fsm.Waiting, Pass: pass, NextPassAt: &now}
		views := w.hidePreviousPass([]statusView{{document: j, line: "status", job: j}})
		w.lastResponse = now
		return views[0].line
	}
	// The last poll finds that the pass has run, and that a short schedule has made another due.
	got := strings.Join([]string{line(3), line(3), line(4)}, "; ")
	if want := "j is about to start pass 4; j is about to start pass 4; status"; got != want {
		t.Errorf("three polls show %q, want %q", got, want)
	}
}
