package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	maxMeta    = 512  // memberlist's limit on metadata, in bytes
	maxMembers = 1000 // maximum size of the member table; live members are always kept
)

// Member describes a node as reported by gossip.
type Member struct {
	ID      string `json:"id"`
	Peer    string `json:"peer,omitempty"`    // host:port of the peer port
	Gossip  string `json:"gossip,omitempty"`  // ip:port of the gossip port
	API     string `json:"api,omitempty"`     // host:port of the HTTP port
	Version string `json:"version,omitempty"` // Brigade version that the node runs
	Cluster string `json:"cluster,omitempty"` // ID of the node's cluster; "" if it has none yet
	Expect  int    `json:"expect,omitempty"`
	// HasState is true if the node has a Raft log. Such a node belongs to a cluster even if it
	// cannot reach it.
	HasState   bool `json:"has_state,omitempty"`
	WorkerOnly bool `json:"worker_only,omitempty"`
	Draining   bool `json:"draining,omitempty"`
	Leaving    bool `json:"leaving,omitempty"`
	DiskLow    bool `json:"disk_low,omitempty"` // see SetDiskLow
	Alive      bool `json:"alive"`
	Self       bool `json:"self,omitempty"`
	// Temporary is true if the node may vanish at any moment; see Network.Temporary.
	Temporary bool `json:"temporary,omitempty"`
	// Term is the Raft term in which the node claims to be the leader, or 0 if it is not the
	// leader.
	Term uint64 `json:"term,omitempty"`
	// Level is the highest feature level that the node supports. It is 0 for the first release.
	Level int `json:"level,omitempty"`
	// Start is the number of times that the node has started.
	Start uint64 `json:"start,omitempty"`
	// Token identifies the node's process; see duplicateDetector. It is empty for the first
	// release.
	Token string `json:"-"`
	// Name is the node's display name. Earlier releases do not announce one.
	Name string `json:"name,omitempty"`
	// Stopped is true if the node announced a graceful shutdown, so it is expected to return.
	Stopped bool `json:"stopped,omitempty"`
	// TakenOut is true if an operator's command stopped the node; see Node.MarkTakenOut.
	TakenOut bool `json:"taken_out,omitempty"`
	// Stopping is true from the moment the node begins to shut down until it starts again.
	Stopping bool `json:"stopping,omitempty"`
	// Unobserved is true if the node was alive when this one was last stopped, and has not been seen
	// since. It may have been stopped too, as when a whole cluster is restarted.
	Unobserved bool `json:"unobserved,omitempty"`
	// Former is set if the node's cluster was created by a recovery. It holds the old cluster's ID.
	Former string `json:"-"`
	// RestoredFrom is like Former, for a cluster that was restored from a snapshot.
	RestoredFrom string `json:"-"`
	// Since is the time at which this node last saw Alive change.
	Since time.Time `json:"since"`
}

// nodeMeta is the metadata that a node gossips about itself. The JSON names are short because the
// limit is 512 bytes.
type nodeMeta struct {
	Peer       string `json:"p"`
	API        string `json:"a,omitempty"`
	Version    string `json:"v,omitempty"`
	Cluster    string `json:"c,omitempty"`
	Expect     int    `json:"e,omitempty"`
	HasState   bool   `json:"s,omitempty"`
	WorkerOnly bool   `json:"w,omitempty"`
	Draining   bool   `json:"d,omitempty"`
	Leaving    bool   `json:"l,omitempty"`
	DiskLow    bool   `json:"f,omitempty"`
	Term       uint64 `json:"t,omitempty"`
	Level      int    `json:"n,omitempty"`
	Token      string `json:"i,omitempty"`
	Name       string `json:"h,omitempty"`
	Stopped    bool   `json:"b,omitempty"`
	TakenOut   bool   `json:"k,omitempty"`
	Stopping   bool   `json:"x,omitempty"`
	Former     string `json:"o,omitempty"`
	Restored   string `json:"r,omitempty"`
	Temporary  bool   `json:"-"`
	// TemporaryPeer replaces Peer in the encoded metadata of a temporary node. It is part of the
	// gossip format, which the previous release must be able to read.
	TemporaryPeer string `json:"y,omitempty"`
}

// encode returns the metadata as JSON, or an error if it is too large for gossip.
func (m nodeMeta) encode() ([]byte, error) {
	if m.Temporary && m.Peer != "" {
		m.TemporaryPeer, m.Peer = m.Peer, ""
	}
	text, err := json.Marshal(m)
	if err != nil {
		return nil, fmt.Errorf("encode node metadata: %w", err)
	}
	if len(text) > maxMeta && m.Name != "" {
		m.Name = "" // The name is optional.
		return m.encode()
	}
	if len(text) > maxMeta {
		return nil, fmt.Errorf("encode node metadata: %w: %d bytes, the limit is %d; check for very long addresses", ErrTooLarge, len(text), maxMeta)
	}
	return text, nil
}

// gossipName returns the memberlist name for one run of a node. The name changes at every start, so
// the other nodes accept a restarted node immediately. Otherwise they might reject it because they
// remember its previous process at another address, or as dead with a higher incarnation number.
func gossipName(nodeID string, start uint64) string { return fmt.Sprintf("%s.%d", nodeID, start) }

func splitGossipName(name string) (nodeID string, start uint64, err error) {
	id, number, ok := strings.Cut(name, ".")
	if !ok || id == "" {
		return "", 0, fmt.Errorf("invalid gossip node name %q", name)
	}
	if _, err := fmt.Sscanf(number, "%d", &start); err != nil {
		return "", 0, fmt.Errorf("invalid gossip node name %q: %w", name, err)
	}
	return id, start, nil
}

// readMember builds a Member from a gossiped name, address and metadata.
func readMember(name, gossip string, text []byte) (Member, error) {
	id, start, err := splitGossipName(name)
	if err != nil {
		return Member{}, err
	}
	var m nodeMeta
	if err := json.Unmarshal(text, &m); err != nil {
		return Member{}, fmt.Errorf("read metadata of node %s: %w", id, err)
	}
	if m.TemporaryPeer != "" {
		m.Temporary, m.Peer = true, m.TemporaryPeer
	}
	if m.Peer == "" {
		return Member{}, errors.New("node " + id + " announced no peer address")
	}
	return Member{
		ID: id, Start: start, Gossip: gossip, Peer: m.Peer, API: m.API, Version: m.Version, Cluster: m.Cluster, Expect: m.Expect,
		HasState: m.HasState, WorkerOnly: m.WorkerOnly, Draining: m.Draining, Leaving: m.Leaving, DiskLow: m.DiskLow, Term: m.Term,
		Level: m.Level, Token: m.Token, Name: m.Name, Stopped: m.Stopped, Stopping: m.Stopping, Former: m.Former,
		Temporary: m.Temporary, TakenOut: m.TakenOut, RestoredFrom: m.Restored,
	}, nil
}

// memberTable holds the known members, both alive and dead, by ID.
type memberTable struct {
	mu      sync.Mutex
	members map[string]Member
	changed chan struct{} // closed at the next change
}

func newMemberTable() *memberTable {
	return &memberTable{members: map[string]Member{}, changed: make(chan struct{})}
}

// put adds or updates a member. It ignores information about an earlier start than the one in the
// table.
func (t *memberTable) put(m Member, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	old, known := t.members[m.ID]
	if known && old.Start > m.Start || !known && len(t.members) >= maxMembers && !t.evictDead() && !m.Alive {
		return
	}
	m.Since = now
	if known && old.Alive == m.Alive {
		m.Since = old.Since
	}
	// A node that was removed while unreachable, and is now alive again, was only partitioned, so
	// it no longer counts as leaving.
	m.Leaving = m.Leaving || old.Leaving && old.Start == m.Start && (old.Alive || !m.Alive)
	m.Stopping = m.Stopping || old.Stopping && (old.Start == m.Start || m.Self)
	if m != old {
		t.members[m.ID] = m
		t.signal()
	}
}

// evictDead removes the member that has been dead the longest, and reports whether there was one.
// The caller must hold mu.
func (t *memberTable) evictDead() bool {
	var first Member
	for _, m := range t.members {
		if !m.Alive && !m.Self && (first.ID == "" || m.Since.Before(first.Since)) {
			first = m
		}
	}
	delete(t.members, first.ID)
	return first.ID != ""
}

// markDead marks a node as dead, provided that its start counter in the table equals start.
func (t *memberTable) markDead(nodeID string, start uint64, now time.Time) {
	t.update(nodeID, func(m *Member) {
		if m.Start == start && m.Alive {
			m.Alive, m.Since, m.Term = false, now, 0
			m.Stopped = m.Stopped || m.Stopping // The last announcement may have been lost.
		}
	})
}

// update applies f to a member. It does nothing if the member is unknown.
func (t *memberTable) update(nodeID string, f func(*Member)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	old, known := t.members[nodeID]
	if !known {
		return
	}
	m := old
	if f(&m); m != old {
		t.members[nodeID] = m
		t.signal()
	}
}

func (t *memberTable) remove(nodeID string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, known := t.members[nodeID]; known {
		delete(t.members, nodeID)
		t.signal()
	}
}

// signal wakes the goroutines that wait for a change. The caller must hold mu.
func (t *memberTable) signal() {
	close(t.changed)
	t.changed = make(chan struct{})
}

// wait returns a channel that the next change closes.
func (t *memberTable) wait() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.changed
}

func (t *memberTable) get(nodeID string) (Member, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	m, ok := t.members[nodeID]
	return m, ok
}

// all returns the members, sorted by ID.
func (t *memberTable) all() []Member {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.SortedFunc(maps.Values(t.members), func(a, b Member) int { return strings.Compare(a.ID, b.ID) })
}

// count returns the number of members.
func (t *memberTable) count() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.members)
}

// alive returns the live members other than this node, sorted by ID.
func (t *memberTable) alive() []Member {
	return slices.DeleteFunc(t.all(), func(m Member) bool { return !m.Alive || m.Self })
}

// displace replaces the given table entry with m, unless the entry has changed in the meantime. It
// reports whether it replaced the entry.
func (t *memberTable) displace(entry, m Member, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.members[m.ID] != entry {
		return false
	}
	m.Since = now
	t.members[m.ID] = m
	t.signal()
	return true
}
