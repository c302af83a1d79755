package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/cluster/rpc"
)

// SetKeys changes the cluster keys. The first key is used from now on, and all of them are
// accepted. Connections authenticated with any other key are closed immediately. After an error,
// the call can be repeated to finish the change.
func (n *Node) SetKeys(keys []keyring.Key) error {
	net := n.net
	if net == nil {
		return errors.New("a standalone node has no cluster key")
	}
	id, err := keyring.NewPeerIdentity(keys, net.nodeID)
	if err != nil {
		return err
	}
	if err := net.gossip.setKeys(keyring.GossipKeys(keys)); err != nil {
		return err
	}
	net.rpc.SetIdentity(id)
	return nil
}

// setKeys changes the gossip keys. The first key encrypts, and all of them decrypt.
func (g *gossip) setKeys(keys [][]byte) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.conf.keys = keys
	if g.list == nil {
		return nil
	}
	for _, k := range keys {
		if err := g.ring.AddKey(k); err != nil {
			return fmt.Errorf("add gossip key: %w", err)
		}
	}
	if err := g.ring.UseKey(keys[0]); err != nil {
		return fmt.Errorf("use gossip key: %w", err)
	}
	for _, k := range slices.Clone(g.ring.GetKeys()) {
		if slices.ContainsFunc(keys, func(valid []byte) bool { return bytes.Equal(valid, k) }) {
			continue
		}
		if err := g.ring.RemoveKey(k); err != nil {
			return fmt.Errorf("remove gossip key: %w", err)
		}
	}
	return nil
}

// tryNextKey makes gossip encrypt with the next valid key, until setKeys is called. An isolated
// node may be using the wrong key because it was down during a rotation.
func (g *gossip) tryNextKey() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.list == nil || len(g.conf.keys) < 2 {
		return nil
	}
	used := slices.IndexFunc(g.conf.keys, func(k []byte) bool { return bytes.Equal(k, g.ring.GetPrimaryKey()) })
	if err := g.ring.UseKey(g.conf.keys[(used+1)%len(g.conf.keys)]); err != nil {
		return fmt.Errorf("switch to the next gossip key: %w", err)
	}
	return nil
}

// warnIfKeyOutdated probes the peer ports of known members that gossip cannot reach, and logs a
// warning if one of them rejects this node's key.
func (n *network) warnIfKeyOutdated(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, rpc.DialTimeout)
	defer cancel()
	for _, m := range n.table.all() {
		if m.Self || m.Alive || m.Leaving || m.Peer == "" {
			continue
		}
		if err := n.rpc.Probe(ctx, m.ID); errors.Is(err, keyring.ErrNoKey) {
			n.log.Warn("the cluster key has been rotated and this node does not have the new one; add it to this "+
				"node's key file and restart the node, or delete its managed.key and start it with --join and a new invitation",
				"this_node_has", strings.Join(n.rpc.KeyIDs(), " "), "node", m.ID, "error", err)
			return
		}
	}
}
