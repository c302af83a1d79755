package scheduler

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Indexes of paths.
const (
	sourcePath = iota
	destinationPath
	listPath
)

// paths holds the directories of a job's source, destination and list. An entry is nil if it is not
// a local path, or not known.
type paths [3]*store.Identity

// pathNames holds the name of each entry of paths.
var pathNames = [...]string{"source", "destination", "list"}

func (p *Preflight) paths() paths { return paths{p.Source, p.Destination, p.List} }

// places are the directories that a job uses; nil where nothing is recorded.
type places struct {
	from        *fsm.Places // what they were read from
	pass        uint64
	node        string // on which they were identified; "" for an import and for earlier releases
	source      *store.Identity
	destination *store.Identity
	list        *store.Identity
}

func (p places) paths() paths { return paths{p.source, p.destination, p.list} }

// isPath reports whether a failure of the given side may be that of a recorded directory. Failures of
// the list count as the source's.
func (p places) isPath(side string) bool {
	return side == "source" && (p.source != nil || p.list != nil) || side == "destination" && p.destination != nil
}

// storedPlace is a directory in the state. Earlier releases ignore the node.
type storedPlace struct {
	store.Identity
	Node string `json:"node,omitempty"`
}

// readPlaces reads what the state has of a job's places.
func readPlaces(p *fsm.Places) (places, error) {
	out := places{from: p}
	if p == nil {
		return out, nil
	}
	var ids paths
	for i, text := range []json.RawMessage{p.Source, p.Destination, p.List} {
		if len(text) == 0 {
			continue
		}
		var stored storedPlace
		if err := json.Unmarshal(text, &stored); err != nil {
			return places{}, fmt.Errorf("read place: %w", err)
		}
		ids[i], out.node = &stored.Identity, stored.Node
	}
	out.pass, out.source, out.destination, out.list = p.Pass, ids[sourcePath], ids[destinationPath], ids[listPath]
	return out, nil
}

// encodePlaces encodes the directories that a node sees.
func encodePlaces(node string, ids paths) (p fsm.Places, err error) {
	for i, to := range []*json.RawMessage{&p.Source, &p.Destination, &p.List} {
		if ids[i] == nil {
			continue
		}
		*to, err = json.Marshal(storedPlace{*ids[i], node})
		if err != nil {
			return fsm.Places{}, fmt.Errorf("encode place: %w", err)
		}
	}
	return p, nil
}

// fixPlaces makes the command that records what a node reported.
func fixPlaces(job *fsm.Job, key JobKey, p *Preflight, moved bool) (fsm.Command, error) {
	encoded, err := encodePlaces(p.node, p.paths())
	if err != nil {
		return nil, err
	}
	return fsm.FixPlaces{
		Job: job.ID, Nonce: job.Nonce, Pass: key.Pass, Moved: moved,
		Source: encoded.Source, Destination: encoded.Destination, List: encoded.List,
	}, nil
}

// differs names the first path that is not the recorded directory, and returns "" if all are. In the
// pass of the record it must be the same directory. In another pass any directory of the same mount
// will do, because users may replace a directory between passes.
func (p places) differs(key JobKey, found *Preflight) (side, how string) {
	same := (*store.Identity).SameMount
	if p.pass == key.Pass {
		same = (*store.Identity).Same
	}
	for i, want := range p.paths() {
		have := found.paths()[i]
		if want == nil || have == nil || same(want, have) {
			continue
		}
		how = fmt.Sprintf("%s: the node has %s, but the job works with %s", pathNames[i], have, want)
		if have.Machine != want.Machine && have.Type == want.Type {
			how += " of another machine"
		}
		return pathNames[i], how
	}
	return "", ""
}

// foreign names the first path at which a node other than p.node has a look-alike of the recorded
// directory, and returns "" if there is none. A look-alike passes differs, but is on a clone of the
// file system, or is reached through a symbolic link that leads elsewhere in the mount. aliases
// holds the current volume of each path, if that has changed since it was recorded.
func (p places) foreign(found *Preflight, aliases *[3]string) (side string) {
	if p.node == "" || p.node == found.node {
		return ""
	}
	for i, want := range p.paths() {
		have := found.paths()[i]
		if want == nil || have == nil {
			continue
		}
		if !sameVolume(want, have) && (aliases == nil || aliases[i] != have.Volume) {
			return pathNames[i]
		}
		identical := want.Inode != 0 && have.Inode != 0 && want.Same(have)
		if !identical && want.Path != have.Path && want.Path != "" && have.Path != "" {
			return pathNames[i]
		}
	}
	return ""
}

// vouched reports whether a node is known to have had a job's directories. Such a node keeps them
// through a reboot, which changes their volumes.
func vouched(job *fsm.Job, recorded places, node string) bool {
	_, worked := slices.BinarySearch(job.Workers, node)
	return worked || node == recorded.node
}

// differs names the first path at which a node does not see the job's directory, and explains the
// difference. The caller holds mu.
func (r *leadership) differs(job *fsm.Job, recorded places, key JobKey, p *Preflight) (side, how string) {
	side, how = recorded.differs(key, p)
	if side != "" || vouched(job, recorded, p.node) {
		return side, how
	}
	side = recorded.foreign(p, &r.jobs.of(job.ID).volumes)
	if side == "" {
		return "", ""
	}
	return side, fmt.Sprintf("%s: the path leads to another directory than on %s", side, r.called(recorded.node))
}

// learnVolumes notes the current volumes of a job's directories from the pre-flight of a vouched
// node, so that the other nodes on its machine are recognized after a reboot. The caller holds mu.
func (r *leadership) learnVolumes(p *Preflight) {
	if !p.OK || p.paths() == (paths{}) {
		return
	}
	job := readJob(r.cfg.Machine, p.Job.ID)
	if job == nil || job.Places == nil || keyOf(job, p.Job.Pass) != p.Job {
		return
	}
	recorded := r.placesOf(job)
	if side, _ := recorded.differs(p.Job, p); side != "" || !vouched(job, recorded, p.node) {
		return
	}
	var volumes [3]string
	for i, id := range p.paths() {
		if id != nil {
			volumes[i] = id.Volume
		}
	}
	if memo := r.jobs.of(job.ID); memo.volumes != volumes {
		memo.volumes = volumes
		for _, s := range r.sessions {
			s.ready = nil
		}
	}
}

// moved reports whether a side is another directory than in the pass that was recorded.
func (p places) moved(found *Preflight) bool {
	other := func(was, is *store.Identity) bool { return was != nil && is != nil && !was.Same(is) }
	return other(p.source, found.Source) || other(p.destination, found.Destination)
}

// rightPlace reports whether what a node has open is what its task is about. The leader looks at the same, but at what the
// node last told it.
func rightPlace(job *fsm.Job, found *Preflight) bool {
	recorded, err := readPlaces(job.Places)
	if err != nil {
		return false
	}
	side, _ := recorded.differs(keyOf(job, job.Pass), found)
	return side == ""
}

// CheckPlaces returns the error with which the given pass of a job would be refused because a side
// is not the recorded one, for example because a disk is not mounted. Otherwise it returns nil.
func CheckPlaces(job *fsm.Job, pass uint64, found Preflight) error {
	recorded, err := readPlaces(job.Places)
	if err != nil {
		return fmt.Errorf("read the job's recorded mounts: %w", err)
	}
	if side, how := recorded.differs(keyOf(job, pass), &found); side != "" {
		return fmt.Errorf("%s%s", how, placeHint)
	}
	return nil
}

// openInPlace opens a job, or opens it anew where a side's path leads elsewhere than when it was opened. Tasks under way keep
// what they have open.
func (w *Worker) openInPlace(ctx context.Context, key JobKey, job *fsm.Job) (*openJob, error) {
	opened, err := w.jobs.acquire(ctx, key, job)
	if err != nil {
		return nil, err
	}
	moved := opened.moved(ctx)
	if moved == nil {
		return opened, nil
	}
	w.cfg.Logger.Warn("a side of the job is not what was opened, opening both anew", "job", job.ID, "reason", moved)
	w.jobs.outdate(key, opened)
	w.jobs.release(opened)
	return w.jobs.acquire(ctx, key, job)
}

// moved tells why a side is not what was opened, nil if both are.
func (e *openJob) moved(ctx context.Context) error {
	var sides []any
	if e.job.Source != nil {
		sides = append(sides, e.job.Source)
	}
	if e.job.Destination != nil {
		sides = append(sides, e.job.Destination)
	}
	for _, side := range sides {
		if s, ok := side.(store.Identifier); ok {
			if err := s.SamePlace(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// outdate closes a job as soon as nobody uses it, and lets the next user open it anew.
func (o *openJobs) outdate(key JobKey, e *openJob) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.entries[key] == e {
		o.drop(key, e)
	}
}

// report is what the node says of a job that it opened by a description of such a revision.
func (e *openJob) report(key JobKey, revision uint64) Preflight {
	p := e.preflight
	p.Job, p.Revision, p.OK = key, revision, true
	return p
}
