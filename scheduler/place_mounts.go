package scheduler

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// This file holds the placeRegistry's evidence about file systems of unknown types. Their identities can
// be equal on unrelated machines, so the registry puts the nodes' directories into groups that are known
// to have the same files. A group is named after the volume of its first member. Package place then
// compares identities in which each volume has been replaced by its group.

// mountKey names one path of a job on one node.
type mountKey struct {
	node string
	path int // index into place.Paths
}

// mountMemo holds the evidence about a directory on a file system of an unknown type.
type mountMemo struct {
	dir     *mount.Identity // from the node's latest preflight
	written bool            // whether the job writes to the directory
	group   string
	// pass is that of the latest preflight, and joinedIn the last one in which the directory was compared or
	// formed its group. A new mount can have the volume of the one before, so evidence lasts for one pass.
	pass, joinedIn protocol.JobKey

	comparing bool           // whether a comparison is in flight
	found     place.Findings // details of the latest comparison
	failures  int            // number of comparisons that found no evidence
	failure   error          // result of the latest such comparison
	retryAt   time.Duration  // earliest time for the next comparison
}

// covers reports whether the memo's evidence applies to a directory that its node has reported.
func (m *mountMemo) covers(dir *mount.Identity, written bool) bool {
	if m.written != written || !m.dir.Matches(dir) {
		return false
	}
	return m.dir.Volume == dir.Volume && m.dir.Path == dir.Path
}

// isStale reports whether the directory is in another volume's group because of an earlier pass.
func (m *mountMemo) isStale() bool {
	isOwnGroup := m.group == m.dir.Volume || m.dir.Volume == ""
	return m.joinedIn != m.pass && !isOwnGroup
}

// learnMounts records the directories in a successful preflight that need evidence. The caller must
// hold mu.
func (pr *placeRegistry) learnMounts(job *fsm.Job, p *protocol.Preflight) {
	for path, dir := range place.PathsOf(p) {
		if dir == nil || !dir.HasUnknownType() || p.Sender == "" {
			continue
		}
		key, written := mountKey{p.Sender, path}, place.IsWritten(job, path)
		mounts := pr.memos.getOrCreate(job.ID).mounts
		if mounts == nil {
			mounts = map[mountKey]*mountMemo{}
			pr.memos[job.ID].mounts = mounts
		}
		before := mounts[key]
		if before != nil && before.covers(dir, written) {
			before.dir, before.pass = dir, p.Job
			if before.isStale() && p.Sender == pr.placesOf(job).Node { // The others are compared with this one.
				before.group = dir.Volume
			}
			continue
		}
		// A node that reports no volume is a group of its own.
		m := &mountMemo{dir: dir, written: written, group: cmp.Or(dir.Volume, p.Sender), pass: p.Job, joinedIn: p.Job}
		if before == nil && pr.wasAdmitted(job, key) {
			m.group, m.joinedIn = pr.groupedRecord(job, pr.placesOf(job)).Paths()[path].Volume, protocol.KeyOf(job, job.Pass)
		}
		mounts[key] = m
		pr.forgetReadiness() // The recorded node may have left its group.
	}
}

// wasAdmitted reports whether an earlier leader had evidence for a node's directory. That lets a pass
// continue if the leader was lost together with the node that recorded the directories.
func (pr *placeRegistry) wasAdmitted(job *fsm.Job, key mountKey) bool {
	recorded := pr.placesOf(job)
	want := recorded.Paths()[key.path]
	switch {
	case want == nil, key.node == recorded.Node:
		return false
	case recorded.Pass != job.Pass: // Job.Workers belongs to the previous directories.
		return false
	case want.Volume == "": // A record of release 0.9.0 or earlier names nodes without evidence.
		return false
	}
	return slices.Contains(job.Workers, key.node)
}

// mountsOf returns the evidence about a job's directories. It is empty for most jobs.
func (pr *placeRegistry) mountsOf(job *fsm.Job) map[mountKey]*mountMemo {
	if memo := pr.memos[job.ID]; memo != nil {
		return memo.mounts
	}
	return nil
}

// grouped returns a node's directories with their groups in place of their volumes.
func (pr *placeRegistry) grouped(job *fsm.Job, node string, dirs place.Paths) place.Paths {
	for path, dir := range dirs {
		m := pr.mountsOf(job)[mountKey{node, path}]
		if dir != nil && m != nil && m.dir.MatchesMount(dir) {
			dirs[path] = new(*dir)
			dirs[path].Volume = m.group
		}
	}
	return dirs
}

func (pr *placeRegistry) groupedRecord(job *fsm.Job, r place.Record) place.Record {
	return r.WithPaths(pr.grouped(job, r.Node, r.Paths()))
}

func (pr *placeRegistry) groupedPreflight(job *fsm.Job, p *protocol.Preflight) protocol.Preflight {
	return place.WithPaths(*p, pr.grouped(job, p.Sender, place.PathsOf(p)))
}

// lacksEvidence returns the name of the first path at which a node is not in the group of the recorded
// directory, and the reason. Both arguments must be grouped.
func (pr *placeRegistry) lacksEvidence(job *fsm.Job, recorded place.Record, p *protocol.Preflight) (side, how string) {
	if recorded.Node == "" || recorded.Node == p.Sender {
		return "", ""
	}
	for path, want := range recorded.Paths() {
		have, m := place.PathsOf(p)[path], pr.mountsOf(job)[mountKey{p.Sender, path}]
		if want == nil || have == nil {
			continue
		}
		if m == nil || !want.HasUnknownType() { // The identities are enough.
			continue
		}
		// Stale evidence may only choose the next pass's directories, in case the recorded node is gone.
		isCurrent := !m.isStale() || recorded.Pass != m.pass.Pass
		side, owner := place.SideOf(path), pr.cfg.nodeName(recorded.Node)
		switch {
		case have.Volume == want.Volume && isCurrent:
		case have.Device:
			return side, fmt.Sprintf("%s: the path is on another disk than on %s", side, owner)
		case m.failure != nil:
			return side, fmt.Sprintf("%s: the node is not known to see the same files as %s: %v", side, owner, m.failure)
		default:
			return side, fmt.Sprintf("%s: the node's files have not been compared with those on %s", side, owner)
		}
	}
	return pr.needsOwner(job, p)
}

// deletesByListing reports whether a job deletes objects because of what it sees at its source. A sample is
// not enough for that, because it cannot distinguish a store from a replica that is a little behind.
func deletesByListing(job *fsm.Job) bool { return job.Limits.Delete.Apply || job.Limits.Move }

// needsOwner is the part of lacksEvidence for a node that may only help the recorded node.
func (pr *placeRegistry) needsOwner(job *fsm.Job, p *protocol.Preflight) (side, how string) {
	recorded, m := pr.placesOf(job), pr.mountsOf(job)[mountKey{p.Sender, place.SourcePath}]
	if m == nil || !deletesByListing(job) || pr.hasOwner(job, m.pass) {
		return "", ""
	}
	if !recorded.ReliesOnSample(job, &protocol.Preflight{Sender: p.Sender, Source: m.dir}) {
		return "", ""
	}
	side, owner := place.SideOf(place.SourcePath), pr.cfg.nodeName(recorded.Node)
	return side, fmt.Sprintf("%s: the job deletes objects, so it needs the directory on %s", side, owner)
}

// helpersOf returns the nodes that needsOwner would reject if the recorded node were down. The caller must
// hold mu.
func (pr *placeRegistry) helpersOf(job *fsm.Job) []string {
	if !deletesByListing(job) {
		return nil
	}
	return slices.Sorted(maps.Keys(pr.sampledNodes(job)))
}

// hasOwner reports whether the node that reported a job's directories has them open for a pass.
func (pr *placeRegistry) hasOwner(job *fsm.Job, key protocol.JobKey) bool {
	recorded := pr.placesOf(job)
	s := pr.sessions[recorded.Node]
	if s == nil || !s.takesWork() {
		return false
	}
	p := s.preflights[key]
	side, _ := recorded.Differs(key, &p.Preflight)
	return p.OK && side == ""
}

// watchOwner makes the leader evaluate the preflights again if the result of hasOwner has changed. The caller
// must hold mu.
func (pr *placeRegistry) watchOwner(job *fsm.Job, key protocol.JobKey) {
	if memo, has := pr.memos.getOrCreate(job.ID), pr.hasOwner(job, key); memo.hasOwner != has {
		memo.hasOwner = has
		pr.forgetReadiness()
	}
}

// sharesDestination reports whether a comparison has shown that a node's destination is on a store that is
// also mounted elsewhere.
func (pr *placeRegistry) sharesDestination(job *fsm.Job, p *protocol.Preflight) bool {
	mounts := pr.mountsOf(job)
	own := mounts[mountKey{p.Sender, place.DestinationPath}]
	if own == nil || !own.dir.MatchesMount(p.Destination) {
		return false
	}
	for key, other := range mounts {
		if key.path == place.DestinationPath && other.group == own.group && other.dir.Volume != own.dir.Volume {
			return true
		}
	}
	return false
}

// sampledNodes returns the nodes of a running job for which place.Record.ReliesOnSample is true, or nil
// if there are none. The caller must hold mu.
func (pr *placeRegistry) sampledNodes(job *fsm.Job) (nodes map[string]bool) {
	if len(pr.mountsOf(job)) == 0 {
		return nil
	}
	recorded, key := pr.placesOf(job), protocol.KeyOf(job, job.Pass)
	for node, s := range pr.sessions {
		if p := s.preflights[key]; p.OK && recorded.ReliesOnSample(job, &p.Preflight) {
			if nodes == nil {
				nodes = map[string]bool{}
			}
			nodes[node] = true
		}
	}
	return nodes
}

// confirmsScans reports whether a node that relies on a sample may scan, because the recorded node can confirm
// each directory that it lists. That does not show a file that was changed in place on only one of two replicas,
// so a job that deletes, checks or migrates is scanned only by the recorded node. The caller must hold mu.
func (pr *placeRegistry) confirmsScans(job *fsm.Job, node string) bool {
	m := pr.mountsOf(job)[mountKey{node, place.SourcePath}]
	switch {
	case m == nil, !m.found.DirTimes:
		return false
	case job.Type != fsm.TypeCopy, deletesByListing(job), job.IsMigration():
		return false
	}
	return pr.placesOf(job).List == nil && pr.hasOwner(job, m.pass)
}
