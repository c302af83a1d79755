package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

const (
	refreshInterval = 250 * time.Millisecond
	parallelJoins   = 8
	rejoinLogEvery  = 10 // number of failed attempts between log messages
	maxMemberFile   = 1 << 20
)

// followGossip applies gossip events to the member table until ctx ends.
func (n *network) followGossip(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case e := <-n.gossip.events:
			n.handleEvent(e)
		}
	}
}

func (n *network) handleEvent(e memberlist.NodeEvent) {
	m, err := readMember(e.Node.Name, e.Node.Address(), e.Node.Meta)
	if err != nil {
		n.log.Debug("ignoring a gossip event with invalid node metadata", "error", err)
		return
	}
	if m.ID == n.nodeID {
		// duplicateDetector handles processes that have a token.
		if m.Token == "" && m.Start > n.gossip.currentStart() && e.Event != memberlist.NodeLeave {
			n.log.Error("another node is running with this node's ID; its data directory is a copy", "node", m.ID, "address", m.Gossip)
		}
		return
	}
	// The node joined while the level was being raised.
	if err := n.checkLevel(m.ID, m.Level); err != nil {
		n.rejectOutdated(m, err)
		return
	}
	before, known := n.table.get(m.ID)
	if e.Event == memberlist.NodeLeave {
		n.processes.Delete(e.Node.Name)
		n.table.markDead(m.ID, m.Start, time.Now())
	} else {
		m.Alive = true
		n.processes.Store(e.Node.Name, m)
		n.table.put(m, time.Now())
	}
	after, _ := n.table.get(m.ID)
	if !known || before.Alive != after.Alive {
		n.log.Info(memberEventText(known, after.Alive), "node", cmp.Or(after.Name, m.ID), "id", m.ID, "address", m.Gossip, "alive", after.Alive)
	}
	if before.Start != after.Start || before.Peer != after.Peer {
		n.rpc.Drop(m.ID)
	}
}

// memberEventText returns the log message for a node that is new or whose liveness has changed.
func memberEventText(known, alive bool) string {
	switch {
	case !alive:
		return "node is down"
	case known:
		return "node is back up"
	}
	return "node discovered"
}

// refreshSelf updates this node's gossip metadata, its entry in the member table and the saved
// cluster ID.
func (n *Node) refreshSelf() error {
	net := n.net
	hasState, term := n.raft.LastIndex() > 0, uint64(0)
	if n.IsLeader() {
		term = n.raft.CurrentTerm()
	}
	net.identity.noteState(hasState)
	if err := net.identity.learn(net.conf.ClusterID()); err != nil {
		return err
	}
	m := net.meta(hasState, term)
	net.table.put(Member{
		ID: net.nodeID, Start: net.gossip.currentStart(), Gossip: net.gossip.address(), Peer: m.Peer, API: m.API, Version: m.Version,
		Cluster: m.Cluster, Expect: m.Expect, HasState: m.HasState, WorkerOnly: m.WorkerOnly, Draining: m.Draining, Leaving: m.Leaving,
		DiskLow: m.DiskLow, Term: m.Term, Level: m.Level, Name: m.Name, Temporary: m.Temporary, Alive: true, Self: true,
	}, time.Now())
	if err := net.gossip.announce(m); err != nil {
		return err
	}
	net.dropForeignMembers(m.Cluster)
	return nil
}

// dropForeignMembers removes members of other clusters that were accepted before this node knew its
// own cluster ID.
func (n *network) dropForeignMembers(cluster string) {
	for _, m := range n.table.all() {
		// Keep members of a cluster that was recovered from this one. They are in the table only if
		// this node is about to join that cluster.
		if cluster != "" && m.Cluster != "" && m.Cluster != cluster && m.Former != cluster {
			n.table.remove(m.ID)
		}
	}
}

// refreshLoop periodically calls refreshSelf and saves the members' addresses.
func (n *Node) refreshLoop(ctx context.Context) {
	var kept []Member
	failing := false
	for range tick.Every(ctx, min(refreshInterval, n.net.conf.Timing.Probe/2)) {
		n.net.forgetVanished(time.Now())
		n.forgetReinstalled()
		err := n.refreshSelf()
		if errors.Is(err, ErrOtherCluster) {
			n.stuck(err)
			return
		}
		if all := n.net.addresses(); err == nil && !slices.Equal(all, kept) {
			if err = n.net.saveMembers(all); err == nil {
				kept = all
			}
		}
		if err != nil && !failing {
			n.net.log.Error("cannot update cluster membership information, will retry", "error", err)
		}
		failing = err != nil
	}
	if !n.net.gossip.failed.Load() {
		n.net.saveMembersAtStop()
	}
}

// saveMembersAtStop also records which members outlive this process, so that the next one gives them
// time to boot.
func (n *network) saveMembersAtStop() {
	all := n.addresses()
	for i, saved := range all {
		if m, _ := n.table.get(saved.ID); m.Alive {
			all[i].Stopped, all[i].Unobserved = m.Stopped || m.Stopping, true
		}
	}
	if err := n.saveMembers(all); err != nil {
		n.log.Debug("cannot save the members", "error", err)
	}
}

// addresses returns the members to save on disk, including this node, without the fields that
// change often.
func (n *network) addresses() []Member {
	all := slices.DeleteFunc(n.table.all(), func(m Member) bool { return m.Leaving })
	for i, m := range all {
		since := m.Since
		if m.Alive {
			since = time.Time{}
		}
		all[i] = Member{ID: m.ID, Start: m.Start, Gossip: m.Gossip, Peer: m.Peer, Cluster: m.Cluster, Level: m.Level,
			Name: m.Name, Temporary: m.Temporary, Stopped: m.Stopped, Unobserved: m.Unobserved, Since: since}
	}
	return all
}

func (n *network) membersPath() string { return filepath.Join(n.conf.Dir, membersName) }

func (n *network) saveMembers(all []Member) error { return writeJSON(n.membersPath(), all) }

// KnowsOtherNodes reports whether the members saved in a data directory include a second node.
func KnowsOtherNodes(dir string) bool { return len(savedMembers(dir)) > 1 }

// savedMembers returns the members saved in a data directory, or nil if they cannot be read.
func savedMembers(dir string) (all []Member) {
	text, err := fsutil.ReadLimited(filepath.Join(dir, membersName), maxMemberFile)
	if err != nil || json.Unmarshal(text, &all) != nil {
		return nil
	}
	return all
}

// loadMembers fills the table with the members saved by the previous process. All of them start out
// as dead.
func (n *network) loadMembers() error {
	f, err := os.Open(n.membersPath())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read members: %w", err)
	}
	text, err := io.ReadAll(io.LimitReader(f, maxMemberFile))
	if err := errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("read members: %w", err)
	}
	var all []Member
	if err := json.Unmarshal(text, &all); err != nil {
		// The file is not essential. It only helps to find the other nodes, and the seed addresses
		// can do that too.
		n.log.Warn("ignoring the corrupt file of previously known nodes", "file", n.membersPath(), "error", err)
		return nil
	}
	now := time.Now()
	for _, m := range all {
		if m.ID == n.nodeID {
			n.duplicates.lastAddress = m.Peer
			continue
		}
		// Without a quorum the state is not loaded, so this file is the only source of names.
		last := Member{ID: m.ID, Start: m.Start, Gossip: m.Gossip, Peer: m.Peer, Cluster: m.Cluster, Level: m.Level,
			Name: m.Name, Temporary: m.Temporary, Stopped: m.Stopped, Unobserved: m.Unobserved}
		n.table.put(last, orNow(m.Since, now))
	}
	return nil
}

// clearFormerCluster clears the cluster ID of saved members that were last seen before a recovery.
// They may have been recovered too, so dropForeignMembers must not forget their addresses.
func (n *network) clearFormerCluster() {
	former := n.identity.recoveredFrom()
	for _, m := range n.table.all() {
		if m.Cluster == former {
			n.table.update(m.ID, func(m *Member) { m.Cluster = "" })
		}
	}
}

// orNow returns t, or now if t is zero or in the future.
func orNow(t, now time.Time) time.Time {
	if t.IsZero() || t.After(now) {
		return now
	}
	return t
}

// rejoin keeps trying to contact every node that is not alive, until ctx ends. Gossip forgets dead
// nodes after a while, so without this the two halves of a partitioned cluster would never
// reconnect.
func (n *network) rejoin(ctx context.Context) {
	for failed := 0; ; {
		err := n.rejoinOnce(ctx, failed%rejoinLogEvery == 0)
		n.wrongKey.Store(err != nil && strings.Contains(err.Error(), noKeyText))
		switch {
		case err == nil:
			failed = 0
		case len(n.table.alive()) == 0:
			if failed%rejoinLogEvery == 0 && ctx.Err() == nil {
				n.log.Warn("no other node has responded yet, will retry"+n.aloneAdvice(), "attempts", failed+1, "error", err)
			}
			if failed++; ctx.Err() == nil {
				if err := n.gossip.tryNextKey(); err != nil {
					n.log.Warn("cannot switch to the next gossip key", "error", err)
				}
				if failed%rejoinLogEvery == 1 {
					n.warnIfKeyOutdated(ctx)
				}
			}
		}
		pause := n.conf.Timing.Rejoin
		if len(n.table.alive()) == 0 {
			pause /= 10
		}
		if !tick.Sleep(ctx, pause) {
			return
		}
	}
}

// aloneAdvice returns the end of the warning that no other node responds.
func (n *network) aloneAdvice() string {
	switch {
	case n.identity.cluster() == "":
		return "; this node has not joined a cluster"
	case n.table.count() == 1:
		return "; if this node was first started without --join, it has its own cluster, and can join another " +
			"only with an empty data directory"
	}
	return ""
}

// joinAt exchanges gossip state with the node at address. If findPort is set, the address may be
// that of the node's API.
func (n *network) joinAt(ctx context.Context, address string, findPort bool) error {
	err := n.gossip.join(address)
	if err == nil || !findPort || n.conf.FindPeerPort == nil || n.identity.cluster() != "" {
		return err
	}
	if strings.Contains(err.Error(), "dial tcp") { // memberlist does not wrap the underlying error.
		return err
	}
	if peer := n.conf.FindPeerPort(ctx, address); peer != "" {
		return n.gossip.join(peer)
	}
	return err
}

// rejoinOnce tries each target address once; see joinAt for findPort. It fails if there are targets
// and none of them responds.
func (n *network) rejoinOnce(ctx context.Context, findPort bool) error {
	renewed, err := n.gossip.renewIfMoved(ctx)
	if renewed {
		// Other nodes learn the new address only if this node contacts them. It contacts only nodes
		// that it considers dead, so mark them all as dead.
		n.markAllDead()
	}
	if err != nil {
		n.log.Warn("cannot refresh this node's address", "error", err)
	} else if peer, err := n.peerAdvertised(ctx); err == nil {
		n.table.update(n.nodeID, func(m *Member) { m.Peer = peer })
	}
	targets, err := n.rejoinTargets(ctx)
	var mu sync.Mutex
	var joins sync.WaitGroup
	joined := 0
	slots := make(chan struct{}, parallelJoins)
	for _, address := range targets {
		slots <- struct{}{}
		joins.Go(func() {
			defer func() { <-slots }()
			joinErr := n.joinAt(ctx, address, findPort)
			mu.Lock()
			defer mu.Unlock()
			if joinErr == nil {
				joined++
			} else {
				err = errors.Join(err, joinErr)
			}
		})
	}
	joins.Wait()
	if joined > 0 {
		return nil
	}
	return err
}

// markAllDead marks every other member as dead until gossip reports it again.
func (n *network) markAllDead() {
	n.processes.Clear()
	for _, m := range n.table.alive() {
		n.table.markDead(m.ID, m.Start, time.Now())
	}
}

// rejoinTargets returns the addresses of the seeds and known members, except those used by live
// members. It resolves host names on every call.
func (n *network) rejoinTargets(ctx context.Context) (targets []string, err error) {
	seen := map[string]bool{n.gossip.address(): true}
	for _, m := range n.table.all() {
		if m.Alive {
			seen[m.Gossip], seen[m.Peer] = true, true
		}
	}
	add := func(address string) {
		if !seen[address] {
			seen[address] = true
			targets = append(targets, address)
		}
	}
	for _, seed := range n.conf.Join {
		addresses, seedErr := resolveSeed(ctx, seed)
		err = errors.Join(err, seedErr)
		for _, a := range addresses {
			add(a)
		}
	}
	for _, m := range n.table.all() {
		if m.missed() && m.Gossip != "" {
			add(m.Gossip)
		}
	}
	return targets, err
}

// resolveSeed resolves HOST[:PORT] to gossip addresses.
func resolveSeed(ctx context.Context, seed string) ([]string, error) {
	host, port, err := net.SplitHostPort(seed)
	if err != nil {
		host, port = seed, strconv.Itoa(DefaultGossipPort)
	}
	if ip := net.ParseIP(host); ip != nil {
		return []string{net.JoinHostPort(ip.String(), port)}, nil
	}
	ips, err := net.DefaultResolver.LookupHost(ctx, host)
	if err != nil {
		return nil, fmt.Errorf("look up %s: %w", seed, err)
	}
	for i, ip := range ips {
		ips[i] = net.JoinHostPort(ip, port)
	}
	return ips, nil
}
