//go:build integration && linux

package chaos_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/test/driver"
)

// perform carries out an operation on a whole cluster. It then starts a machine in place of each
// one that is gone and does not wait for those, so the next faults hit a cluster that is growing.
func (w *world) perform(t *testing.T, e event) {
	t.Helper()
	w.awaitWhole(t)
	var witness string
	if e.do.destroysMachines() {
		witness = w.finishWitness(t, e)
	}
	began, r := time.Now(), w.random(e.String())
	t.Logf("%s %v", began.Format(time.TimeOnly), e)
	// The node of the event comes first.
	all, order := w.nodes, slices.Concat(w.nodes[e.node:], w.nodes[:e.node])
	switch e.do {
	case leaveOne:
		w.leave(t, r, order[0])
	case leaveTwo:
		w.leave(t, r, order[:2]...)
	case scaleDown:
		for _, n := range order[1:] {
			w.leave(t, r, n)
		}
	case stopDown:
		w.stopAllButOne(t, r, order, w.finishWitness(t, e))
	case powerDown:
		w.signalAll(t, r, order)
	case rollover:
		w.rollOver(t, order)
		all = w.nodes
	case restore:
		w.restoreSnapshot(t, r, order)
	case recovery:
		w.recoverRaft(t, r, order)
	case restartLift:
		w.liftAfterRestart(t, order)
	case stayDead:
		w.causeNodeDead(t, order)
	case loseQuorum:
		w.causeNoLeader(t, order)
	case stayFull:
		w.causeDiskLow(t, order[0])
	}
	if e.do.destroysMachines() {
		w.judgeWitness(t, witness, e.do)
		w.singleCopies = w.singleCopies || len(w.nodes) == 1
	}
	w.setNodes(all)
	w.supervise(t)
	w.performed[e.do]++
	t.Logf("%s %s took %v", time.Now().Format(time.TimeOnly), e.do, time.Since(began).Round(time.Second/10))
}

// logPerformed prints how often each operation took place, and the number of faults.
func (w *world) logPerformed(t *testing.T) {
	var counts []string
	listed, faults := append([]fault{limited}, allOperations...), 0
	for _, do := range listed {
		counts = append(counts, fmt.Sprintf("%s: %d", do, w.performed[do]))
	}
	for do, n := range w.performed {
		if !slices.Contains(listed, do) {
			faults += n
		}
	}
	t.Logf("seed %d performed: %s; faults: %d", w.seed, strings.Join(counts, "; "), faults)
}

// leave runs node leave on the given nodes at the same time, and destroys their machines as soon
// as they have exited. One time in three, a remaining node crashes and restarts meanwhile.
func (w *world) leave(t *testing.T, r *rand.Rand, leaving ...*node) {
	t.Helper()
	remaining := slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return slices.Contains(leaving, n) })
	ctx, cancel := context.WithTimeout(t.Context(), longest)
	var commands sync.WaitGroup
	defer commands.Wait()
	defer cancel()
	for _, n := range leaving {
		commands.Go(func() {
			// A leave may be refused or canceled while there is no leader, or a peer is down.
			for n.proc.Running() {
				_, err := runProgram(ctx, n.host.Prefix(), "node", "leave", "--yes", "--data", n.data)
				if err == nil || !tick.Sleep(ctx, poll) {
					return
				}
				t.Logf("%s: %v", n.name, err)
			}
		})
	}
	if r.IntN(3) == 0 {
		tick.Sleep(ctx, time.Duration(r.Int64N(int64(time.Second))))
		w.crashAndRestart(t, pick(r, remaining...))
	}
	for _, n := range leaving {
		n.awaitCleanExit(t)
	}
	commands.Wait()
	w.setNodes(remaining)
	w.discard(t, leaving...)
}

// stopAllButOne runs node stop on one node after another, while the watching job gives them a reason to
// yield their votes. The first node must then run a job alone, and have the records of the witness job.
// A remaining node may crash and restart between two stops, or during one.
func (w *world) stopAllButOne(t *testing.T, r *rand.Rand, order []*node, witness string) {
	t.Helper()
	w.singleCopies = true
	ctx, cancel := context.WithCancel(t.Context())
	var commands sync.WaitGroup
	defer commands.Wait()
	defer cancel()
	mayHalt := false
	for last := len(order) - 1; last > 0; last-- {
		stopping, remaining := order[last], order[:last]
		w.setNodes(remaining)
		commands.Go(func() { stopping.stopByCommand(ctx) })
		crash := r.IntN(6)
		if crash == 0 {
			tick.Sleep(t.Context(), time.Duration(r.Int64N(int64(3*time.Second))))
			w.crashAndRestart(t, pick(r, remaining...))
			mayHalt = true // The stopping node does not wait for one that gossip has declared dead.
		}
		stopping.awaitCleanExit(t)
		if crash == 1 && !mayHalt {
			bystander := pick(r, remaining...)
			w.crashAndRestart(t, bystander)
			w.awaitReady(t, bystander)
		}
	}
	if mayHalt {
		return
	}
	id := "alone-" + witness
	w.addAt(t, order[0], w.probeJob(id))
	w.awaitSuccess(t, order[0], id, "the last node runs a job alone")
	w.judgeWitness(t, witness, stopDown)
}

// stopByCommand runs node stop until the node has exited. The command fails while the node is starting.
func (n *node) stopByCommand(ctx context.Context) {
	for n.proc.Running() {
		_, err := runProgram(ctx, n.host.Prefix(), "node", "stop", "--data", n.data)
		if err == nil || !tick.Sleep(ctx, poll) {
			return
		}
	}
}

func (w *world) crashAndRestart(t *testing.T, n *node) {
	t.Helper()
	t.Logf("%s crashes", n.name)
	n.kill(t)
	n.start(t)
}

// rollOver replaces the machines one after the other, as an autoscaler does: it starts a new one,
// sends SIGTERM to an old one as soon as the new one is ready, and goes on without a pause.
func (w *world) rollOver(t *testing.T, order []*node) {
	t.Helper()
	for _, old := range order {
		fresh, nodes := w.spare, slices.Clone(w.nodes)
		w.setNodes(append(slices.Clone(nodes), fresh))
		w.awaitReady(t, fresh)
		old.signal(t, syscall.SIGTERM)
		old.awaitCleanExit(t)
		place := slices.Index(nodes, old)
		nodes[place], fresh.peers[place], w.spare = fresh, fresh.host, old
		w.setNodes(nodes)
		w.checkVoteMoved(t, old)
		w.discard(t, old)
	}
	w.awaitWhole(t)
}

// checkVoteMoved checks that a node that has just stopped no longer votes. The check must not wait,
// because the leader soon takes the vote by itself. Followers may lag, so one witness is enough.
func (w *world) checkVoteMoved(t *testing.T, stopped *node) {
	t.Helper()
	var errs []error
	for _, n := range w.nodes {
		err := w.call(t.Context(), n, func(ctx context.Context, c *caller) error {
			m, err := c.Machines(ctx)
			if err == nil && slices.ContainsFunc(m.Nodes, func(m client.Machine) bool { return m.ID == stopped.id && votes(m) }) {
				return fmt.Errorf("it sees %+v", m.Nodes)
			}
			return err
		})
		if err == nil {
			return
		}
		errs = append(errs, err)
	}
	t.Fatalf(finding+" %s exited after SIGTERM and kept its vote, although a new node was ready:\n%v",
		stopped.machineName(), errors.Join(errs...))
}

func (w *world) awaitReady(t *testing.T, n *node) {
	t.Helper()
	w.awaitNode(t, n, n.name+" is ready", func(ctx context.Context, c *caller) error {
		_, err := c.do(ctx, request{method: http.MethodGet, path: "/readyz"})
		return err
	})
}

// awaitCleanExit waits until the node has exited, and requires exit code 0.
func (n *node) awaitCleanExit(t *testing.T) {
	t.Helper()
	n.awaitExit(t)
	if !n.proc.State().Success() {
		t.Fatalf(finding+" %s ended with %v, want exit code 0\n%s", n.name, n.proc.State(), n.said(t))
	}
}

// runProgram runs the program under test and returns its standard output. The prefix, which may be
// nil, selects the host.
func runProgram(ctx context.Context, prefix []string, args ...string) ([]byte, error) {
	return driver.Program{Path: program, Wrap: prefix}.Output(ctx, args...)
}

// ctl runs brigade ctl against the node.
func (c *caller) ctl(ctx context.Context, args ...string) ([]byte, error) {
	return runProgram(ctx, nil, append([]string{"ctl", "--addr", c.door, "--token-file", c.tokenFile}, args...)...)
}

// exitCode returns the exit code behind an error of runProgram, or -1 if the program did not exit.
func exitCode(err error) int {
	var exit *exec.ExitError
	switch {
	case err == nil:
		return 0
	case errors.As(err, &exit):
		return exit.ExitCode()
	}
	return -1
}
