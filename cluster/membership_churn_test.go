//go:build integration

package cluster

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"
)

// machines is a cluster as a plan sees it, in which machines are replaced: the old one goes without a word, the new one has an
// empty disk and another address.
type machines struct {
	now      time.Time
	next     int
	nodes    map[string]*NodeHealth
	alive    []string // the oldest first
	config   []Server
	greatest int // number of servers that there were at once
}

func newMachines(n int) *machines {
	m := &machines{now: planNow, nodes: map[string]*NodeHealth{}}
	for range n {
		m.join()
	}
	for i, id := range m.alive[:min(n, MaxServers)] {
		m.config = append(m.config, Server{ID: id, Voter: i < Voters(n)})
	}
	return m
}

func (m *machines) join() {
	m.next++
	id := fmt.Sprintf("n%05d", m.next)
	m.nodes[id] = &NodeHealth{ID: id, Address: id, Alive: true, Since: m.now}
	m.alive = append(m.alive, id)
}

func (m *machines) replace(i int) {
	gone := m.nodes[m.alive[i]]
	gone.Alive, gone.Since, gone.CaughtUp = false, m.now, time.Time{}
	m.alive = slices.Delete(m.alive, i, i+1)
	m.join()
}

// leader is the first voter that is alive, "" where too few are.
func (m *machines) leader() string {
	voters, leader, up := 0, "", 0
	for _, s := range m.config {
		if !s.Voter {
			continue
		}
		voters++
		if m.nodes[s.ID].Alive {
			up++
			leader = cmp.Or(leader, s.ID)
		}
	}
	if up < voters/2+1 {
		return ""
	}
	return leader
}

// plan lets the leader plan once. Servers that are alive are caught up by the next time.
func (m *machines) plan(p Policy, leader string) {
	var all []NodeHealth
	for _, s := range m.config {
		if st := m.nodes[s.ID]; st.Alive && !s.Voter && st.CaughtUp.IsZero() {
			st.CaughtUp = m.now
		}
	}
	for _, id := range slices.Sorted(maps.Keys(m.nodes)) {
		st := *m.nodes[id]
		st.Self = id == leader
		all = append(all, st)
	}
	for _, c := range p.Plan(m.config, all, m.now) {
		m.config = applied(m.config, c)
		m.greatest = max(m.greatest, len(m.config))
	}
}

// pass lets time pass, with a plan whenever something has become due and at the end.
func (m *machines) pass(p Policy, d time.Duration) {
	until := m.now.Add(d)
	for _, step := range []time.Duration{0, p.Stable, p.FailedVoter, p.Stable, p.Stable} {
		m.now = m.now.Add(step)
		m.plan(p, m.leader())
	}
	m.now = until
	m.plan(p, m.leader())
}

// TestReplacedMachinesKeepTheQuorum replaces the machines of a cluster one by one, most of them long before those that they replace
// are forgotten.
func TestReplacedMachinesKeepTheQuorum(t *testing.T) {
	for _, size := range []int{3, 4, 5, 7, 32, 40} {
		for _, every := range []time.Duration{5 * time.Minute, 2 * time.Hour, 30 * time.Hour} {
			for _, which := range []string{"the oldest", "the newest", "the leader"} {
				t.Run(fmt.Sprintf("%d machines, %s every %v", size, which, every), func(t *testing.T) {
					t.Parallel()
					m := newMachines(size)
					for range 100 {
						m.pass(testPolicy, every)
						switch which {
						case "the oldest":
							m.replace(0)
						case "the newest":
							m.replace(size - 1)
						default:
							m.replace(slices.Index(m.alive, m.leader()))
						}
						if m.leader() == "" {
							t.Fatalf("after %d replacements %d machines are alive and have no quorum: %v", m.next-size, size, m.config)
						}
					}
					if m.greatest > MaxServers {
						t.Errorf("%d servers at once, at most %d are allowed", m.greatest, MaxServers)
					}
				})
			}
		}
	}
}
