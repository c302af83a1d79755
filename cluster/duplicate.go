package cluster

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/cluster/rpc"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

const (
	instancePath = "/cluster/instance"
	// duplicateCheckTimeout limits how long the node searches for a duplicate before it starts
	// voting.
	duplicateCheckTimeout = 2 * time.Second
	// lastAddressTimeout limits the wait for a slow process at this node's previous address.
	lastAddressTimeout = 30 * time.Second
	maxSuspects        = 16 // maximum number of suspected duplicates waiting to be checked
)

// ErrCopied stops a process that runs with the same node ID as another. Two such processes would
// give one node two votes, and could both become leader.
var ErrCopied = errors.New("another process is running with this node's ID because one of the two data directories is a copy; " +
	"stop the duplicate and restart it with an empty data directory")

// instance describes a process that runs a node. Processes with the same node ID have different
// tokens.
type instance struct {
	Token string `json:"token"`           // generated randomly at each start
	Start uint64 `json:"start"`           // the start counter from the data directory
	Votes bool   `json:"votes,omitempty"` // set once Raft is running, so the process may have voted
}

// yields reports whether this process must exit in favor of another with the same node ID. A
// process that has not voted yet yields to one that may have. Otherwise the one with the higher
// start counter yields, because it was started from a copy of the data directory. Processes of the
// first release have no token and are ignored.
func (i instance) yields(other instance) bool {
	switch {
	case other.Token == "" || other.Token == i.Token:
		return false
	case i.Votes != other.Votes:
		return other.Votes
	case i.Start != other.Start:
		return i.Start > other.Start
	}
	return i.Token > other.Token
}

// duplicateDetector finds other processes that run with this node's ID. Gossip also reports this
// node's own earlier processes, which have different tokens too, so a suspect counts as a duplicate
// only if it responds to a call.
type duplicateDetector struct {
	net      *network
	token    string
	votes    atomic.Bool
	suspects chan string // peer addresses of suspected duplicates

	// lastAddress is this node's peer address before the restart, or "". If the data directory is a
	// copy, the original process is found at that address. It is set before the network starts.
	lastAddress string
}

func newDuplicateDetector(n *network) *duplicateDetector {
	return &duplicateDetector{net: n, token: rand.Text()[:16], suspects: make(chan string, maxSuspects)}
}

func (t *duplicateDetector) self() instance {
	return instance{Token: t.token, Start: t.net.gossip.currentStart(), Votes: t.votes.Load()}
}

// noteSuspect queues a check of a process that gossip reports with this node's ID. It never blocks.
func (t *duplicateDetector) noteSuspect(m Member) {
	if m.Token == "" || m.Token == t.token {
		return
	}
	select {
	case t.suspects <- m.Peer:
	default: // Gossip will report the process again.
	}
}

// checkAtStart searches for a duplicate before this node may vote. It tries the node's last
// address, and then any address reported by the nodes that respond in time.
func (t *duplicateDetector) checkAtStart(ctx context.Context) error {
	if err := t.checkLastAddress(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, duplicateCheckTimeout)
	defer cancel()
	joined := make(chan struct{})
	t.net.run(func(life context.Context) {
		defer close(joined)
		if err := t.net.rejoinOnce(life, false); err != nil {
			t.net.log.Debug("some nodes did not respond at startup", "reason", err)
		}
	})
	for joined != nil || len(t.suspects) > 0 {
		var err error
		select {
		case peer := <-t.suspects:
			err = t.check(ctx, peer, duplicateCheckTimeout)
		case <-joined:
			joined = nil
		case <-ctx.Done():
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkLastAddress checks the node's previous address before this process announces itself. If
// anything accepts the connection, it waits up to lastAddressTimeout for a response. Otherwise a
// duplicate that starts while the original process is busy would take over its session at the
// leader, and both would exit.
func (t *duplicateDetector) checkLastAddress(ctx context.Context) error {
	home := t.lastAddress
	if !t.isOtherAddress(home) {
		return nil
	}
	dialing, cancel := context.WithTimeout(ctx, duplicateCheckTimeout)
	defer cancel()
	conn, err := t.net.gossip.conf.dial(dialing, "tcp", home)
	if err != nil {
		return nil // Nothing is listening at the old address.
	}
	conn.Close()
	for range lastAddressTimeout / rpc.DialTimeout {
		began := time.Now()
		if err := t.check(ctx, home, rpc.DialTimeout); err != nil || time.Since(began) < rpc.DialTimeout {
			return err
		}
	}
	return nil
}

func (t *duplicateDetector) isOtherAddress(peer string) bool {
	own, _ := t.net.table.get(t.net.nodeID)
	return peer != "" && peer != own.Peer
}

// watch keeps checking for duplicates while the node runs, and calls the function end if this
// process must exit.
func (t *duplicateDetector) watch(ctx context.Context, end func(error)) {
	tick := time.NewTicker(t.net.conf.Timing.Rejoin)
	defer tick.Stop()
	for {
		peer := ""
		select {
		case <-ctx.Done():
			return
		case peer = <-t.suspects:
		case <-tick.C:
			peer = t.lastAddress
		}
		if err := t.check(ctx, peer, duplicateCheckTimeout); err != nil {
			end(err)
			return
		}
	}
}

// check queries the process at the given peer address that has this node's ID. It returns ErrCopied
// if this process must exit.
func (t *duplicateDetector) check(ctx context.Context, peer string, timeout time.Duration) error {
	if !t.isOtherAddress(peer) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	other, err := t.queryInstance(ctx, t.net.nodeID, peer)
	if err != nil {
		// The address belonged to an earlier process of this node, or the first release runs there.
		return nil
	}
	self := t.self()
	if self.yields(other) {
		return fmt.Errorf("node %s at %s: %w", t.net.nodeID, peer, ErrCopied)
	}
	if other.Token != "" && other.Token != self.Token {
		t.net.log.Error("another process is running with this node's ID and must exit; its data directory is a copy", "node", t.net.nodeID, "address", peer)
	}
	return nil
}

func (t *duplicateDetector) queryInstance(ctx context.Context, nodeID, peer string) (other instance, err error) {
	resp, err := t.net.rpc.GetAt(ctx, nodeID, peer, instancePath)
	if err != nil {
		return other, fmt.Errorf("query node instance: %w", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return other, fmt.Errorf("query node instance: %s", resp.Status)
	}
	if err := json.NewDecoder(http.MaxBytesReader(nil, resp.Body, 1<<10)).Decode(&other); err != nil {
		return other, fmt.Errorf("query node instance: %w", err)
	}
	return other, nil
}

// serve handles the requests sent by queryInstance.
func (t *duplicateDetector) serve(w http.ResponseWriter, _ *http.Request) {
	rpc.LogWriteError(t.net.log, rpc.WriteJSON(w, http.StatusOK, t.self()))
}

// restoreDisplaced restores entries in the member table that were overwritten by a duplicate
// process. A process started from a copied data directory has a start counter one higher than the
// original's, so the table mistakes it for a restart. After the duplicate exits, the original would
// otherwise stay listed as dead, at the duplicate's address, for as long as it runs.
func (n *network) restoreDisplaced(ctx context.Context) {
	for range tick.Every(ctx, n.conf.Timing.Probe) {
		for _, life := range n.processes.Range {
			m := life.(Member)
			if later, _ := n.table.get(m.ID); !later.Alive && later.Start > m.Start && n.isRunning(ctx, m) && n.table.displace(later, m, time.Now()) {
				n.rpc.Drop(m.ID)
				n.log.Info("node is alive; the process that exited was a duplicate", "id", m.ID, "address", m.Gossip)
			}
		}
	}
}

// isRunning reports whether the exact process described by m still responds. Gossip keeps reporting
// a process as alive for a few seconds after it exits.
func (n *network) isRunning(ctx context.Context, m Member) bool {
	ctx, cancel := context.WithTimeout(ctx, duplicateCheckTimeout)
	defer cancel()
	other, err := n.duplicates.queryInstance(ctx, m.ID, m.Peer)
	return err == nil && other.Token == m.Token && other.Start == m.Start
}
