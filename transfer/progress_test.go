package transfer

import (
	"errors"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Underway implements InFlightCommitter.
func (l *benchLedger) Underway(d InFlight) {
	l.mu.Lock()
	defer l.mu.Unlock()
	u, most := l.underway.Add(d), l.mostUnderway
	l.underway, l.takenBack = u, l.takenBack+max(0, -d.Worked)
	l.mostUnderway = InFlight{
		Worked: max(most.Worked, u.Worked), Unsized: max(most.Unsized, u.Unsized), UnsizedBytes: max(most.UnsizedBytes, u.UnsizedBytes),
		Redo: max(most.Redo, u.Redo), RedoBytes: max(most.RedoBytes, u.RedoBytes),
	}
}

const followedSize = 10_000

// following is a bench whose source has one object that is large by its measure.
func following(t *testing.T, dst store.Destination) (*bench, *memstore.Store) {
	src := memstore.NewDisk()
	src.Set("k", content(followedSize, 4))
	b := newBench(t, src, dst)
	b.n.Tuning.MultipartMin, b.n.Tuning.PartSize, b.n.Tuning.BufferedMax, b.n.Tuning.StreamBuffer = 2000, 1000, 500, 64
	return b, src.Store
}

func (b *bench) followed(want InFlight) {
	b.t.Helper()
	if b.mostUnderway != want || b.underway != (InFlight{}) {
		b.t.Errorf("at most %+v under way, want %+v; at the end %+v", b.mostUnderway, want, b.underway)
	}
}

// TestLargeObjectsAreFollowed: whichever way an object takes, it is seen to arrive before it is done, once, and no more afterwards.
func TestLargeObjectsAreFollowed(t *testing.T) {
	for name, test := range map[string]struct {
		dst          store.Destination
		kind, verify string
	}{
		"in one piece":      {memstore.New(), "copy", "checksum"},
		"in parts":          {memstore.Multipart{Store: memstore.New()}, "copy", "checksum"},
		"to a disk":         {memstore.NewDisk(), "copy", "checksum"},
		"both sides read":   {memstore.New(), "verify", "reread"},
		"the source summed": {memstore.New(), "verify", "checksum"},
	} {
		t.Run(name, func(t *testing.T) {
			if test.kind == "verify" {
				test.dst.(testStore).Mem().Set("k", content(followedSize, 4))
			}
			b, _ := following(t, test.dst)
			b.job.Type, b.job.Verify = test.kind, test.verify
			b.pass()
			b.followed(InFlight{Worked: followedSize})
		})
	}
}

// TestListedObjectsTellTheirSize as soon as they are looked at.
func TestListedObjectsTellTheirSize(t *testing.T) {
	b, src := following(t, memstore.New())
	task := b.named(src)
	if done, err := b.one(&task); !done || err != nil {
		t.Fatalf("one() = %v, %v, want true, nil", done, err)
	}
	b.followed(InFlight{Worked: followedSize, Unsized: 1, UnsizedBytes: followedSize})
}

// TestRetryTellsWhatIsLeft: its objects are counted already, as failed.
func TestRetryTellsWhatIsLeft(t *testing.T) {
	dst := memstore.New()
	dst.Fail(memstore.Fault{Op: "put", Err: &store.Error{Op: "put", Class: store.Permanent, Err: errors.New("refused")}})
	b, _ := following(t, dst)
	b.pass()
	b.retry()
	b.followed(InFlight{Worked: followedSize, Redo: 1, RedoBytes: followedSize})
}

// TestFailedAttemptsAreNoProgress: what is sent again is taken back first, or the object would be whole long before it is.
func TestFailedAttemptsAreNoProgress(t *testing.T) {
	reset := &store.Error{Op: "put", Class: store.Transient, Err: errors.New("reset")}
	for name, dst := range map[string]store.Destination{"in one piece": memstore.New(), "in parts": memstore.Multipart{Store: memstore.New()}} {
		t.Run(name, func(t *testing.T) {
			b, src := following(t, dst)
			if parts, ok := dst.(memstore.Multipart); ok {
				parts.Fail(memstore.Fault{Op: "part", Late: true, Err: reset})
			} else {
				src.Fail(memstore.Fault{Op: "open", Body: true, At: 500, Err: reset})
			}
			b.pass()
			if sent := b.n.Meter.BytesWritten.Load(); sent <= followedSize || b.takenBack != sent {
				t.Errorf("%d bytes were sent of %d, and %d taken back", sent, followedSize, b.takenBack)
			}
		})
	}
}
