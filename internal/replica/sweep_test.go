package replica

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
)

func TestSweepPeriodically(t *testing.T) {
	for name, c := range map[string]struct {
		used, recent, held, removed bool
		err                         error
	}{
		"old and unused":               {removed: true},
		"in use":                       {used: true},
		"its command may be in flight": {recent: true},
		"held for a backup":            {held: true},
		"a manifest cannot be read":    {err: errors.New("lost")},
	} {
		local, err := spool.Open(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		local.Reserve = 0
		segment, err := local.Put(t.Context(), []byte("keys"))
		if err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		r := &Replica{Local: local, Logger: slog.New(slog.NewTextHandler(&log, nil))}
		if c.held {
			r.holds.Add(1)
		}
		start := time.Now().Add(segmentMinAge)
		if c.recent {
			start = start.Add(-2 * sweepEvery)
		}
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(start)) // The bubble begins in 2000, but the file has the real time.
			ctx, cancel := context.WithTimeout(t.Context(), sweepEvery+time.Second)
			defer cancel()
			r.SweepPeriodically(ctx, func(context.Context, *fsm.Machine, transfer.Spool) (map[[32]byte]bool, error) {
				return map[[32]byte]bool{segment: c.used}, c.err
			})
		})
		if _, err := local.Get(t.Context(), segment); (err != nil) != c.removed || (log.Len() > 0) != (c.err != nil) {
			t.Errorf("%s: Get() = %v after a sweep that logged %q, want removed: %v", name, err, &log, c.removed)
		}
	}
}
