package cluster

import (
	"os"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/busy"
)

// TestNoCopiesForANodeThatRestarts leaves the segments of a node alone that has just gone: it may come back with them.
func TestNoCopiesForANodeThatRestarts(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a", "b", "c")
	c.voters(3, 3)
	c.everybodySeesAll()
	s := spoolCluster{c.nodes[0].Node}
	gone := c.nodes[2]
	// On a busy machine, another node may seem dead for a moment. The times are fixed, so that waiting
	// for it does not let the grace period of the stopped node run out.
	before := time.Now()
	eventually(t, "it is settled with all nodes there", func() bool { return s.Settled(before) })
	c.stop(gone)
	eventually(t, "it is seen to be gone", func() bool { m, _ := c.nodes[0].net.table.get("c"); return !m.Alive })
	if s.Settled(before) {
		t.Error("settled though a member has just gone")
	}
	if !s.Settled(time.Now().Add(gone.conf.Network.Timing.FailedVoter)) {
		t.Error("not settled long after it has gone")
	}
	eventually(t, "it is settled once the node has left", func() bool {
		c.nodes[0].net.table.update("c", func(m *Member) { m.Leaving = true })
		return s.Settled(before)
	})
}

// TestSweepSparesWhatIsStoredAgain: old content that is put again is about to be named by a command.
func TestSweepSparesWhatIsStoredAgain(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a")
	s := c.spools()[0]
	name, err := s.Put(deadline(t), []byte("again"))
	if err != nil {
		t.Fatal(err)
	}
	old := time.Now().Add(-2 * time.Hour)
	if err := os.Chtimes(s.path(name), old, old); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Put(deadline(t), []byte("again")); err != nil {
		t.Fatal(err)
	}
	if n, err := s.Sweep(deadline(t), time.Now().Add(-time.Hour), func([32]byte) bool { return false }); n != 0 || err != nil {
		t.Errorf("Sweep() = %d, %v, want 0, nil", n, err)
	}
}
