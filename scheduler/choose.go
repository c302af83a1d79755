package scheduler

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// finding is a pre-flight that passed on a node and identifies the job's paths there.
type finding struct {
	preflightAt
	node string
}

// choice is the outcome of choosing the directories of a pass. At most one field is set.
type choice struct {
	best    *finding // the directories to use
	early   bool     // more pre-flights are expected
	waits   string   // the reason why the job needs a placement
	refusal string   // the reason why no node can be right
}

// dispute records that nodes saw different directories under one revision of a job.
type dispute struct {
	revision uint64
	nodes    []string
}

// placeCommand returns the command that records the directories of a pass, once enough nodes have
// reported theirs. wait is set if it is too early, and none is the reason why no node can be right.
func (r *leadership) placeCommand(state *fsm.State, job *fsm.Job, key JobKey) (fix fsm.Command, wait bool, none *Preflight) {
	recorded := r.placesOf(job)
	if recorded.pass == key.Pass && (job.State == fsm.Running || r.firstAble(job, key) != nil) {
		return nil, false, nil
	}
	c := r.choosePlaces(job, key)
	switch {
	case c.refusal != "":
		return nil, false, &Preflight{Class: string(store.Misconfigured), Reason: c.refusal}
	case c.best == nil:
		return nil, c.early, nil
	}
	best := c.best.Preflight
	if state.Level() < 2 {
		best.List = nil
	}
	fix, err := fixPlaces(job, key, &best, state.Level() >= movedLevel && recorded.moved(&best))
	if err != nil {
		r.cfg.Logger.Error("places of a job not recorded", "job", job.ID, "error", err)
	}
	if places, ok := fix.(fsm.FixPlaces); ok && state.Level() >= 2 && job.Origin != nil {
		places.Node = c.best.node
		fix = places
	}
	return fix, fix == nil, nil
}

// findings returns the findings of the eligible nodes, ordered by node. all reports whether every
// eligible node that takes work has sent a pre-flight.
func (r *leadership) findings(job *fsm.Job, key JobKey) (found []finding, all bool) {
	all = true
	for _, node := range slices.Sorted(maps.Keys(r.sessions)) {
		s := r.sessions[node]
		p, known := s.preflights[key]
		switch {
		case s.excluded(job):
		case known && p.OK && p.paths() != (paths{}):
			found = append(found, finding{p, node})
		case !known && s.takesWork():
			all = false
		}
	}
	return found, all
}

// choosePlaces decides which directories a pass uses. The caller holds mu.
func (r *leadership) choosePlaces(job *fsm.Job, key JobKey) choice {
	found, all := r.findings(job, key)
	if len(found) == 0 {
		return choice{}
	}
	now := r.cfg.Clock.Monotonic()
	waited := now - slices.MinFunc(found, func(a, b finding) int { return cmp.Compare(a.at, b.at) }).at
	if !all && waited < placeWindow || r.cfg.Node != "" && now-r.began < settleTime {
		return choice{early: true}
	}
	if job.Places != nil {
		return choice{best: r.chooseAgain(job, key, found)}
	}
	if kept := r.chooseKept(job, key, found); kept != nil {
		return choice{best: kept}
	}
	return r.chooseFirst(job, key, found, all, waited)
}

// chooseKept picks the directories that were chosen before a redo. It returns nil if there are none,
// no node sees them, or an edit has changed one of the paths.
func (r *leadership) chooseKept(job *fsm.Job, key JobKey, found []finding) *finding {
	if job.Origin == nil || job.Origin.Chosen == "" {
		return nil
	}
	kept := r.originPlaces(job)
	matching := kept.matching(key, found)
	if len(matching) == 0 || kept.leavesOpen(&matching[0]) {
		return nil
	}
	i := slices.IndexFunc(matching, func(f finding) bool { return f.node == kept.node })
	return &matching[max(i, 0)]
}

// leavesOpen reports whether a finding has a path for which p has no directory.
func (p places) leavesOpen(f *finding) bool {
	for i, id := range f.paths() {
		if id != nil && p.paths()[i] == nil {
			return true
		}
	}
	return false
}

// chooseAgain picks the directories of a later pass among those that continue the recorded ones. It
// returns nil if there are none.
func (r *leadership) chooseAgain(job *fsm.Job, key JobKey, found []finding) *finding {
	recorded := r.placesOf(job)
	loose := recorded
	loose.pass = 0 // Places recorded for a pass that did not start bind it only to the mounts.
	found = slices.DeleteFunc(found, func(f finding) bool {
		side, _ := r.differs(job, loose, key, &f.Preflight)
		return side != ""
	})
	if len(found) == 0 {
		return nil
	}
	origin := r.originOf(job)
	for _, preferred := range []func(finding) bool{
		func(f finding) bool { return origin != nil && f.node == origin.Node },
		func(f finding) bool { return f.node == recorded.node },
		func(f finding) bool { return !recorded.moved(&f.Preflight) },
	} {
		if i := slices.IndexFunc(found, preferred); i >= 0 {
			return &found[i]
		}
	}
	return &found[0]
}

// chooseFirst picks the directories of a job that has none recorded. waited is the age of the oldest
// finding.
func (r *leadership) chooseFirst(job *fsm.Job, key JobKey, found []finding, all bool, waited time.Duration) choice {
	origin := r.originOf(job)
	anchor := r.originPlaces(job)
	own := slices.IndexFunc(found, func(f finding) bool { return f.node == anchor.node })
	var failure string
	var reported bool
	if s := r.sessions[anchor.node]; s != nil {
		p, known := s.preflights[key]
		failure, reported = p.Reason, known
	}
	switch {
	case own >= 0:
		anchor.source, anchor.destination, anchor.list = found[own].Source, found[own].Destination, found[own].List
	case origin != nil && origin.Unknown && !reported && r.absent(origin.Node):
		return choice{waits: r.ownerAway(job, origin.Node)}
	case origin != nil && origin.Unknown && !reported:
		return choice{early: true}
	}
	matching, guessed := matchAnchor(anchor, key, found)
	if origin != nil && guessed && !all && waited < originWindow {
		return choice{early: true}
	}
	if len(matching) == 0 {
		if r.absent(anchor.node) || r.sessions[anchor.node].excluded(job) {
			return choice{waits: r.ownerAway(job, anchor.node)}
		}
		if !reported {
			return choice{early: true}
		}
		reason := fmt.Sprintf("the job's paths are directories on %s, and no other node sees them", r.called(anchor.node))
		if failure != "" {
			reason += fmt.Sprintf("; %s: %s", r.called(anchor.node), failure)
		}
		return choice{refusal: reason}
	}
	matching = withoutPlaceholders(anchor.narrowed(key, found), matching, found)
	if len(matching) == 0 {
		return choice{refusal: "no node has what is mounted for the source and what is mounted for the destination; " +
			"mount both on one node at least"}
	}
	if i := slices.IndexFunc(matching, func(f finding) bool { return f.node == anchor.node }); i >= 0 {
		return choice{best: &matching[i]}
	}
	if disputed := r.disputing(job, key, matching); len(disputed) > 0 {
		return choice{waits: r.ambiguity(disputed)}
	}
	return choice{best: &matching[0]}
}

// disputing returns the nodes that disagree about a job's paths, or nil if all agree. A dispute does
// not end because one party is down: the job would then use whichever directory happens to be left.
func (r *leadership) disputing(job *fsm.Job, key JobKey, found []finding) []string {
	memo := r.passes.of(key)
	if !agree(key, found) {
		memo.dispute = dispute{revision: job.Revision}
		for _, f := range found {
			memo.dispute.nodes = append(memo.dispute.nodes, f.node)
		}
		return memo.dispute.nodes
	}
	silent := func(node string) bool {
		s := r.sessions[node]
		if s == nil {
			return true
		}
		_, known := s.preflights[key]
		return !known && !s.excluded(job)
	}
	if memo.dispute.revision == job.Revision && slices.ContainsFunc(memo.dispute.nodes, silent) {
		return memo.dispute.nodes
	}
	return nil
}

// ambiguity returns the reason why a job waits when the given nodes disagree about its paths.
func (r *leadership) ambiguity(nodes []string) string {
	names := make([]string, len(nodes))
	for i, node := range nodes {
		names[i] = r.called(node)
	}
	slices.Sort(names)
	text := strings.Join(names[:min(len(names), namedNodes)], ", ")
	if len(names) > namedNodes {
		text += fmt.Sprintf(" and %d more", len(names)-namedNodes)
	}
	return fmt.Sprintf("the job's paths lead to different directories on %s; "+
		"choose one with a placement (ctl edit --set placement.nodes=NAME)", text)
}

// agree reports whether all findings have the same directories.
func agree(key JobKey, found []finding) bool {
	first := places{pass: key.Pass, node: found[0].node}
	first.source, first.destination, first.list = found[0].Source, found[0].Destination, found[0].List
	return len(first.matching(key, found)) == len(found)
}

// matching returns the findings that have the directories of p.
func (p places) matching(key JobKey, found []finding) []finding {
	return slices.DeleteFunc(slices.Clone(found), func(f finding) bool {
		side, _ := p.differs(key, &f.Preflight)
		return side != "" || p.foreign(&f.Preflight, nil) != ""
	})
}

// matchAnchor returns the findings that have the submitting node's directories. guessed reports
// whether the job has a path that the submitting node does not decide.
func matchAnchor(anchor places, key JobKey, found []finding) (matching []finding, guessed bool) {
	anchor = anchor.narrowed(key, found)
	return anchor.matching(key, found), anchor.leavesOpen(&found[0])
}

// narrowed returns the submitting node's directories without those that it lacks in effect: the
// empty mount point of a shared file system, and a destination that exists on another node while
// even its parent is missing here.
func (p places) narrowed(key JobKey, found []finding) places {
	if isBare(p.source, found, sourcePath) {
		p.source = nil
	}
	if isBare(p.destination, found, destinationPath) {
		p.destination = nil
	}
	if p.destination != nil && p.destination.Missing > 1 {
		others := p
		others.destination = nil
		exists := func(f finding) bool {
			return f.Destination != nil && f.Destination.Inode != 0 && !sameVolume(f.Destination, p.destination)
		}
		if slices.ContainsFunc(others.matching(key, found), exists) {
			p.destination = nil
		}
	}
	return p
}

// isBare reports whether id is an empty directory at a path where other nodes have mounted a shared
// file system: one from the network, or one that two nodes see. A disk of one node does not count.
func isBare(id *store.Identity, found []finding, path int) bool {
	if id == nil || !id.Empty {
		return false
	}
	for i := range found {
		other := found[i].paths()[path]
		if other == nil || other.Depth() <= id.Depth() {
			continue
		}
		shares := func(f finding) bool { return f.paths()[path] != nil && sameVolume(other, f.paths()[path]) }
		if other.Source != "" || slices.ContainsFunc(found[i+1:], shares) {
			return true
		}
	}
	return false
}

// sameVolume reports whether two identities that were taken at about the same time are in one mount.
func sameVolume(a, b *store.Identity) bool {
	return a.SameMount(b) && (a.Volume == b.Volume || a.Volume == "" || b.Volume == "")
}

// withoutPlaceholders removes the candidates that only appear to have a path which the anchor leaves
// open. They have an empty directory where another node has a mount, or a destination that does not
// exist yet while another candidate's does.
func withoutPlaceholders(anchor places, candidates, found []finding) []finding {
	for _, path := range []int{sourcePath, destinationPath} {
		if anchor.paths()[path] != nil {
			continue
		}
		depth := 0
		for i := range found {
			if id := found[i].paths()[path]; id != nil {
				depth = max(depth, id.Depth())
			}
		}
		candidates = slices.DeleteFunc(candidates, func(f finding) bool {
			id := f.paths()[path]
			return id != nil && id.Empty && id.Depth() < depth
		})
	}
	exists := func(f finding) bool { return f.Destination != nil && f.Destination.Inode != 0 }
	sources := slices.Clone(candidates)
	for i := range sources {
		sources[i].Destination = nil
	}
	// An existing destination must not settle a disagreement about the source.
	if anchor.destination == nil && slices.ContainsFunc(candidates, exists) && agree(candidates[0].Job, sources) {
		candidates = slices.DeleteFunc(candidates, func(f finding) bool { return !exists(f) })
	}
	return candidates
}
