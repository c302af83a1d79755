package transfer

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/limit"
)

func TestScanDefersSplitsWhileCopyingIsTheBottleneck(t *testing.T) {
	for name, c := range map[string]struct {
		scan scanRun
		want bool
	}{
		"mostly work":    {scanRun{first: true, wasDense: true, stretches: unsplitStretches - 1}, true},
		"a large source": {scanRun{first: true, wasDense: true, stretches: unsplitStretches}, false},
		"mostly equal":   {scanRun{first: true, stretches: 1}, false},
		"a later scan":   {scanRun{wasDense: true, stretches: 1}, false},
		"a single page":  {scanRun{first: true, endsSoon: true, stretches: 1}, true},
	} {
		c.scan.taskRun = &taskRun{taskEnv: &taskEnv{engine: &Engine{Tuning: limit.DefaultTuning()}}}
		if got := c.scan.defersSplit(); got != c.want {
			t.Errorf("%s: defersSplit = %v, want %v", name, got, c.want)
		}
	}
}
