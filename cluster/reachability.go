package cluster

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/cluster/rpc"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

// A host firewall usually lets a node call the others, but drops their calls. Each process therefore
// asks a few members to connect back to its ports, until all of them can.

const (
	portCheckPath    = "/cluster/check-ports"
	maxPortCheckers  = 4 // members that one round asks
	portProbeTimeout = 3 * time.Second
	// portResultTTL is how long a member remembers that it could not reach a node. A node that is
	// still running asks again before then.
	portResultTTL = time.Minute

	// The following are numbers of gossip probe intervals.
	unreachableRetryProbes = 2  // between checks while the node cannot take part
	degradedRetryProbes    = 60 // between checks while gossip has only one of its protocols
)

// portCheckRequest asks a member to connect to the ports that the caller announces in gossip.
type portCheckRequest struct {
	Start uint64 `json:"start"` // see Member.Start
}

// blockedPorts records which of a node's ports another node could not reach.
type blockedPorts struct {
	Peer      bool `json:"peer,omitempty"`
	GossipTCP bool `json:"gossip_tcp,omitempty"`
	GossipUDP bool `json:"gossip_udp,omitempty"`
}

func (b blockedPorts) none() bool { return b == blockedPorts{} }

// unreachable reports whether the node cannot be a reliable member. Gossip works with either protocol.
func (b blockedPorts) unreachable() bool { return b.Peer || b.GossipTCP && b.GossipUDP }

// describe lists the blocked ports of m, as in "10.0.0.3:7461/tcp, 10.0.0.3:7462/udp".
func (b blockedPorts) describe(m Member) string {
	var ports []string
	if b.Peer {
		ports = append(ports, m.Peer+"/tcp")
	}
	if b.GossipTCP {
		ports = append(ports, m.Gossip+"/tcp")
	}
	if b.GossipUDP {
		ports = append(ports, m.Gossip+"/udp")
	}
	return strings.Join(ports, ", ")
}

// portResult is the outcome of one member's attempt to reach a node.
type portResult struct {
	blocked blockedPorts
	checker string // the member's ID
	at      time.Time
}

// portResults holds the latest outcome for this node, and for the nodes that it has checked. The
// zero value is ready, and it is safe for concurrent use.
type portResults struct {
	mu     sync.Mutex
	byNode map[string]portResult
}

func (r *portResults) put(nodeID string, result portResult) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byNode == nil {
		r.byNode = map[string]portResult{}
	}
	for id, old := range r.byNode {
		if time.Since(old.at) > portResultTTL {
			delete(r.byNode, id)
		}
	}
	result.at = time.Now()
	r.byNode[nodeID] = result
}

func (r *portResults) blocked(nodeID string) blockedPorts {
	r.mu.Lock()
	defer r.mu.Unlock()
	if result := r.byNode[nodeID]; time.Since(result.at) <= portResultTTL {
		return result.blocked
	}
	return blockedPorts{}
}

// BlockedPorts lists the ports that keep a node from taking part in the cluster. It returns "" if
// this node knows of none.
func (n *Node) BlockedPorts(nodeID string) string {
	if n.net == nil {
		return ""
	}
	blocked := n.net.ports.blocked(nodeID)
	if !blocked.unreachable() {
		return ""
	}
	m, _ := n.net.table.get(nodeID)
	return blocked.describe(m)
}

// Reachable reports whether other nodes have confirmed that they can connect to this process.
func (n *Node) Reachable() bool { return n.net != nil && n.net.reachable.Load() }

// servePortCheck tries the calling node's ports.
func (n *network) servePortCheck(ctx context.Context, in portCheckRequest) (blockedPorts, error) {
	m, _ := n.table.get(rpc.Caller(ctx))
	if m.Start < in.Start || m.Gossip == "" {
		return blockedPorts{}, &rpc.Error{
			Status: http.StatusConflict, Code: "unknown_member", Message: "gossip has not reported the caller yet",
		}
	}
	probeCtx, cancel := context.WithTimeout(ctx, portProbeTimeout)
	defer cancel()
	var blocked blockedPorts
	var probes sync.WaitGroup
	probes.Go(func() { blocked.Peer = !n.respondsAt(probeCtx, m.ID, m.Peer) })
	probes.Go(func() { blocked.GossipTCP = !n.respondsAt(probeCtx, m.ID, m.Gossip) })
	probes.Go(func() { blocked.GossipUDP = !n.gossip.ping(probeCtx, m) })
	probes.Wait()
	if ctx.Err() != nil { // The caller has stopped, so the result says nothing about a firewall.
		return blockedPorts{}, ctx.Err()
	}
	n.ports.put(m.ID, portResult{blocked: blocked, checker: n.nodeID})
	return blocked, nil
}

// respondsAt reports whether a new TCP connection to an address reaches the given node.
func (n *network) respondsAt(ctx context.Context, nodeID, address string) bool {
	resp, err := n.rpc.GetAt(ctx, nodeID, address, instancePath)
	if err != nil {
		return false
	}
	resp.Body.Close()
	return true
}

// ping reports whether a member responds to a datagram before ctx ends.
func (g *gossip) ping(ctx context.Context, m Member) bool {
	g.mu.Lock()
	list := g.list
	g.mu.Unlock()
	address, err := netip.ParseAddrPort(m.Gossip)
	if list == nil || err != nil {
		return false
	}
	for range tick.NowAndEvery(ctx, refreshInterval) {
		if _, err := list.Ping(gossipName(m.ID, m.Start), net.UDPAddrFromAddrPort(address)); err == nil {
			return true
		}
	}
	return false
}

// portCheck finds out whether the other nodes can reach this one.
type portCheck struct {
	node *Node
	net  *network

	previous, reported blockedPorts
}

// run repeats the check until all ports are open, or ctx ends.
func (c *portCheck) run(ctx context.Context) {
	probe := c.net.conf.Timing.Probe
	var next time.Time
	for range tick.NowAndEvery(ctx, min(refreshInterval, probe)) {
		if time.Now().Before(next) {
			continue
		}
		result, ok := c.round(ctx)
		if !ok || ctx.Err() != nil {
			continue
		}
		blocked := result.blocked
		c.net.reachable.Store(!blocked.unreachable())
		if !blocked.none() && blocked != c.previous {
			c.previous = blocked // One timeout may only mean that a machine is busy.
			continue
		}
		c.report(result)
		switch {
		case blocked.none():
			return
		case blocked.unreachable():
			next = time.Now().Add(unreachableRetryProbes * probe)
		default:
			next = time.Now().Add(degradedRetryProbes * probe)
		}
	}
}

// checkers returns the members to ask: the leader, and then voters before other nodes.
func (c *portCheck) checkers() []Member {
	members := slices.DeleteFunc(c.net.table.alive(), func(m Member) bool { return m.WorkerOnly || !m.steady() })
	voters := c.node.VoterHealth()
	slices.SortStableFunc(members, func(a, b Member) int {
		return cmp.Or(cmp.Compare(b.Term, a.Term), compareBool(voters[b.ID], voters[a.ID]), compareBool(b.HasState, a.HasState))
	})
	if leader, known := c.net.table.get(c.node.LeaderID()); len(members) == 0 && known && !leader.Self {
		return []Member{leader} // A stopping leader may be waiting to hand its vote over to this node.
	}
	return members[:min(len(members), maxPortCheckers)]
}

// round asks the checkers, and returns the worst outcome. ok is false if there is none yet.
func (c *portCheck) round(ctx context.Context) (worst portResult, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, portProbeTimeout+2*statusTimeout)
	defer cancel()
	checkers, request := c.checkers(), portCheckRequest{Start: c.net.gossip.currentStart()}
	outcomes, errs := make([]blockedPorts, len(checkers)), make([]error, len(checkers))
	var calls sync.WaitGroup
	for i, m := range checkers {
		calls.Go(func() { errs[i] = c.net.rpc.CallJSON(ctx, m.ID, portCheckPath, request, &outcomes[i]) })
	}
	calls.Wait()
	if anyHasStatus(errs, http.StatusConflict) {
		return worst, false // Gossip is still spreading this node's addresses.
	}
	for i, blocked := range outcomes {
		if errs[i] != nil {
			continue
		}
		ok = true
		if worst.blocked.none() || blocked.unreachable() && !worst.blocked.unreachable() {
			worst = portResult{blocked: blocked, checker: checkers[i].ID}
		}
	}
	return worst, ok
}

func anyHasStatus(errs []error, status int) bool {
	return slices.ContainsFunc(errs, func(err error) bool {
		response, ok := errors.AsType[*rpc.Error](err)
		return ok && response.Status == status
	})
}

// report records a confirmed outcome, and logs it if it has changed.
func (c *portCheck) report(result portResult) {
	c.net.ports.put(c.net.nodeID, result)
	if result.blocked == c.reported {
		return
	}
	c.reported = result.blocked
	self, _ := c.net.table.get(c.net.nodeID)
	checker, _ := c.net.table.get(result.checker)
	from := cmp.Or(checker.Name, result.checker)
	switch ports := result.blocked.describe(self); {
	case result.blocked.none():
		c.net.log.Info("the other nodes can now reach all ports of this node")
	case result.blocked.unreachable():
		c.net.log.Warn("other nodes cannot reach this node at "+ports+"; allow that in the firewall, or correct "+
			"the advertised address; no restart is needed after a change to the firewall", "from", from)
	default:
		c.net.log.Warn("gossip is blocked at "+ports+", so changes to the cluster are noticed late; "+
			"allow that in the firewall", "from", from)
	}
}
