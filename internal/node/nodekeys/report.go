package nodekeys

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/rpc"
	"github.com/bucketbrigade/brigade/internal/node/peers"
)

// Report describes a node's keys to other nodes.
type Report struct {
	Uses     string   `json:"uses"`
	Accepts  []string `json:"accepts"`
	Leftover []string `json:"leftover"`
	Problem  string   `json:"problem,omitempty"`
	Managed  bool     `json:"managed,omitempty"` // the key file is the ManagedFile
}

// Report rereads the key file and returns the status of this node's keys.
func (m *Manager) Report() Report {
	err := m.reload()
	m.mu.Lock()
	defer m.mu.Unlock()
	r := Report{Uses: m.valid[0].ID(), Accepts: IDs(m.valid), Leftover: []string{}, Problem: m.problem, Managed: m.isManaged()}
	for _, id := range m.inFile {
		if m.known.Keys.IsRetired(id) {
			r.Leftover = append(r.Leftover, id)
		}
	}
	switch {
	case err != nil:
		r.Problem = err.Error()
	case r.Problem == "" && m.known.Keys.Since != 0 && r.Uses != m.known.Keys.Current:
		r.Problem = "it does not have the cluster's current key " + m.known.Keys.Current + "; add it to its key file"
	}
	return r
}

// keysPath is the call that returns a node's Report.
const keysPath = "/keys"

// Reporter implements api.Keys.
type Reporter struct {
	keys    *Manager
	cluster *peers.Cluster
	self    string
}

// Connect serves this node's Report to the other nodes, and returns a Reporter that collects theirs.
func (m *Manager) Connect(c *peers.Cluster, self string) *Reporter {
	c.Handle(keysPath, func(w http.ResponseWriter, _ *http.Request) { c.Respond(w, m.Report()) })
	return &Reporter{keys: m, cluster: c, self: self}
}

// KeyNodes implements api.Keys.
func (r *Reporter) KeyNodes(ctx context.Context) []client.KeyNode {
	// A rotation does not wait for a temporary worker to return.
	members := slices.DeleteFunc(r.cluster.Peers(), func(m cluster.Member) bool { return m.Temporary && !m.Alive })
	nodes := make([]client.KeyNode, len(members))
	var calls sync.WaitGroup
	for i, member := range members {
		nodes[i] = client.KeyNode{
			ID: member.ID, Name: r.cluster.Names.Lookup(member.ID), Address: member.Peer, State: peers.StateOf(member),
			Accepts: []string{}, Leftover: []string{},
		}
		if member.Alive {
			calls.Go(func() { r.fetch(ctx, &nodes[i]) })
		}
	}
	calls.Wait()
	return nodes
}

// fetch fills in a node's keys from its Report.
func (r *Reporter) fetch(ctx context.Context, node *client.KeyNode) {
	var got Report
	if node.ID == r.self {
		got = r.keys.Report()
	} else {
		ctx, cancel := context.WithTimeout(ctx, peers.CallTimeout)
		defer cancel()
		var refusal *rpc.Error
		switch err := r.cluster.Call(ctx, node.ID, keysPath, struct{}{}, &got); {
		case errors.As(err, &refusal):
			node.Problem = "it runs a version that does not support key rotation; upgrade it first"
			return
		case err != nil:
			r.keys.log.Debug("cannot get a node's key status", "node", node.ID, "error", err)
			node.State = client.Suspect
			return
		}
	}
	node.Uses, node.Accepts, node.Leftover, node.Problem = got.Uses, got.Accepts, got.Leftover, got.Problem
	node.Managed = got.Managed
}
