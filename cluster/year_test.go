//go:build integration

package cluster

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"
)

// TestYearOfMembership replaces a machine every hour, once a day the leader, under the real plan and table of members. CI plays a month of small
// clusters; with BRIGADE_SWARM it is the year, and with more nodes than raft has places too.
func TestYearOfMembership(t *testing.T) {
	days, sizes := 30, []int{3, 5}
	if os.Getenv("BRIGADE_SWARM") != "" {
		days, sizes = 365, []int{3, 5, 40, 1000}
	}
	for _, size := range sizes {
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) {
			t.Parallel()
			r, m, members := rand.New(rand.NewPCG(1, uint64(size))), newMachines(size), newMemberTable()
			for _, id := range m.alive {
				members.put(Member{ID: id, Alive: true}, m.now)
			}
			leaders := map[string]bool{}
			for hour := range days * 24 {
				gone := r.IntN(size)
				if hour%24 == 0 {
					gone = slices.Index(m.alive, m.leader())
				}
				members.markDead(m.alive[gone], 0, m.now)
				m.replace(gone)
				members.put(Member{ID: m.alive[size-1], Alive: true}, m.now)
				if m.leader() == "" {
					t.Fatalf("no quorum in hour %d: %v", hour, m.config)
				}
				leaders[m.leader()] = true
				m.pass(testPolicy, time.Hour)
				maps.DeleteFunc(m.nodes, func(id string, s *NodeHealth) bool { // the plan has no more use for these
					return !s.Alive && !slices.ContainsFunc(m.config, func(s Server) bool { return s.ID == id })
				})
			}
			voters := len(slices.DeleteFunc(slices.Clone(m.config), func(s Server) bool { return !s.Voter || !m.nodes[s.ID].Alive }))
			t.Logf("%d machines replaced, %d leaders; %d voters alive, at most %d servers, %d members remembered, %d of them alive",
				m.next-size, len(leaders), voters, m.greatest, members.count(), len(members.alive()))
			if voters != Voters(size) || m.greatest > MaxServers || members.count() > maxMembers || len(members.alive()) != size {
				t.Errorf("want %d voters, at most %d servers and %d members, %d alive", Voters(size), MaxServers, maxMembers, size)
			}
		})
	}
}
