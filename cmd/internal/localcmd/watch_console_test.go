package localcmd

import (
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/localrun"
	"github.com/bucketbrigade/brigade/internal/render"
)

// Each case simulates an hour with one update a second.
func TestWatchPrintsFewLines(t *testing.T) {
	for name, test := range map[string]struct {
		step func(w *fsm.Watch, now time.Time)
		text string
		want int
	}{
		"idle": {func(*fsm.Watch, time.Time) {}, "\n", 1},
		"busy": {func(w *fsm.Watch, now time.Time) {
			w.Batches = []fsm.ChangeBatch{{Since: now.UnixNano()}}[:w.Received%2]
			w.Received++
		}, "\n", 60},
		"polling": {func(w *fsm.Watch, _ time.Time) { w.Feed = fsm.Feed{State: fsm.FeedPolling, Detail: "advice"} }, "advice", 1},
		"incomplete": {func(w *fsm.Watch, _ time.Time) {
			w.Feed = fsm.Feed{State: fsm.FeedPolling, Kind: fsm.WatchMinIO, Detail: "replicas"}
		}, "replicas", 1},
		"down":    {func(w *fsm.Watch, now time.Time) { w.Feed = fsm.Feed{State: fsm.FeedDown, Detail: now.String()} }, "warning", 4},
		"lagging": {func(w *fsm.Watch, _ time.Time) { w.Batches = []fsm.ChangeBatch{{Since: 1}} }, "max_lag", 4},
	} {
		var log strings.Builder
		now := time.Now()
		c := newWatchConsole(&console{flags: &importFlags{}})
		c.log, c.passEnded, c.now = &log, true, func() time.Time { return now }
		j := &fsm.Job{State: fsm.Waiting, Watch: &fsm.Watch{Feed: fsm.Feed{State: fsm.FeedLive}}}
		j.Limits.Watch.Source = fsm.WatchAuto
		for range 3600 {
			test.step(j.Watch, now)
			if err := c.Update(localrun.WatchStatus{Job: j}); err != nil {
				t.Fatal(err)
			}
			now = now.Add(time.Second)
		}
		if got := strings.Count(log.String(), test.text); got != test.want {
			t.Errorf("%s: printed %q %d times, want %d:\n%.1000s", name, test.text, got, test.want, &log)
		}
	}
}

func TestWatchReportsLaterPasses(t *testing.T) {
	var log strings.Builder
	c := newWatchConsole(&console{flags: &importFlags{}})
	c.log, c.passEnded = &log, true
	var summary audit.Summary
	summary.Kept.Count, summary.KeptFor = 2, map[string]int64{"not mounted": 2}
	for _, pass := range []uint64{2, 2, 3} { // pass 2 is retried
		j := &fsm.Job{State: fsm.Waiting, Pass: pass, Counts: fsm.Counts{Deleted: 4}}
		if err := c.PassEnded(&localrun.Result{Job: j, Summary: &summary}); err != nil {
			t.Fatal(err)
		}
	}
	printWatchSummary(&render.Printer{W: &log}, &client.Job{Watch: &client.Watch{InSync: true}}, c.passes, false)
	for _, want := range []string{"kept 2 objects", "not mounted", "8 deleted"} {
		if strings.Count(log.String(), want) != 1 {
			t.Errorf("printed %q, want %q once", &log, want)
		}
	}
}
