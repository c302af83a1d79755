//go:build integration

package cluster

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/test/busy"
)

// The leader can reach the new node and sends it the log, so only the check withholds its vote.
func TestNodeGetsNoVoteWhileAMemberCannotReachIt(t *testing.T) {
	busy.Parallel(t)
	c := newSteadyCluster(t)
	c.fixedPorts = true
	c.form("a")
	a := c.nodes[0]
	b, late := c.prepare("b", 0, a.GossipAddr()), c.prepare("late", 0, a.GossipAddr())
	port := fmt.Sprintf("127.0.0.1:%d", late.conf.Network.PeerPort)
	var open atomic.Bool
	dial := b.conf.Network.Dial
	b.conf.Network.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		if address == port && !open.Load() {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return dial(ctx, network, address)
	}
	c.start(b)
	c.voters(1, 2)
	c.start(late)
	c.apply("one")
	c.everywhere("one")
	eventually(t, "the port is named", func() bool {
		return b.BlockedPorts("late") == port+"/tcp" && strings.Contains(late.log.String(), "this node at "+port+"/tcp;")
	})
	if servers, err := a.Servers(); err != nil || !slices.Contains(servers, Server{ID: "late"}) {
		t.Errorf("Servers() = %v, %v, want late without a vote", servers, err)
	}
	open.Store(true)
	c.voters(3, 3)
	eventually(t, "the problem is cleared", func() bool { return b.BlockedPorts("late")+late.BlockedPorts("late") == "" })
}

func TestBlockedDatagramsAreOnlyAWarning(t *testing.T) {
	busy.Parallel(t)
	c := newSteadyCluster(t)
	a := c.prepare("a", 1)
	a.conf.Network.Drop = func(string) bool { return true }
	c.start(a)
	c.leader()
	b := c.prepare("b", 0, a.GossipAddr())
	c.start(b)
	eventually(t, "the port is named", func() bool {
		return strings.Contains(b.log.String(), "gossip is blocked at "+b.GossipAddr()+"/udp,")
	})
	if ports := a.BlockedPorts("b"); !b.Reachable() || ports != "" {
		t.Errorf("Reachable, BlockedPorts = %v, %q, want true and none", b.Reachable(), ports)
	}
}
