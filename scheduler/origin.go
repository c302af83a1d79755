package scheduler

import (
	"bytes"
	"cmp"
	"fmt"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// NewOrigin records the directories that a job's paths lead to on the node where the job is
// submitted. An identity is nil if the job has no such path or the node lacks it.
func NewOrigin(node string, source, destination, list *store.Identity) (*fsm.Origin, error) {
	encoded, err := encodePlaces(node, paths{source, destination, list})
	if err != nil {
		return nil, err
	}
	return &fsm.Origin{Node: node, Source: encoded.Source, Destination: encoded.Destination, List: encoded.List}, nil
}

// ChosenOrigin returns a job's origin with the directories that were last chosen for it. It returns
// nil if the job has no origin, or none have been chosen.
func ChosenOrigin(job *fsm.Job) *fsm.Origin {
	if job.Origin == nil {
		return nil
	}
	origin := *job.Origin
	if origin.Chosen != "" {
		return &origin
	}
	// A placement that excluded the node has cleared the choice, but the job has not been redone.
	recorded, err := readPlaces(job.Places)
	if err != nil || recorded.node == "" {
		return nil
	}
	return &fsm.Origin{
		Node: origin.Node, Chosen: recorded.node,
		Source: job.Places.Source, Destination: job.Places.Destination, List: job.Places.List,
	}
}

// Sees reports whether the node of have has every directory that want records.
func Sees(have, want *fsm.Origin) bool {
	h, herr := readOrigin(have)
	w, werr := readOrigin(want)
	if herr != nil || werr != nil {
		return false
	}
	for i, id := range w.paths() {
		if id != nil && h.paths()[i] == nil {
			return false
		}
	}
	return w.seenBy(h.node, h.paths())
}

// seenBy reports whether none of a node's directories contradicts p. As between passes, a directory
// may have been replaced within its mount.
func (p places) seenBy(node string, ids paths) bool {
	found := Preflight{node: node, Source: ids[sourcePath], Destination: ids[destinationPath], List: ids[listPath]}
	p.pass = 0
	side, _ := p.differs(JobKey{Pass: 1}, &found)
	return side == "" && p.foreign(&found, nil) == ""
}

// OtherOwner returns the node whose directories a job uses, if one of them is provably not the
// directory that the given node has at that path. Otherwise it returns "". A path that the node
// lacks proves nothing, and neither does an empty mount point.
func OtherOwner(job *fsm.Job, node string, source, destination, list *store.Identity) string {
	bound, err := readPlaces(job.Places)
	if job.Places == nil && job.Origin != nil {
		bound, err = readOrigin(job.Origin)
	}
	if err != nil || vouched(job, bound, node) {
		return ""
	}
	ids := paths{source, destination, list}
	for i, want := range bound.paths() {
		have := ids[i]
		if want == nil || have == nil {
			continue
		}
		bare := have.Empty && have.Depth() < want.Depth() || want.Empty && want.Depth() < have.Depth()
		undecided := want.Missing > 1 && job.Places == nil && job.Origin.Chosen == ""
		if have.Missing > 0 || bare || undecided {
			ids[i] = nil
		}
	}
	if bound.seenBy(node, ids) {
		return ""
	}
	return bound.node
}

// readOrigin decodes the directories in an origin.
func readOrigin(origin *fsm.Origin) (places, error) {
	p, err := readPlaces(&fsm.Places{Source: origin.Source, Destination: origin.Destination, List: origin.List})
	p.node = cmp.Or(origin.Chosen, origin.Node)
	return p, err
}

// RememberOrigin gives the leader the origin of a job that is about to be submitted, for a state
// whose level is too low to store it. The origin is lost when the leader changes.
func (l *Leader) RememberOrigin(id string, nonce []byte, origin *fsm.Origin) {
	l.mu.Lock()
	r := l.leadership
	l.mu.Unlock()
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if job := readJob(l.cfg.Machine, id); job != nil {
		return // The submission is a repeat, or will be refused.
	}
	memo := r.jobs.of(id)
	memo.unstored = &unstoredOrigin{origin, nonce}
	memo.keepUntil = r.cfg.Clock.Monotonic() + LeaseTTL
}

// unstoredOrigin is an origin that exists only in the leader's memory.
type unstoredOrigin struct {
	origin *fsm.Origin
	nonce  []byte
}

// originOf returns a job's origin, or nil if it is not known. The caller holds mu.
func (r *leadership) originOf(job *fsm.Job) *fsm.Origin {
	if u := r.jobs.of(job.ID).unstored; job.Origin == nil && u != nil && bytes.Equal(u.nonce, job.Nonce) {
		return u.origin
	}
	return job.Origin
}

// originPlaces returns the directories in a job's origin. The caller holds mu.
func (r *leadership) originPlaces(job *fsm.Job) places {
	origin := r.originOf(job)
	if origin == nil {
		return places{}
	}
	p, err := readOrigin(origin)
	if err != nil {
		r.cfg.Logger.Error("cannot read the origin of a job", "job", job.ID, "error", err)
	}
	return p
}

// absent reports whether a node is down or takes no work. The caller holds mu.
func (r *leadership) absent(node string) bool {
	s := r.sessions[node]
	return s == nil || !s.takesWork()
}

// ownerAway returns the reason why a job waits for the node whose directories it uses.
func (r *leadership) ownerAway(job *fsm.Job, owner string) string {
	remedy := "name another node (ctl edit --set placement.nodes=NAME)"
	if job.Places != nil {
		remedy += " and start over with its directories (ctl pause, ctl redo)"
	}
	name := r.called(owner)
	if r.cfg.Departed != nil && r.cfg.Departed(owner) {
		return fmt.Sprintf("the job's paths are directories on %s, which is no longer in the cluster, and no other node "+
			"sees them; %s", name, remedy)
	}
	if s := r.sessions[owner]; s != nil && s.excluded(job) {
		return fmt.Sprintf("the job's paths are directories on %s, which its placement excludes, and no eligible node "+
			"sees them; let %s take part again, or %s", name, name, remedy)
	}
	return fmt.Sprintf("the job's paths are directories on %s, which is down or takes no work, and no other node "+
		"sees them; bring %s back, or %s", name, name, remedy)
}

// waitReason returns the reason why a job that no node can work on waits instead of being paused:
// it has no eligible node, its directories are on a node that is away, or its paths are ambiguous.
// Otherwise it returns "". The caller holds mu.
func (r *leadership) waitReason(job *fsm.Job, key JobKey) string {
	if reason := r.noEligibleNode(job); reason != "" {
		return reason
	}
	if r.firstAble(job, key) != nil {
		return ""
	}
	bound := r.placesOf(job)
	if job.Places == nil {
		c := r.choosePlaces(job, key)
		if c.best != nil || c.early || c.waits != "" {
			return c.waits
		}
		bound = r.originPlaces(job)
	}
	if bound.node == "" || bound.paths() == (paths{}) {
		return ""
	}
	if !r.absent(bound.node) && r.sessions[bound.node].eligible(job) {
		return ""
	}
	for _, s := range r.sessions {
		p, known := s.preflights[key]
		if s.excluded(job) || !s.takesWork() {
			continue
		}
		if !known {
			return "" // The node may yet report that it sees them.
		}
		if p.OK && job.Places != nil && r.judge(job, key, &p.Preflight).verdict != unable {
			return ""
		}
		if !p.OK && !bound.isPath(p.Side) {
			return "" // The node failed for another reason, which the operator has to see.
		}
	}
	return r.ownerAway(job, bound.node)
}
