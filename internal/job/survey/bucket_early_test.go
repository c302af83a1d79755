package survey

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestReadFeaturesDuringKeepsOnlyFinalResults(t *testing.T) {
	for name, c := range map[string]struct {
		check      error
		versioning any
		requests   int
	}{
		"both succeed":            {nil, enabled, 1},
		"listing is denied":       {errDenied, enabled, 1},
		"the setting is denied":   {nil, errDenied, 1},
		"the setting is rejected": {nil, &store.Error{Class: store.Permanent, Err: errors.ErrUnsupported}, 1},
		"the setting fails once":  {nil, errBusy, 2},
		"the setting is too slow": {nil, &store.Error{Class: store.Canceled, Err: errors.New("canceled")}, 2},
		"the check fails":         {errBusy, enabled, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, server := bucketWith(documents{store.ConfigVersioning: c.versioning})
			server.latency = time.Minute
			began := time.Now()
			err := b.ReadFeaturesDuring(t.Context(), func() error {
				time.Sleep(server.latency)
				return c.check
			})
			if took := time.Since(began); !errors.Is(err, c.check) || took != server.latency {
				t.Errorf("%s: ReadFeaturesDuring = %v after %v, want %v after %v", name, err, took, c.check, server.latency)
			}
			b.BucketFeatures(t.Context())
			if got := server.requests[store.ConfigVersioning]; got != c.requests {
				t.Errorf("%s: versioning was requested %d times, want %d", name, got, c.requests)
			}
		})
	}
}
