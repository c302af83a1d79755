package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

const (
	// proofGap is the minimum delay between leadership checks. It is multiplied by the number of
	// members.
	proofGap    = 4 * time.Millisecond
	maxProofGap = time.Second

	appliedPollInterval = 20 * time.Millisecond
)

// Verify confirms that this node is still the leader and is supported by a majority. Raft's own
// check also counts responses from non-voters, so if there are any, Verify waits for a committed
// entry instead.
func (n *Node) Verify(ctx context.Context) error {
	servers, err := n.Servers()
	if err != nil {
		return fmt.Errorf("verify leader: %w", err)
	}
	if !slices.ContainsFunc(servers, func(s Server) bool { return !s.Voter }) {
		_, err = await(ctx, n, "verification", func() raft.Future { return n.raft.VerifyLeader() })
	} else {
		err = n.proofs.wait(ctx, n.Barrier, min(maxProofGap, time.Duration(len(n.Members()))*proofGap))
	}
	if err != nil {
		return fmt.Errorf("verify leader: %w", err)
	}
	return nil
}

// proofs batches leadership checks. A check, called a proof, succeeds when a log entry is
// committed, so one entry can serve all waiting callers. An entry that is committed for any other
// reason works too. The batching delay grows with the number of members, so an idle cluster writes
// very little. The zero value is ready to use.
type proofs struct {
	mu      sync.Mutex
	next    *proof    // the proof for which no entry has been proposed yet
	began   time.Time // when the last proof was taken
	waiting int
}

// proof is the shared result of one leadership check. The goroutine that takes it must call end
// exactly once.
type proof struct {
	done chan struct{}
	err  error
}

func (p *proof) end(err error) {
	p.err = err
	close(p.done)
}

// wait returns once an entry proposed after the call has been committed.
func (p *proofs) wait(ctx context.Context, commit func(context.Context) error, gap time.Duration) error {
	p.mu.Lock()
	mine := p.next
	if mine == nil {
		mine = &proof{done: make(chan struct{})}
		p.next = mine
		time.AfterFunc(time.Until(p.began.Add(gap)), func() {
			if p.take(mine) != nil {
				mine.commit(commit)
			}
		})
	}
	p.waiting++
	p.mu.Unlock()
	defer func() {
		p.mu.Lock()
		p.waiting--
		p.mu.Unlock()
	}()
	select {
	case <-mine.done:
		return mine.err
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", ErrUnknownOutcome, ctx.Err())
	}
}

// take claims the pending proof for a caller that is about to propose an entry, and returns nil if
// there is none. The caller must end the proof. Callers that start waiting later get a new one. If
// the parameter only is not nil, take succeeds only if that proof is the pending one.
func (p *proofs) take(only *proof) *proof {
	p.mu.Lock()
	defer p.mu.Unlock()
	taken := p.next
	if taken == nil || only != nil && only != taken {
		return nil
	}
	p.next, p.began = nil, time.Now()
	return taken
}

// commit proposes a dedicated entry and ends the proof with the result.
func (p *proof) commit(commit func(context.Context) error) {
	ctx, cancel := context.WithTimeout(context.Background(), defaultStuckAfter)
	defer cancel()
	p.end(commit(ctx))
}

// UpToDate waits until this node has applied everything that the leader had applied at the time of
// the call. Callers need this before they delete data that the state does not reference. It fails
// if there is no leader or ctx ends.
func (n *Node) UpToDate(ctx context.Context) error {
	leader := n.LeaderID()
	if leader == "" {
		return errNoLeader
	}
	if leader == n.net.nodeID {
		return n.Verify(ctx)
	}
	var status memberStatus
	if err := n.Call(ctx, leader, statusPath, struct{}{}, &status); err != nil {
		return fmt.Errorf("query the leader: %w", err)
	}
	for range tick.NowAndEvery(ctx, appliedPollInterval) {
		if n.raft.AppliedIndex() >= status.Applied {
			return nil
		}
	}
	return fmt.Errorf("this node has applied index %d, but the leader is at %d", n.raft.AppliedIndex(), status.Applied)
}
