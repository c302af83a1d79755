package scheduler

import (
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
	"github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// mayVanish reports whether the destination in a preflight is on a disk of a temporary worker that
// the job does not name. Such a preflight never determines the job's directories.
func (pr *placeRegistry) mayVanish(job *fsm.Job, p *protocol.Preflight) bool {
	s := pr.sessions[p.Sender]
	if s == nil || !s.temporary {
		return false
	}
	named := len(ruleOf(job).Nodes) > 0 && s.eligible(job)
	return mayBeOwnDisk(p.Destination) && !named && !pr.sharesDestination(job, p)
}

// mayBeOwnDisk reports whether dir is a directory that is not known to be on a network file system.
func mayBeOwnDisk(dir *mount.Identity) bool { return dir != nil && !dir.IsNetwork() }

// sharesChosenDisk reports whether a node's destination is on the volume that another node has
// supplied for the pass, because both run on one machine.
func sharesChosenDisk(recorded place.Record, pass uint64, p *protocol.Preflight) bool {
	if recorded.Pass != pass || recorded.Destination == nil {
		return false
	}
	chosenElsewhere := recorded.Node != "" && recorded.Node != p.Sender
	_, why := mount.CompareMounts(recorded.Destination, p.Destination)
	return chosenElsewhere && why == mount.OneVolume
}

// temporaryDisk returns the eligibility of a node for which mayVanish is true.
func temporaryDisk() Eligibility {
	e := Eligibility{Side: string(store.RoleDestination), Class: string(store.Misconfigured)}
	return e.withReason(message.New("node.temporary_disk",
		"the destination is on the disk of a temporary worker; to write there anyway, name that node in placement.nodes"))
}
