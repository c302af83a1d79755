package scheduler

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/placement"
	"github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	// placeWindow is how long to wait after the first preflight for those of other nodes, before
	// the directories of a pass are chosen.
	placeWindow = 2 * time.Second
	// originWindow replaces placeWindow if a path does not exist on the submitting node. The other
	// nodes must then agree on the directory, and a slow node may be the one that disagrees.
	originWindow = 10 * time.Second
	// settleTime is how long a new leader waits before choosing directories, so that all workers
	// have time to call it.
	settleTime = 3 * time.Second
)

// placeChooser chooses the directories of a pass from the nodes' preflights, or explains why the
// job must wait.
type placeChooser struct {
	cfg       *LeaderConfig
	began     time.Duration // start of the leadership
	sessions  sessionTable
	places    *placeRegistry
	preflight *preflightTracker

	disputes memos[protocol.JobKey, dispute] // the latest disagreement about the paths of each active pass
}

// choice is the outcome of choosing the directories of a pass. At most one field is set.
type choice struct {
	best       *place.Candidate // the directories to use
	early      bool             // whether more preflights are expected
	waitReason string           // why the job must wait for a node or for a placement rule
	failure    string           // why no node has the right directories
}

// dispute records that nodes saw different directories for the same revision of a job.
type dispute struct {
	revision uint64
	nodes    []string
}

// placeCommand returns the command that records the directories of a pass, once enough nodes have
// reported theirs. The result wait is true if it is too early to decide. If no node has the right
// directories, the result named none holds the reason.
func (pc *placeChooser) placeCommand(job *fsm.Job, key protocol.JobKey) (fix fsm.Command, wait bool, none *protocol.Preflight) {
	recorded := pc.places.placesOf(job)
	if recorded.Pass == key.Pass && (job.State == fsm.Running || pc.preflight.firstReady(job, key) != nil) {
		return nil, false, nil
	}
	c := pc.choosePlaces(job, key)
	switch {
	case c.failure != "":
		return nil, false, &protocol.Preflight{Class: string(store.Misconfigured), Reason: c.failure}
	case c.best == nil:
		return nil, c.early, nil
	}
	best := pc.sessions[c.best.Node].preflights[key].Preflight // The candidate has groups instead of volumes.
	cmd, err := place.FixCommand(job, key, &best, recorded.Moved(&best))
	if err != nil {
		pc.cfg.Logger.Error("cannot record the job's directories", "job", job.ID, "error", err)
		return nil, true, nil
	}
	if job.Origin != nil {
		cmd.Node = c.best.Node
	}
	return cmd, false, nil
}

// candidates returns the successful preflights of the eligible nodes, grouped and ordered by node ID,
// and the arrival time of the oldest. It also reports whether every eligible node that accepts work
// has sent a preflight.
func (pc *placeChooser) candidates(job *fsm.Job, key protocol.JobKey) (found []place.Candidate, oldest time.Duration, all bool) {
	oldest, all = math.MaxInt64, true
	for _, node := range slices.Sorted(maps.Keys(pc.sessions)) {
		s := pc.sessions[node]
		p, known := s.preflights[key]
		switch {
		case s.excluded(job), pc.places.mayVanish(job, &p.Preflight):
		case known && p.OK && place.PathsOf(&p.Preflight) != (place.Paths{}):
			found = append(found, place.Candidate{Preflight: pc.places.groupedPreflight(job, &p.Preflight), Node: node})
			oldest = min(oldest, p.at)
		case !known && s.takesWork():
			all = false
		}
	}
	return found, oldest, all
}

// choosePlaces decides which directories a pass uses. The caller must hold mu.
func (pc *placeChooser) choosePlaces(job *fsm.Job, key protocol.JobKey) choice {
	found, oldest, all := pc.candidates(job, key)
	if len(found) == 0 {
		return choice{early: pc.places.awaitsComparison(job)} // Temporary workers may yet become candidates.
	}
	now := pc.cfg.Clock.Monotonic()
	waited := now - oldest
	settling := pc.cfg.Node != "" && !pc.cfg.Standalone && now-pc.began < pc.cfg.TimeScale.Of(settleTime)
	if !all && waited < placeWindow || settling {
		return choice{early: true}
	}
	c := pc.chooseAmong(job, key, found, all, waited)
	isUndisputed := c.best != nil && (job.Places == nil || c.best.Node == pc.places.placesOf(job).Node)
	if !isUndisputed && pc.places.awaitsComparison(job) {
		return choice{early: true}
	}
	return c
}

// chooseAmong applies the rule that fits the job's history.
func (pc *placeChooser) chooseAmong(job *fsm.Job, key protocol.JobKey, found []place.Candidate, all bool, waited time.Duration) choice {
	if job.Places != nil {
		return pc.chooseAgain(job, key, found)
	}
	if kept := pc.chooseKept(job, key, found); kept != nil {
		return choice{best: kept}
	}
	return pc.chooseFirst(job, key, found, all, waited)
}

// chooseKept picks the directories that were chosen before the job was restarted from scratch. It
// returns nil if there are none, if no node sees them, or if an edit has changed one of the paths.
func (pc *placeChooser) chooseKept(job *fsm.Job, key protocol.JobKey, found []place.Candidate) *place.Candidate {
	if job.Origin == nil || job.Origin.Chosen == "" {
		return nil
	}
	kept := pc.places.groupedRecord(job, pc.places.originPlaces(job))
	matching := kept.Matching(key, found)
	if len(matching) == 0 || kept.LeavesOpen(place.PathsOf(&matching[0].Preflight)) {
		return nil
	}
	i := slices.IndexFunc(matching, func(f place.Candidate) bool { return f.Node == kept.Node })
	return &matching[max(i, 0)]
}

// chooseAgain picks the directories for a later pass from the candidates that match the recorded
// mounts. The choice is empty if there are none.
func (pc *placeChooser) chooseAgain(job *fsm.Job, key protocol.JobKey, found []place.Candidate) choice {
	recorded := pc.places.placesOf(job)
	loose := recorded
	// Compare only the mounts. The pass has not started yet, so its directories may still be
	// replaced even if they have already been recorded.
	loose.Pass = 0
	found = slices.DeleteFunc(found, func(f place.Candidate) bool {
		side, _ := pc.places.differs(job, loose, key, &f.Preflight)
		return side != ""
	})
	if len(found) == 0 {
		return choice{}
	}
	if recorded.Node == "" { // Machines from one image may differ only in the content of a directory.
		emptied := func(f place.Candidate) bool { return recorded.Emptied(&f.Preflight) }
		if filled := slices.DeleteFunc(slices.Clone(found), emptied); len(filled) > 0 {
			found = filled
		}
	}
	if recorded.Node == "" && len(pc.places.mountsOf(job)) > 0 { // Nothing shows whose directories were recorded.
		if disputed := pc.disputingNodes(job, key, found); len(disputed) > 0 {
			return choice{waitReason: pc.ambiguityReason(disputed)}
		}
	}
	origin := job.Origin
	for _, preferred := range []func(place.Candidate) bool{
		func(f place.Candidate) bool { return origin != nil && f.Node == origin.Node },
		func(f place.Candidate) bool { return f.Node == recorded.Node },
		func(f place.Candidate) bool { return !recorded.Moved(&f.Preflight) },
	} {
		if i := slices.IndexFunc(found, preferred); i >= 0 {
			return choice{best: &found[i]}
		}
	}
	return choice{best: &found[0]}
}

// chooseFirst picks the directories for a job that has no recorded directories yet. The parameter
// waited is the age of the oldest candidate.
func (pc *placeChooser) chooseFirst(job *fsm.Job, key protocol.JobKey, found []place.Candidate, all bool, waited time.Duration) choice {
	origin := job.Origin
	anchor := pc.places.groupedRecord(job, pc.places.originPlaces(job))
	own := slices.IndexFunc(found, func(f place.Candidate) bool { return f.Node == anchor.Node })
	var failure string
	var reported bool
	if s := pc.sessions[anchor.Node]; s != nil {
		p, known := s.preflights[key]
		failure, reported = p.Reason, known
		if pc.places.mayVanish(job, &p.Preflight) {
			failure = temporaryDisk().Reason
		}
	}
	switch {
	case own >= 0:
		anchor.Source, anchor.Destination, anchor.List = found[own].Source, found[own].Destination, found[own].List
	case origin != nil && origin.Unknown && !reported && pc.sessions.absent(origin.Node):
		return choice{waitReason: pc.ownerAwayReason(job, origin.Node)}
	case origin != nil && origin.Unknown && !reported:
		return choice{early: true}
	}
	anchor = anchor.Narrowed(key, found)
	matching := anchor.Matching(key, found)
	// If the submitting node lacks one of the directories, the other nodes' reports must decide.
	guessed := anchor.LeavesOpen(place.PathsOf(&found[0].Preflight))
	if origin != nil && guessed && !all && waited < originWindow {
		return choice{early: true}
	}
	if len(matching) == 0 {
		if pc.sessions.absent(anchor.Node) || pc.sessions[anchor.Node].excluded(job) {
			return choice{waitReason: pc.ownerAwayReason(job, anchor.Node)}
		}
		if !reported {
			return choice{early: true}
		}
		reason := fmt.Sprintf("the job's paths are directories on %s, and no other node can access them", pc.cfg.nodeName(anchor.Node))
		if failure != "" {
			reason += fmt.Sprintf("; %s: %s", pc.cfg.nodeName(anchor.Node), failure)
		}
		return choice{failure: reason}
	}
	matching = place.WithoutPlaceholders(anchor, matching, found)
	if len(matching) == 0 {
		return choice{failure: "no node has both the source and the destination mounted; " +
			"mount both on at least one node"}
	}
	if i := slices.IndexFunc(matching, func(f place.Candidate) bool { return f.Node == anchor.Node }); i >= 0 {
		return choice{best: &matching[i]}
	}
	if disputed := pc.disputingNodes(job, key, matching); len(disputed) > 0 {
		return choice{waitReason: pc.ambiguityReason(disputed)}
	}
	return choice{best: &matching[0]}
}

// disputingNodes returns the nodes that disagree about a job's paths, or nil if all agree. A
// dispute does not end when one of the nodes goes down, because the job would then use whichever
// directory happened to remain.
func (pc *placeChooser) disputingNodes(job *fsm.Job, key protocol.JobKey, found []place.Candidate) []string {
	d := pc.disputes.getOrCreate(key)
	if !place.Agree(key, found) {
		*d = dispute{revision: job.Revision}
		for _, f := range found {
			d.nodes = append(d.nodes, f.Node)
		}
		return d.nodes
	}
	silent := func(node string) bool {
		s := pc.sessions[node]
		if s == nil {
			return true
		}
		_, known := s.preflights[key]
		return !known && !s.excluded(job)
	}
	if d.revision == job.Revision && slices.ContainsFunc(d.nodes, silent) {
		return d.nodes
	}
	return nil
}

// ambiguityReason returns the wait reason for a job whose paths resolve differently on the given
// nodes.
func (pc *placeChooser) ambiguityReason(nodes []string) string {
	names := make([]string, len(nodes))
	for i, node := range nodes {
		names[i] = pc.cfg.nodeName(node)
	}
	slices.Sort(names)
	text := strings.Join(names[:min(len(names), maxNamedNodes)], ", ")
	if len(names) > maxNamedNodes {
		text += fmt.Sprintf(" and %d more", len(names)-maxNamedNodes)
	}
	return fmt.Sprintf("the job's paths resolve to different directories on %s; "+
		"choose a node with ctl edit --set placement.nodes=NAME", text)
}

// ownerAwayReason returns the wait reason for a job whose directories are on an unavailable node.
func (pc *placeChooser) ownerAwayReason(job *fsm.Job, owner string) string {
	remedy := "choose another node (ctl edit --set placement.nodes=NAME)"
	if job.Places != nil {
		remedy += " and restart from scratch with its directories (ctl pause, ctl redo)"
	}
	name := pc.cfg.nodeName(owner)
	if pc.cfg.Departed != nil && pc.cfg.Departed(owner) {
		return fmt.Sprintf("the job's paths are directories on %s, which is no longer in the cluster, and no other node "+
			"can access them; %s", name, remedy)
	}
	if s := pc.sessions[owner]; s != nil && s.excluded(job) {
		return fmt.Sprintf("the job's paths are directories on %s, which the job's placement excludes, and no eligible node "+
			"can access them; add %s back to the placement, or %s", name, name, remedy)
	}
	if slices.Contains(pc.lowOnDisk(), owner) {
		return pc.lowDiskReason(owner)
	}
	if !pc.sessions.anyTakesWork() { // The nodes that are down may well see the directories.
		return fmt.Sprintf("the job's paths are directories on %s, which is down or not accepting work, and no other node "+
			"accepts work; bring %s back, or start another node that can access them", name, name)
	}
	return fmt.Sprintf("the job's paths are directories on %s, which is down or not accepting work, and no other node "+
		"can access them; bring %s back, or %s", name, name, remedy)
}

// lowOnDisk returns the IDs of the nodes that accept no work because their disks are nearly full.
func (pc *placeChooser) lowOnDisk() []string {
	if pc.cfg.LowOnDisk == nil {
		return nil
	}
	return pc.cfg.LowOnDisk()
}

// lowDiskReason returns the wait reason for a job that needs one of the nodes of lowOnDisk.
func (pc *placeChooser) lowDiskReason(node string) string {
	return fmt.Sprintf("%s accepts no work, because the disk of its data directory is nearly full; "+
		"free space there, and the job continues", pc.cfg.nodeName(node))
}

// matchesPlacement reports whether a job's placement is known to allow a node. Only a session has the
// node's labels.
func (pc *placeChooser) matchesPlacement(job *fsm.Job, node string) bool {
	if s := pc.sessions[node]; s != nil {
		return s.eligible(job)
	}
	return ruleOf(job).Allows(placement.Node{ID: node, Name: pc.cfg.nodeName(node)})
}

// anyTakesWork reports whether any node accepts work, or might.
func (tab sessionTable) anyTakesWork() bool {
	for _, s := range tab {
		if s.takesWork() {
			return true
		}
	}
	return false
}

// waitReason explains why a job that no node can work on should wait instead of being paused: it
// has no eligible node, its directories are on an unavailable node, or its paths are ambiguous. It
// returns "" if none of these applies. The caller must hold mu.
func (pc *placeChooser) waitReason(job *fsm.Job, key protocol.JobKey) string {
	if reason := pc.sessions.noEligibleNode(job); reason != "" {
		for _, node := range pc.lowOnDisk() {
			if pc.matchesPlacement(job, node) {
				return pc.lowDiskReason(node)
			}
		}
		return reason
	}
	if pc.preflight.firstReady(job, key) != nil {
		return ""
	}
	bound := pc.places.placesOf(job)
	if job.Places != nil && bound.Node == "" && job.State != fsm.Running {
		return pc.choosePlaces(job, key).waitReason
	}
	if job.Places == nil {
		c := pc.choosePlaces(job, key)
		if c.best != nil || c.early || c.waitReason != "" {
			return c.waitReason
		}
		bound = pc.places.originPlaces(job)
	}
	if bound.Node == "" || bound.Paths() == (place.Paths{}) {
		return ""
	}
	if !pc.sessions.absent(bound.Node) && pc.sessions[bound.Node].eligible(job) {
		return ""
	}
	for _, s := range pc.sessions {
		p, known := s.preflights[key]
		if s.excluded(job) || !s.takesWork() {
			continue
		}
		if !known {
			return "" // The node may still report that it sees the directories.
		}
		if p.OK && job.Places != nil && pc.preflight.evaluate(job, key, &p.Preflight).verdict != unable {
			return ""
		}
		if !p.OK && !bound.IsPath(p.Side) {
			return "" // The node failed for another reason, which the operator needs to see.
		}
	}
	return pc.ownerAwayReason(job, bound.Node)
}
