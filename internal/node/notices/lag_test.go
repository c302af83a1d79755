package notices

import (
	"bytes"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestLagIsNotifiedOncePerEpisode(t *testing.T) {
	watching(t, func(t *testing.T, b *watcherBench) {
		nonce := []byte("0123456789abcdef")
		must := func(c fsm.Command) {
			if err := b.apply(fsm.Stamp(c, time.Now().UnixNano())); err != nil {
				t.Fatalf("apply(%T) = %v, want nil", c, err)
			}
		}
		must(fsm.RaiseLevel{Level: 2})
		must(fsm.SubmitJob{
			ID: "j", Nonce: nonce, Kind: fsm.TypeCopy, Spec: []byte(`{}`),
			Limits: fsm.JobLimits{Watch: fsm.WatchSpec{Source: fsm.WatchAuto, MaxLag: int64(time.Minute)}},
		})
		epoch := b.index
		feed := func(s fsm.FeedState) { must(fsm.SetFeed{Job: "j", Nonce: nonce, Feed: epoch, State: s}) }
		queue := func() {
			keys := fsm.Segment{Name: bytes.Repeat([]byte("x"), 32), Lines: 1}
			must(fsm.QueueChanges{Job: "j", Nonce: nonce, Batches: []fsm.ChangeBatch{{Segment: keys, Since: time.Now().UnixNano()}}})
		}
		feed(fsm.FeedPolling)
		b.wants(5 * time.Minute)
		feed(fsm.FeedLive)
		queue()
		b.wants(50 * time.Second)
		b.wants(time.Hour, "job-lagging j")

		// The lag dips just below the threshold, which is the same episode.
		queue()
		b.wants(50 * time.Second)
		must(fsm.TrimChanges{Job: "j", Nonce: nonce, Remove: []uint64{1}})
		b.wants(5 * time.Minute)

		must(fsm.TrimChanges{Job: "j", Nonce: nonce, Remove: []uint64{2}})
		b.wants(time.Minute)
		feed(fsm.FeedDown)
		b.wants(50 * time.Second)
		b.wants(time.Hour, "job-lagging j")
	})
}
