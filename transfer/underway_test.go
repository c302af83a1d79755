package transfer

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Underway implements UnderwayLedger.
func (l *benchLedger) Underway(worked, kept int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.underway += worked + kept
	l.mostUnderway = max(l.mostUnderway, l.underway)
}

// TestLargeObjectsAreFollowed: whichever way an object takes, it is seen to arrive before it is done, once, and no more afterwards.
func TestLargeObjectsAreFollowed(t *testing.T) {
	const size = 10_000
	for name, test := range map[string]struct {
		dst          store.Destination
		kind, verify string
	}{
		"in one piece":      {newMemStore(), "copy", "checksum"},
		"in parts":          {memMultipart{newMemStore()}, "copy", "checksum"},
		"to a disk":         {newMemDisk(), "copy", "checksum"},
		"read back":         {newMemStore(), "copy", "readback"},
		"both sides read":   {newMemStore(), "verify", "reread"},
		"the source summed": {newMemStore(), "verify", "checksum"},
	} {
		t.Run(name, func(t *testing.T) {
			src := newMemDisk()
			src.set("k", content(size, 4))
			if test.kind == "verify" {
				test.dst.(testStore).mem().set("k", content(size, 4))
			}
			b := newBench(t, src, test.dst)
			b.n.Tuning.MultipartMin, b.n.Tuning.PartSize, b.n.Tuning.BufferedMax, b.n.Tuning.StreamBuffer = 2000, 1000, 500, 64
			b.job.Type, b.job.Verify = test.kind, test.verify
			b.pass()
			if b.mostUnderway != size || b.underway != 0 || b.totals.Failed != 0 {
				t.Errorf("at most %d of %d bytes under way, %d at the end; %+v", b.mostUnderway, size, b.underway, b.totals)
			}
		})
	}
}
