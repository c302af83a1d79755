package cluster

import (
	"cmp"
	"slices"
)

// A voter yields when it stops without a successor, and its exit would cost the quorum. The leader
// then demotes voters that have announced a clean stop, until those that stay form a majority.

// stays reports whether a server responds and is expected to keep running.
func (p *plan) stays(s Server) bool {
	return p.health[s.ID].steady() && !p.health[s.ID].Unresponsive
}

// awaitsLeader reports whether a departing server keeps running until the leader releases it.
func (p *plan) awaitsLeader(s Server) bool {
	st := p.health[s.ID]
	return st.Alive && (st.Yielding || st.Left)
}

// yields reports whether a voter wants the votes moved so that it can exit. One that leaves for good always
// does if stopped voters are in its way, because it would otherwise be needed until they return.
func (p *plan) yields(s Server) bool {
	st := p.health[s.ID]
	isStopped := func(o Server) bool { return !p.alive(o) && p.health[o.ID].Stopped }
	leavesBesideStopped := st.Alive && st.Left && p.countVoters(isStopped) > 0
	return st.Yielding || leavesBesideStopped
}

// dependable reports whether a server will still be there to commit the next change.
func (p *plan) dependable(s Server) bool { return p.stays(s) || p.awaitsLeader(s) }

// announcedStop reports whether a server has announced that it stops or leaves. One that crashed or is
// cut off has not.
func (p *plan) announcedStop(s Server) bool {
	st := p.health[s.ID]
	return st.Stopped || st.Left || !st.Stopping.IsZero()
}

func (p *plan) countVoters(f func(Server) bool) int {
	return p.count(func(s Server) bool { return s.Voter && f(s) })
}

// quorumStays reports whether the voters that stay form a majority once the given number of non-voters
// has replaced others.
func (p *plan) quorumStays(spares int) bool {
	return p.countVoters(p.stays)+spares > p.count(isVoter)/2
}

// yieldState is the progress of the yielding voters.
type yieldState int

const (
	yieldNone     yieldState = iota // no vote has to be given up, or that would not save the quorum
	yieldWait                       // it is too early to tell
	yieldTransfer                   // a node that stays must become the leader first
	yieldChange                     // the next change is known
)

// nextYield returns what the yielding voters wait for. The Change is set only with yieldChange.
func (p *plan) nextYield() (yieldState, Change) {
	if p.countVoters(p.yields) == 0 || p.quorumStays(len(p.spares())) || !p.mayRegainQuorum() {
		return yieldNone, Change{}
	}
	if p.leader.stopping() && p.countVoters(p.stays) > 0 {
		return yieldTransfer, Change{}
	}
	steps := p.yieldSteps()
	begun := p.count(isVoter)%2 == 0 // An even number of voters is the least fault tolerant.
	switch {
	case len(steps) > 0 && begun:
		return yieldChange, steps[0]
	case !p.stopsSettled():
		return yieldWait, Change{}
	case len(steps) > 0:
		return yieldChange, steps[0]
	case p.hasUndecidedNodes():
		return yieldWait, Change{}
	}
	return yieldNone, Change{}
}

// mayRegainQuorum reports whether the nodes that might stay outnumber the voters that must keep their
// votes although they are down.
func (p *plan) mayRegainQuorum() bool {
	steady := func(s Server) bool { return p.health[s.ID].steady() }
	lost := p.countVoters(func(s Server) bool { return !steady(s) && !p.announcedStop(s) })
	return p.countVoters(steady)+p.successors() > lost
}

// stopsSettled reports whether no further voter has begun to stop for Policy.YieldAfter. Until then,
// the whole cluster may be stopping.
func (p *plan) stopsSettled() bool {
	recent := func(s Server) bool {
		return p.stoppingVoter(s) && p.now.Sub(p.health[s.ID].Stopping) < p.policy.YieldAfter
	}
	return p.count(recent) == 0
}

// hasUndecidedNodes reports whether a voter may yet respond, or a new node may yet catch up.
func (p *plan) hasUndecidedNodes() bool {
	silent := func(s Server) bool { return p.health[s.ID].steady() && !p.stays(s) }
	return p.countVoters(silent) > 0 || p.successors() > len(p.spares())
}

// yieldSteps returns the changes after which the voters that stay form a majority. It returns nil if
// that cannot be reached, or if a step would depend on a node that may exit at any moment.
func (p *plan) yieldSteps() []Change {
	trial := *p
	trial.servers, trial.changes = slices.Clone(p.servers), nil
	for _, s := range trial.spares() {
		trial.add(Promote, s.ID, "the voters are stopping")
	}
	for _, s := range trial.departedVoters() {
		if trial.quorumStays(0) || !trial.majorityWithout(s, trial.dependable) {
			break
		}
		trial.add(Demote, s.ID, "it has announced its stop, and the other voters must form a majority")
	}
	if !trial.quorumStays(0) {
		return nil
	}
	return trial.changes
}

// departedVoters returns the voters that have announced a stop, in the order of their demotion. Those
// that wait for the leader come last, because they commit the earlier changes.
func (p *plan) departedVoters() []Server {
	voters := slices.DeleteFunc(slices.Clone(p.servers), func(s Server) bool { return !s.Voter || !p.announcedStop(s) })
	slices.SortStableFunc(voters, func(a, b Server) int {
		return cmp.Or(compareBool(p.alive(a), p.alive(b)), compareBool(p.awaitsLeader(a), p.awaitsLeader(b)))
	})
	return voters
}

// yieldVotes plans one step for the yielding voters. It reports whether the rest of the plan must leave
// the voters unchanged.
func (p *plan) yieldVotes() bool {
	if p.leader.Left { // It transfers its leadership first.
		return false
	}
	state, c := p.nextYield()
	if state == yieldChange {
		p.add(c.Kind, c.ID, c.Reason)
	}
	return state != yieldNone
}
