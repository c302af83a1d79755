package metrics

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// watch adds the watching job job-0009, and brings it in sync.
func (b *bench) watch() (id string) {
	id, now := "job-0009", b.now.UnixNano()
	b.do(fsm.RaiseLevel{Level: 2}, fsm.SubmitJob{
		ID: id, Nonce: nonce(9), Kind: fsm.TypeCopy, Spec: []byte(`{}`), At: now,
		Limits: fsm.JobLimits{Watch: fsm.WatchSpec{Source: fsm.WatchAuto}},
	})
	b.do(fsm.SetFeed{Job: id, Nonce: nonce(9), Feed: b.index, State: fsm.FeedLive, At: now},
		fsm.StartPass{Job: id, Nonce: nonce(9), Pass: 1, At: now})
	b.settle(9, fsm.Counts{Listed: 1, Copied: 1}, nil)
	b.finish(9)
	return id
}

func TestWatchMetrics(t *testing.T) {
	b := newBench(t)
	id, now := b.watch(), b.now.UnixNano()
	line := func(name, value string) string { return "brigade_watch_" + name + `{job_id="job-0009"} ` + value }
	b.want(line("in_sync", "1"), line("lag_seconds", "0"), line("gap_seconds", "0"), line("max_lag_seconds", "300"))

	keys := fsm.Segment{Name: bytes.Repeat([]byte("x"), 32), Lines: 7}
	b.do(fsm.QueueChanges{Job: id, Nonce: nonce(9), Batches: []fsm.ChangeBatch{{Segment: keys, Since: now}}, Dropped: 2, At: now},
		fsm.DispatchChanges{Job: id, Nonce: nonce(9), Segment: keys, At: now},
		fsm.SetFeed{Job: id, Nonce: nonce(9), Feed: 2, State: fsm.FeedDown, At: now + int64(time.Second)})
	b.now = b.now.Add(time.Minute)
	b.want(line("in_sync", "0"), line("lag_seconds", "60"), line("down_seconds", "59"), line("gap_seconds", "59"),
		line("backlog_keys", "7"), line("changes_total", "7"), line("dropped_events_total", "2"), `brigade_jobs{state="running"} 0`)
	if strings.Contains(b.scrape(), fsm.FollowerID(id)) {
		t.Error("the scrape names the follower, want only the watching job")
	}
}
