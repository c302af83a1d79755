package scheduler

import (
	"fmt"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// placeRegistry caches the directories that each job uses, and those of its origin.
type placeRegistry struct {
	cfg      *LeaderConfig
	sessions sessionTable
	memos    memos[string, placeMemo] // by job ID
}

type placeMemo struct {
	places   *place.Record // the job's recorded directories, decoded from the state
	placesAt uint64        // the job's revision when places was decoded
	volumes  [3]string     // the current volume of each path; see learnVolumes

	mounts   map[mountKey]*mountMemo // the directories on file systems of unknown types
	hasOwner bool                    // see watchOwner
}

// placesOf returns a job's recorded directories in decoded form. The result is cached until the
// directories or the spec change. The caller must hold mu.
func (pr *placeRegistry) placesOf(job *fsm.Job) place.Record {
	memo := pr.memos.getOrCreate(job.ID)
	if memo.places != nil && memo.places.From == job.Places && memo.placesAt == job.Revision {
		return *memo.places
	}
	p, err := place.Read(job.Places)
	if err != nil {
		pr.cfg.Logger.Error("cannot read the job's recorded directories", "job", job.ID, "error", err)
	}
	p.From = job.Places
	if p.List == nil && job.Places != nil {
		p.List = pr.originPlaces(job).List // An edit has changed the job's key list.
	}
	memo.places, memo.placesAt = &p, job.Revision
	return p
}

// differs returns the name of the first path at which a node does not see the job's directory, and
// a description of the difference. The caller must hold mu.
func (pr *placeRegistry) differs(job *fsm.Job, recorded place.Record, key protocol.JobKey, p *protocol.Preflight) (side, how string) {
	side, how = recorded.Differs(key, p)
	// Places from before level 2 name neither a node nor a volume, so Foreign cannot detect a clone.
	if side == "" && recorded.Node == "" && len(pr.sessions) > 1 && recorded.Emptied(p) && !recorded.Source.Matches(p.Source) {
		return "source", fmt.Sprintf("source: the node sees an empty directory (%s), but the job uses %s", p.Source, recorded.Source)
	}
	if side != "" {
		return side, how
	}
	recorded, grouped := pr.groupedRecord(job, recorded), pr.groupedPreflight(job, p)
	side, how = pr.lacksEvidence(job, recorded, &grouped)
	if side != "" || place.Vouched(job, recorded, p.Sender) {
		return side, how
	}
	side = recorded.Foreign(&grouped, &pr.memos.getOrCreate(job.ID).volumes)
	if side == "" {
		return "", ""
	}
	return side, fmt.Sprintf("%s: the path resolves to a different directory than on %s, or has other mounts below it",
		side, pr.cfg.nodeName(recorded.Node))
}

// learn records what a preflight shows about the directories of its job. The caller must hold mu.
func (pr *placeRegistry) learn(p *protocol.Preflight) {
	if !p.OK || place.PathsOf(p) == (place.Paths{}) {
		return
	}
	job := readJob(pr.cfg.Machine, p.Job.ID)
	if job == nil || protocol.KeyOf(job, p.Job.Pass) != p.Job {
		return
	}
	pr.learnMounts(job, p)
	if job.Places != nil {
		pr.learnVolumes(job, p)
	}
}

// learnVolumes records which volumes a job's directories are on now, using the preflight of a
// trusted node (see place.Vouched). A reboot changes the volume IDs, and other nodes on the same
// machine would otherwise no longer be recognized. The caller must hold mu.
func (pr *placeRegistry) learnVolumes(job *fsm.Job, p *protocol.Preflight) {
	recorded := pr.placesOf(job)
	if side, _ := recorded.Differs(p.Job, p); side != "" || !place.Vouched(job, recorded, p.Sender) {
		return
	}
	var volumes [3]string
	for i, id := range place.PathsOf(p) {
		if id != nil {
			volumes[i] = id.Volume
		}
	}
	if memo := pr.memos.getOrCreate(job.ID); memo.volumes != volumes {
		memo.volumes = volumes
		pr.forgetReadiness()
	}
}

// forgetReadiness makes the leader evaluate the nodes' preflights again. The caller must hold mu.
func (pr *placeRegistry) forgetReadiness() {
	for _, s := range pr.sessions {
		s.ready = nil
	}
}

// originPlaces returns the directories in a job's origin. The caller must hold mu.
func (pr *placeRegistry) originPlaces(job *fsm.Job) place.Record {
	origin := job.Origin
	if origin == nil {
		return place.Record{}
	}
	p, err := place.ReadOrigin(origin)
	if err != nil {
		pr.cfg.Logger.Error("cannot read the job's directories on the node that it was submitted to", "job", job.ID, "error", err)
	}
	return p
}
