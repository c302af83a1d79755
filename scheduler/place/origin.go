package place

import (
	"cmp"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// NewOrigin records the directories that a job's paths resolve to on the node to which the job is
// submitted. An identity is nil if the job has no such path, or if the path does not exist on the
// node.
func NewOrigin(node string, source, destination, list *mount.Identity) (*fsm.Origin, error) {
	encoded, err := encodePlaces(node, Paths{source, destination, list})
	if err != nil {
		return nil, err
	}
	return &fsm.Origin{Node: node, Source: encoded.Source, Destination: encoded.Destination, List: encoded.List}, nil
}

// ChosenOrigin returns a job's origin with the directories that were last chosen for it. It returns
// nil if the job has no origin, or if no directories have been chosen.
func ChosenOrigin(job *fsm.Job) *fsm.Origin {
	if job.Origin == nil {
		return nil
	}
	origin := *job.Origin
	if origin.Chosen != "" {
		return &origin
	}
	// An edit of the placement excluded the node that chose the directories. Until the job restarts
	// from scratch, the directories that it recorded still apply.
	recorded, err := Read(job.Places)
	if err != nil || recorded.Node == "" {
		return nil
	}
	return &fsm.Origin{
		Node: origin.Node, Chosen: recorded.Node,
		Source: job.Places.Source, Destination: job.Places.Destination, List: job.Places.List,
	}
}

// RecordedOrigin returns the directories that a job's last pass recorded, in the form that Sees
// compares. It is for jobs that were stored without an origin, so its node may be "". The job must
// have places.
func RecordedOrigin(job *fsm.Job) (*fsm.Origin, error) {
	p := job.Places
	recorded, err := Read(p)
	return &fsm.Origin{Node: recorded.Node, Source: p.Source, Destination: p.Destination, List: p.List}, err
}

// Sees reports whether a node can access all of a job's directories. It compares the node's
// directories (have) with those recorded for the job (want).
func Sees(have, want *fsm.Origin) bool {
	h, herr := ReadOrigin(have)
	w, werr := ReadOrigin(want)
	if herr != nil || werr != nil {
		return false
	}
	return !h.LeavesOpen(w.Paths()) && w.seenBy(h.Node, h.Paths())
}

// seenBy reports whether a node's directories are consistent with p. It uses the rule for a later
// pass, under which a directory may have been replaced within the same mount.
func (p Record) seenBy(node string, ids Paths) bool {
	found := protocol.Preflight{Sender: node, Source: ids[SourcePath], Destination: ids[DestinationPath], List: ids[ListPath]}
	p.Pass = 0
	side, _ := p.Differs(protocol.JobKey{Pass: 1}, &found)
	return side == "" && p.Foreign(&found, nil) == ""
}

// Bound returns the directories that a job uses or, if it has not chosen any yet, those of its origin.
func Bound(job *fsm.Job) (Record, error) {
	if job.Places == nil && job.Origin != nil {
		return ReadOrigin(job.Origin)
	}
	return Read(job.Places)
}

// OtherOwner returns the node whose directories a job uses, if the given node has a different
// directory at one of the job's paths, or one that needs a Comparison. Otherwise it returns "". A
// missing path or an empty mount point does not count as a different directory.
func OtherOwner(job *fsm.Job, node string, source, destination, list *mount.Identity) string {
	bound, err := Bound(job)
	if err != nil || Vouched(job, bound, node) {
		return ""
	}
	ids := Paths{source, destination, list}
	for i, want := range bound.Paths() {
		have := ids[i]
		if want == nil || have == nil {
			continue
		}
		bare := isMountPointOf(have, want) || isMountPointOf(want, have)
		undecided := want.Missing > 1 && job.Places == nil && job.Origin.Chosen == ""
		if have.Missing > 0 || bare || undecided {
			ids[i] = nil
		}
	}
	if bound.seenBy(node, ids) {
		return ""
	}
	return bound.Node
}

// isMountPointOf reports whether dir looks like the empty directory on which another node has mounted other.
func isMountPointOf(dir, other *mount.Identity) bool { return dir.Empty && dir.Depth() < other.Depth() }

// ReadOrigin decodes the directories in an origin.
func ReadOrigin(origin *fsm.Origin) (Record, error) {
	p, err := Read(&fsm.Places{Source: origin.Source, Destination: origin.Destination, List: origin.List})
	p.Node = cmp.Or(origin.Chosen, origin.Node)
	return p, err
}
