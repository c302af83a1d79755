package follow

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

func TestHoldEndsOnlyWithALaterPing(t *testing.T) {
	const ms = time.Millisecond
	job := &fsm.Job{ID: "j", Watch: &fsm.Watch{}}
	for _, c := range []struct {
		kind          string
		changed, ping time.Duration // since the hold began
		idle, want    bool
	}{
		{fsm.WatchMinIO, 0, 999 * ms, true, false},
		{fsm.WatchMinIO, 0, 1000 * ms, true, true},
		{fsm.WatchMinIO, 0, 1000 * ms, false, false},
		{fsm.WatchMinIO, 900 * ms, 1100 * ms, true, false},
		{fsm.WatchMinIO, 900 * ms, 1200 * ms, true, true},
		{fsm.WatchWebhook, 900 * ms, 4800 * ms, true, false},
		{fsm.WatchSQS, 900 * ms, 4900 * ms, true, true},
	} {
		feed := protocol.RunningFeed{FeedID: protocol.FeedOf(job), Idle: c.idle, Behind: time.Minute - c.ping}
		nodes := []Node{{PolledAt: time.Minute, Feeds: []protocol.RunningFeed{feed}}}
		if got := feedCaughtUp(job, nodes, hold{changed: c.changed}.horizon(c.kind)); got != c.want {
			t.Errorf("feedCaughtUp(%+v) = %v", c, got)
		}
	}
}
