//go:build integration && linux

package chaos_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
)

// Bandwidths in bits a second.
const (
	narrowLine = 500_000
	wideLine   = 1_000_000_000 // as good as no limit
)

// cutPower kills nodes at the same moment, and their disks forget what was not synced.
func cutPower(t *testing.T, nodes ...*node) {
	t.Helper()
	for _, n := range nodes {
		n.signal(t, syscall.SIGSTOP)
	}
	for _, n := range nodes {
		n.kill(t)
		n.disk.LosePower(t)
	}
}

// wipe takes a machine away. One with an empty disk comes in its place, every other time at another address.
func (w *world) wipe(t *testing.T, n *node) {
	t.Helper()
	w.awaitWhole(t)
	if w.singleCopies { // Those records are as exposed as after a wipe.
		w.singleCopies = false
		w.wipes.Add(1)
	}
	// Records have two copies, so those of a pass are sure to survive one machine, not two.
	w.await(t, "every job has ended a pass since the last machine was replaced", func(context.Context) error {
		for _, j := range w.jobs {
			if j.wipesBefore.Load() < w.wipes.Load() {
				return fmt.Errorf("%s has not", j.id)
			}
		}
		return nil
	})
	w.wiped = n.id
	w.discard(t, n)
	w.wipes.Add(1)
	if earlier := w.performed[replace]; earlier%2 == 0 && earlier < 150 {
		n.host.SetAddress(t, 101+earlier)
	}
}

// discard destroys machines for good. Each one's host is left with an empty disk.
func (w *world) discard(t *testing.T, nodes ...*node) {
	t.Helper()
	for _, n := range nodes {
		n.kill(t)
		w.destroyed.Store(n.id, true)
		n.disk.Format(t)
		n.disks++
		n.id = ""
	}
}

func (w *world) isDestroyed(id string) bool {
	_, ok := w.destroyed.Load(id)
	return ok
}

// removeDestroyed runs node rm for the destroyed machines that are still members. Until then the
// leader rightly keeps goroutines for them.
func (w *world) removeDestroyed(t *testing.T) {
	t.Helper()
	w.awaitNode(t, w.nodes[0], "the destroyed machines are removed", func(ctx context.Context, c *caller) error {
		m, err := c.Machines(ctx)
		if err != nil {
			return err
		}
		for _, other := range m.Nodes {
			if w.isDestroyed(other.ID) && other.State != client.Left {
				_, err := c.RemoveMachine(ctx, other.ID)
				return errors.Join(fmt.Errorf("%s is still listed as %s", other.Name, other.State), err)
			}
		}
		return nil
	})
}

func votes(m client.Machine) bool { return m.Role == "voter" || m.Role == "leader" }

// awaitWhole waits until every node sees a leader, and the votes are with the nodes that run and no others.
func (w *world) awaitWhole(t *testing.T) {
	t.Helper()
	w.awaitEach(t, "the cluster is whole", func(ctx context.Context, n *node, c *caller) error {
		self, err := c.Self(ctx)
		if err != nil {
			return err
		}
		n.id = self.ID
		m, err := c.Machines(ctx)
		if err != nil {
			return err
		}
		voters, alive := 0, 0
		for _, other := range m.Nodes {
			if votes(other) {
				if other.ID == w.wiped { // left alone it would keep its vote for two minutes
					_, err := c.RemoveMachine(ctx, other.ID)
					return errors.Join(errors.New("the replaced machine has a vote"), err)
				}
				voters++
				if other.State == "alive" && other.Disk == "" {
					alive++
				}
			}
		}
		if m.Stale || m.Leader == "" || voters != len(w.nodes) || alive != voters {
			return fmt.Errorf("it sees %+v", *m)
		}
		return nil
	})
}

// upgrade stops the node in order and starts it with the program that is tested.
func (n *node) upgrade(t *testing.T) {
	t.Helper()
	n.program = program
	if !n.proc.Running() {
		return // it is started later
	}
	n.signal(t, syscall.SIGTERM)
	n.signal(t, syscall.SIGCONT)
	n.awaitExit(t)
	n.start(t)
}

func (n *node) awaitExit(t *testing.T) {
	t.Helper()
	select {
	case <-n.proc.Done():
		n.ended = true
	case <-time.After(longest):
		t.Fatalf(finding+" %s did not exit within %v", n.name, longest)
	}
}

// clone starts a node on the last host with a copy of a running one's folder, as somebody does who clones machines. The copy has to give up.
func (w *world) clone(t *testing.T, n *node) {
	t.Helper()
	w.awaitWhole(t)
	dir := t.TempDir()
	c := &node{name: n.name + "-copy", data: filepath.Join(dir, "data"), log: filepath.Join(dir, "log"), program: n.program,
		host: w.cloneHost, key: n.key, peers: n.peers, site: n.site}
	n.freeze(t)
	execute(t, "cp", "-a", n.data, c.data)
	n.signal(t, syscall.SIGCONT)
	c.start(t)
	defer c.close(t)
	c.awaitExit(t)
	if !strings.Contains(c.said(t), "one of the two data directories is a copy") {
		t.Errorf(finding+" %s exited without reporting that its data directory is a copy", c.name)
	}
}
