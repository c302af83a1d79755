package nodekeys

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/node/peers"
)

// The calls that distribute a new key. A node sends the key to the members, and never on request,
// so that holding the old key is not enough to obtain it unnoticed.
const (
	spreadPath   = "/keys/spread" // makes a node send its new key to the others
	offerPath    = "/keys/offer"  // carries the new key, as a line of a key file
	offerTimeout = 5 * time.Second
)

// Issuer implements api.Issuer.
type Issuer struct {
	keys    *Manager
	cluster *peers.Cluster
	machine *fsm.Machine
	self    string

	mu       sync.Mutex
	identity *keyring.APIIdentity // for the keys that were valid at the last use; nil before that
}

// NewIssuer returns the Issuer of the node with the ID self, and starts to serve the other nodes'
// calls.
func NewIssuer(keys *Manager, c *peers.Cluster, machine *fsm.Machine, self string) *Issuer {
	i := &Issuer{keys: keys, cluster: c, machine: machine, self: self}
	peers.Serve(c, spreadPath, func(ctx context.Context, _ struct{}) (struct{}, error) { return struct{}{}, i.spread(ctx) })
	peers.Serve(c, offerPath, func(_ context.Context, line []byte) (struct{}, error) {
		offered := keyring.ParseKeys(line)
		if len(offered) != 1 {
			return struct{}{}, keyring.ErrKeyFormat
		}
		return struct{}{}, keys.acceptKey(offered[0])
	})
	return i
}

// currentIdentity returns the certificates with which this node identifies itself to new nodes.
func (i *Issuer) currentIdentity() (*keyring.APIIdentity, error) {
	keys := i.keys.Valid()
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.identity == nil || !slices.Equal(i.identity.Keys, IDs(keys)) {
		id, err := keyring.NewAPIIdentity([]string{client.ServerName}, time.Now(), keys...)
		if err != nil {
			return nil, err
		}
		i.identity = id
	}
	return i.identity, nil
}

// Certificate returns the certificate for new nodes. Its chain leads to the CA of every invitation,
// also of one from before a rotation.
func (i *Issuer) Certificate() (*tls.Certificate, error) {
	id, err := i.currentIdentity()
	if err != nil {
		return nil, err
	}
	cert := id.Certificate
	i.machine.Read(func(s *fsm.State) { cert.Certificate = slices.Concat(cert.Certificate, s.AuthorityChain()) })
	return &cert, nil
}

// Authority implements api.Issuer.
func (i *Issuer) Authority() ([32]byte, error) {
	id, err := i.currentIdentity()
	if err != nil {
		return [32]byte{}, err
	}
	return id.Authority, nil
}

// JoinAddress implements api.Issuer. It omits the port if that is the default.
func (i *Issuer) JoinAddress(node string) string {
	members := i.cluster.Peers()
	at := slices.IndexFunc(members, func(m cluster.Member) bool { return m.ID == node && m.Alive && !m.Temporary })
	if at < 0 {
		at = slices.IndexFunc(members, func(m cluster.Member) bool { return m.Self })
	}
	m := members[at]
	host, _, _ := net.SplitHostPort(m.Peer)
	_, gossipPort, _ := net.SplitHostPort(m.Gossip)
	if host != "" && gossipPort == strconv.Itoa(cluster.DefaultGossipPort) {
		return host
	}
	return m.Peer
}

// KeyFile implements api.Issuer.
func (i *Issuer) KeyFile() (string, error) {
	valid := i.keys.Valid()
	own, wasStandalone, err := readOwnKey(i.keys.dataDir())
	if err != nil {
		return "", err
	}
	var current string
	var sealed int // values that only the standalone key opens
	i.machine.Read(func(s *fsm.State) {
		current = s.Keys().Current
		if wasStandalone && !slices.Contains(valid, own) {
			sealed = len(s.SealedWith(own.ID())) + len(s.RemotesSealedWith(own.ID())) + len(s.SettingsSealedWith(own.ID()))
		}
	})
	switch {
	case sealed > 0:
		return "", errors.New("the cluster is still re-encrypting the secrets that its first node stored while it was standalone")
	case current != "" && current != valid[0].ID():
		return "", errors.New("the leader does not use the cluster's current key yet")
	}
	return string(keyring.FormatKeys(valid...)), nil
}

// LinkAuthority implements api.Issuer. It returns no certificates for a key that was never a
// cluster key, such as a standalone node's.
func (i *Issuer) LinkAuthority(from, to string) ([][]byte, error) {
	valid := i.keys.Valid()
	old, next := slices.Index(IDs(valid), from), slices.Index(IDs(valid), to)
	if old < 0 || next < 0 {
		return nil, nil
	}
	return keyring.LinkAuthority(valid[old], valid[next])
}

// SpreadKey implements api.Issuer.
func (i *Issuer) SpreadKey(ctx context.Context, node string) error {
	if node == i.self {
		return i.spread(ctx)
	}
	return i.cluster.Call(ctx, node, spreadPath, struct{}{}, nil)
}

// spread sends this node's new key to the other live members.
func (i *Issuer) spread(ctx context.Context) error {
	key, err := i.keys.nextKey()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, offerTimeout)
	defer cancel()
	var calls sync.WaitGroup
	for _, m := range i.cluster.Peers() {
		if m.Self || !m.Alive || m.Leaving {
			continue
		}
		calls.Go(func() {
			// The switch is rejected unless the operator has chosen to continue without this node.
			if err := i.cluster.Call(ctx, m.ID, offerPath, keyring.FormatKeys(key), nil); err != nil {
				i.keys.log.Warn("cannot send the new cluster key", "node", m.ID, "key", key.ID(), "error", err)
			}
		})
	}
	calls.Wait()
	return nil
}
