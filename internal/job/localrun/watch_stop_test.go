package localrun

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/bucketbrigade/brigade/internal/change"
)

// storingSink counts the changes that were added, and those that were then flushed.
type storingSink struct {
	change.Sink
	added, stored int
}

func (s *storingSink) CaughtUp() {}

func (s *storingSink) Flush(context.Context) error {
	s.stored = s.added
	return nil
}

// A feed finds no events and is descheduled. A file is written and the signal arrives, and only then
// does the feed report that it has caught up.
func TestStopIgnoresAReportFromBeforeTheSignal(t *testing.T) {
	for _, reportsAgain := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), finishTimeout)
			defer cancel()
			sink, reports, result := &storingSink{}, make(chan change.Sink), make(chan bool, 1)
			feed := observedSink{sink, reports}
			go func() { result <- awaitEvents(ctx, reports) }()
			synctest.Wait()
			feed.CaughtUp()
			synctest.Wait()
			if reportsAgain {
				sink.added++
				feed.CaughtUp()
			}
			if read := <-result; read != reportsAgain || sink.stored != sink.added {
				t.Errorf("awaitEvents() = %v with %d of %d changes stored, want %v and all",
					read, sink.stored, sink.added, reportsAgain)
			}
		})
	}
}
