//go:build integration && linux

package chaos_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

// signalAll sends SIGTERM to all nodes some seconds apart, as a UPS does, and starts a random subset again.
// A majority must elect a leader by itself. A minority gets the nodes that its status asks for.
func (w *world) signalAll(t *testing.T, r *rand.Rand, order []*node) {
	t.Helper()
	w.singleCopies = true
	for _, n := range order {
		n.signal(t, syscall.SIGTERM)
		tick.Sleep(t.Context(), time.Duration(r.Int64N(int64(5*time.Second))))
	}
	for _, n := range order {
		n.awaitCleanExit(t)
	}
	shuffled := slices.Clone(order)
	r.Shuffle(len(shuffled), func(i, j int) { shuffled[i], shuffled[j] = shuffled[j], shuffled[i] })
	count, majority := 1+r.IntN(len(order)), len(order)/2+1
	started, down := shuffled[:count], shuffled[count:]
	w.setNodes(started)
	w.supervise(t)
	if count < majority {
		w.setNodes(slices.Concat(started, w.awaitAdvice(t, started[0], majority-count, down)))
	}
	for _, n := range w.nodes {
		w.awaitReady(t, n)
	}
}

// awaitAdvice waits until the status of n asks for the given number of nodes, and shows no failure tolerance.
// It returns that many of the named nodes, in the order of down.
func (w *world) awaitAdvice(t *testing.T, n *node, needed int, down []*node) (advised []*node) {
	t.Helper()
	w.await(t, fmt.Sprintf("the status asks for %d nodes", needed), func(ctx context.Context) error {
		// Without a leader, a node accepts only the token in its data directory.
		out, err := runProgram(ctx, n.host.Prefix(), "ctl", "status", "--machine", "--json", "--data", n.data)
		if err != nil {
			return err
		}
		var m client.Machines
		if err := json.Unmarshal(out, &m); err != nil {
			return err
		}
		if m.Halt == nil || m.Halt.Needed != needed || m.FailureTolerance != nil {
			return fmt.Errorf("it is %s", out)
		}
		advised = slices.DeleteFunc(slices.Clone(down), func(n *node) bool {
			return !slices.ContainsFunc(m.Halt.Down, func(named client.HaltedNode) bool { return named.ID == n.id })
		})
		if len(advised) < needed {
			return fmt.Errorf("it names too few of the stopped nodes: %s", out)
		}
		return nil
	})
	return advised[:needed]
}
