package follow

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

func TestHoldsFeed(t *testing.T) {
	feed := protocol.FeedOf(drainingJob())
	if !holdsFeed(drainingJob(), "n", feed) || holdsFeed(nil, "n", feed) {
		t.Error("holdsFeed() must be true for the current subscription, and false for a removed job")
	}
	for name, change := range map[string]func(*fsm.Job){
		"canceled":        func(j *fsm.Job) { j.State = fsm.Canceled },
		"assigned again":  func(j *fsm.Job) { j.Watch.Feed.Epoch++ },
		"on another node": func(j *fsm.Job) { j.Watch.Feed.Node = "other" },
	} {
		job := drainingJob()
		change(job)
		if holdsFeed(job, "n", feed) {
			t.Errorf("%s: holdsFeed() = true, want false", name)
		}
	}
}
