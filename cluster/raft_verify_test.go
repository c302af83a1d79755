package cluster

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/busy"
)

// TestNonvotersProveNothing leaves a leader of three voters with a nonvoter only.
func TestNonvotersProveNothing(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a", "b", "c", "d")
	c.voters(3, 4)
	leader := c.leader() // which has verified that it is
	servers, err := leader.Servers()
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range servers {
		if s.Voter && s.ID != leader.name {
			c.wires.isolate(s.ID, true)
		}
	}
	for leader.IsLeader() {
		if err := leader.Verify(deadline(t)); err == nil {
			t.Error("it has no voter behind it, and is said to lead")
		}
	}
}

// TestOneProofForAll has many ask while an entry is on its way.
func TestOneProofForAll(t *testing.T) {
	t.Parallel()
	const callers = 100
	var p proofs
	var commits atomic.Int32
	first, release := make(chan struct{}), make(chan struct{})
	commit := func(context.Context) error {
		if commits.Add(1) == 1 {
			close(first)
			<-release
		}
		return nil
	}
	var all sync.WaitGroup
	ask := func() {
		if err := p.wait(deadline(t), commit, 0); err != nil {
			t.Error(err)
		}
	}
	all.Go(ask)
	<-first
	p.mu.Lock()
	p.began = time.Now().Add(time.Hour) // the next entry is far away: all who ask now wait for the same
	p.mu.Unlock()
	for range callers {
		all.Go(ask)
	}
	eventually(t, "all wait", func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return p.waiting == callers+1
	})
	taken := p.take(nil) // by an entry that is proposed for another reason
	close(release)
	taken.commit(commit)
	all.Wait()
	if n := commits.Load(); n != 2 {
		t.Errorf("%d entries for %d callers", n, callers+1)
	}
}

// TestProofOfAFailure tells all who wait, and gives up with their contexts.
func TestProofOfAFailure(t *testing.T) {
	t.Parallel()
	var p proofs
	lost := errors.New("lost")
	if err := p.wait(deadline(t), func(context.Context) error { return lost }, 0); !errors.Is(err, lost) {
		t.Errorf("wait() = %v, want %v", err, lost)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := p.wait(ctx, func(context.Context) error { return nil }, time.Hour); !errors.Is(err, ErrUnknownOutcome) {
		t.Errorf("wait() = %v, want ErrUnknownOutcome", err)
	}
}
