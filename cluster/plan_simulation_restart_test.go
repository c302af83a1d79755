package cluster

import (
	"slices"
	"testing"
	"time"
)

const simElection = 10 * time.Second // time in which every node has stood for election

// signalAll sends a signal to each running node, with pauses in between, and waits until all have exited.
func (s *simulation) signalAll() {
	for _, n := range s.shuffled() {
		if n.running && n.stopping.IsZero() {
			s.signal(n)
			s.pause()
		}
	}
	s.run(simStopTimeout + simTick)
}

// disturb stops, kills or starts a random node.
func (s *simulation) disturb() {
	switch n, kind := s.shuffled()[0], s.r.IntN(3); {
	case !n.running:
		s.start(n)
	case kind == 0:
		s.end(n, true)
	case !n.stopping.IsZero():
	case kind == 1:
		s.signal(n)
	default:
		s.stop(n)
	}
}

// advice returns the quorum as the running nodes report it.
func (s *simulation) advice() Quorum {
	var members []Member
	statuses := map[string]memberStatus{}
	for _, n := range s.nodes {
		members = append(members, Member{ID: n.id, Alive: n.running, HasState: true})
		if n.running {
			last := logPosition{Term: uint64(n.log[len(n.log)-1].term), Index: uint64(len(n.log))}
			statuses[n.id] = memberStatus{Servers: n.config(), Last: last}
		}
	}
	return quorumOf(members, statuses)
}

// followAdvice starts as few nodes as the advice allows, chosen at random, until there is a leader. It
// reports whether an outdated voter was in the way.
func (s *simulation) followAdvice() (outdated bool) {
	for s.run(simElection); s.leader == nil; s.run(simElection) {
		q := s.advice()
		s.logf("the advice is to start %s", neededOf(q))
		if q.Needed == 0 || q.Needed > len(q.Down) {
			s.fatalf("there is no leader and no disk is lost, but the advice names no nodes to start")
		}
		outdated = outdated || len(q.Outdated) > 0
		named := slices.DeleteFunc(s.shuffled(), func(n *simNode) bool {
			return !slices.ContainsFunc(q.Down, func(m Member) bool { return m.ID == n.id })
		})
		for _, n := range named[:q.Needed] {
			s.start(n)
		}
	}
	if q := s.advice(); q.Needed > 0 {
		s.fatalf("%s leads, but the advice is to start %s", s.leader.id, neededOf(q))
	}
	return outdated
}

func TestHeavySimulatedSignalsLetAnyMajorityLead(t *testing.T) {
	t.Parallel()
	for seed := range uint64(simSeeds) {
		s := newSimulation(t, seed, 3+2*int(seed%2))
		for range 3 {
			s.signalAll()
			majority := len(s.nodes)/2 + 1
			for _, n := range s.shuffled()[:majority] {
				s.start(n)
			}
			s.run(simElection)
			if s.leader == nil {
				s.fatalf("a majority runs, but none leads")
			}
			s.pause()
			if s.r.IntN(2) == 0 {
				s.regrow()
			}
		}
	}
}

func TestHeavySimulatedAdviceBringsBackALeader(t *testing.T) {
	t.Parallel()
	outdated := 0
	for seed := range uint64(2 * simSeeds) {
		var s *simulation
		if seed%2 == 0 {
			s = newSimulation(t, seed, 2+int(seed/2%6))
			for range s.r.IntN(8) {
				s.disturb()
				s.pause()
			}
		} else { // A vote moves to the spare before gossip has noticed a crash.
			s = newSimulation(t, seed, 4)
			followers := slices.DeleteFunc(slices.Clone(s.nodes[:3]), func(n *simNode) bool { return n == s.leader })
			s.end(followers[0], true)
			s.signal(followers[1])
			s.run(simDetection)
		}
		s.signalAll()
		for _, n := range s.shuffled()[:1+s.r.IntN(len(s.nodes))] {
			s.start(n)
		}
		if s.followAdvice() {
			outdated++
		}
		s.regrow()
	}
	if outdated == 0 {
		t.Error("no seed has restarted an outdated voter, want some")
	}
}

func TestHeavySimulatedReturnsRestoreTheVotersAtOnce(t *testing.T) {
	t.Parallel()
	for seed := range uint64(simSeeds) {
		s := newSimulation(t, seed, 3+2*int(seed%2))
		before, stopped := s.leader.config(), s.shuffled()[1:]
		for _, n := range stopped {
			s.stop(n)
			s.run(simStopTimeout + simTick)
		}
		for _, n := range stopped {
			s.start(n)
		}
		s.run(simPolicy.Stable / 2)
		if got := s.leader.config(); !slices.Equal(got, before) {
			s.fatalf("the configuration is %v, want %v", got, before)
		}
	}
}
