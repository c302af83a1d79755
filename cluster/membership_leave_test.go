//go:build integration

package cluster

import (
	"errors"
	"testing"

	"github.com/bucketbrigade/brigade/test/busy"
)

// TestNamesAreLeftOutWhereTheyDoNotFit: a name is for people, and what gossip needs goes before it.
func TestNamesAreLeftOutWhereTheyDoNotFit(t *testing.T) {
	long := make([]byte, 400)
	for i := range long {
		long[i] = 'a'
	}
	text, err := nodeMeta{Peer: string(long), Name: string(long[:100])}.encode()
	if err != nil {
		t.Fatal(err)
	}
	m, err := readMember("n.1", "127.0.0.1:1", text)
	if err != nil || m.Name != "" || m.Peer != string(long) {
		t.Errorf("readMember() = %+v, %v, want no name and the whole peer address", m, err)
	}
	if _, err := (nodeMeta{Peer: string(long) + string(long)}).encode(); !errors.Is(err, ErrTooLarge) {
		t.Errorf("what does not fit without a name either: %v", err)
	}
}

// TestRemoveMember takes out a node that was stopped and will not come back: who leads does it, for all.
func TestRemoveMember(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a", "b", "c")
	leader := c.leader()
	gone := c.nodes[0]
	if gone == leader {
		gone = c.nodes[1]
	}
	if err := leader.RemoveMember(t.Context(), gone.name); !errors.Is(err, ErrAlive) {
		t.Errorf("a node that is alive: %v", err)
	}
	if err := leader.RemoveMember(t.Context(), "nobody"); !errors.Is(err, ErrNoMember) {
		t.Errorf("a node that there is not: %v", err)
	}
	c.stop(gone)
	for _, n := range c.running() {
		eventually(t, "the others know that it stopped", func() bool {
			m, known := n.net.table.get(gone.name)
			return known && !m.Alive
		})
	}
	eventually(t, "it is removed", func() bool { return c.leader().RemoveMember(t.Context(), gone.name) == nil })
	for _, n := range c.running() {
		eventually(t, "all take it for left", func() bool {
			m, _ := n.net.table.get(gone.name)
			servers, err := n.Servers()
			return err == nil && m.Leaving && len(servers) == 2
		})
	}
}
