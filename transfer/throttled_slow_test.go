//go:build integration

package transfer

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestEndlessThrottlingPausesTheJob(t *testing.T) {
	for _, op := range []string{"open", "put"} {
		synctest.Test(t, func(t *testing.T) {
			src, dst := manyObjects(1000, 100), memstore.New()
			b := newOutageBench(t, src, dst)
			throttle(map[string]*memstore.Store{"open": src, "put": dst}[op], op, 24*time.Hour)
			err := b.endEarly(Task{ID: 1, Kind: Range}, 3*breaker.ThrottleTimeout, waysToEnd["stopped"])
			if e, ok := errors.AsType[*JobError](err); !ok || e.Class != store.Throttled || !strings.Contains(err.Error(), "throttling") {
				t.Errorf("%s: task returned %v, want a JobError about throttling", op, err)
			}
		})
	}
}
