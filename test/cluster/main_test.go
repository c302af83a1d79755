//go:build integration

// Package cluster_test makes clusters of the real binary on loopback, and kills, stops, starves and grows them in the middle
// of jobs. Every test runs at a size that suits CI; with BRIGADE_CHAOS=1, which is `make clusters`, they run their long forms.
package cluster_test

import (
	"os"
	"runtime/debug"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/figure"
	"github.com/bucketbrigade/brigade/test/servers"
)

// suite is what the tests of this package share. It is set once, before any of them runs.
type suite struct {
	binary  string
	long    bool
	gateway servers.Shared
}

var shared suite

// timeout limits every wait. It only ends a test that hangs. TestMain raises it for the long forms.
var timeout = 4 * time.Minute

// parallel lets a test run beside others. The long forms run alone, and so do measurements.
func parallel(t *testing.T) {
	if !shared.long && !figure.Enforced() {
		busy.Parallel(t)
	}
}

func TestMain(m *testing.M) {
	busy.RaiseParallel()
	binary.Main(func(path, _ string) (code int, err error) {
		shared.binary, shared.long = path, os.Getenv("BRIGADE_CHAOS") == "1"
		if shared.long {
			timeout = time.Hour
		}
		debug.SetGCPercent(400) // The proxies and servers in this process have small heaps.
		if err := binary.UseScratch(); err != nil {
			return 1, err
		}
		return m.Run(), shared.gateway.Stop()
	})
}
