package follow

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestIncompleteFeedStaysSoOnAnotherNode(t *testing.T) {
	b := newDrainBench(t)
	b.job.Watch.Feed.State, b.sv.nonce = fsm.FeedPolling, []byte{0}
	b.job.Places, b.clock.elapsed = nil, silentAfter
	if err := b.sv.assignFeed(t.Context(), b.job, []Node{{ID: "other", Eligible: true}}); err != nil || len(b.proposed) != 1 {
		t.Fatalf("assignFeed() = %v with the commands %+v, want one", err, b.proposed)
	}
	cmd := b.proposed[0].(fsm.SetFeed)
	if feed := (fsm.Feed{State: cmd.State, Kind: cmd.Kind}); !feed.Incomplete() || cmd.Node != "other" {
		t.Errorf("assignFeed() proposed %+v, want an incomplete feed on the other node", cmd)
	}
}

func TestIsRecentChange(t *testing.T) {
	at := func(seconds int64) int64 { return time.Unix(seconds, 0).UnixNano() }
	for name, c := range map[string]struct {
		change func(*fsm.Job, *record.Record)
		want   bool
	}{
		"between the passes":       {func(*fsm.Job, *record.Record) {}, true},
		"during the pass":          {func(_ *fsm.Job, r *record.Record) { r.ModTime = time.Unix(205, 0) }, true},
		"after the pass":           {func(_ *fsm.Job, r *record.Record) { r.ModTime = time.Unix(212, 0) }, false},
		"within the clock's error": {func(_ *fsm.Job, r *record.Record) { r.ModTime = time.Unix(101, 0) }, false},
		"skipped":                  {func(_ *fsm.Job, r *record.Record) { r.Outcome = record.Skipped }, false},
		"folder":                   {func(_ *fsm.Job, r *record.Record) { r.Key = "d/" }, false},
		"no previous pass":         {func(j *fsm.Job, _ *record.Record) { j.PrevStart = 0 }, false},
	} {
		job := &fsm.Job{PrevStart: at(100), PassClock: at(200), Started: at(900), Finished: at(910)}
		r := &record.Record{Key: "k", Outcome: record.Copied, ModTime: time.Unix(150, 0)}
		c.change(job, r)
		if got := mayMirrorChange(r) && isRecentChange(job, r); got != c.want {
			t.Errorf("%s: mayMirrorChange() && isRecentChange() = %t, want %t", name, got, c.want)
		}
	}
}
