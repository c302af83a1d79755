// Package place compares the directories that a job's paths resolve to on different nodes, so that
// a job never runs against a missing mount or another machine's files. It holds no state. See
// "Which nodes may work on a job" in ../DESIGN.md.
//
// This package is not a supported API; only api/client is.
package place

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// Indexes into Paths.
const (
	SourcePath = iota
	DestinationPath
	ListPath
)

// Paths holds the directories of a job's source, destination and key list. An entry is nil if it is
// not a local path, or is unknown.
type Paths [3]*mount.Identity

// pathNames holds the name of each entry of Paths.
var pathNames = [...]string{"source", "destination", "list"}

// PathsOf returns the directories that a preflight reports.
func PathsOf(p *protocol.Preflight) Paths { return Paths{p.Source, p.Destination, p.List} }

// Record holds the directories that a job uses. A directory is nil if none is recorded.
type Record struct {
	From        *fsm.Places // the stored value that this was decoded from
	Pass        uint64
	Node        string // the node that reported them; "" for an import and for older versions
	Source      *mount.Identity
	Destination *mount.Identity
	List        *mount.Identity
}

// Paths returns the recorded directories.
func (p Record) Paths() Paths { return Paths{p.Source, p.Destination, p.List} }

// IsPath reports whether the given store ("source" or "destination") has a recorded directory,
// which a failure of that store may be related to. The key list counts as part of the source.
func (p Record) IsPath(side string) bool {
	switch side {
	case "source":
		return p.Source != nil || p.List != nil
	case "destination":
		return p.Destination != nil
	}
	return false
}

// storedPlace is the form in which a directory is stored in the state. Older versions ignore Node.
type storedPlace struct {
	mount.Identity
	Node string `json:"node,omitempty"`
}

// Read decodes a job's stored places. It returns an empty Record if p is nil.
func Read(p *fsm.Places) (Record, error) {
	out := Record{From: p}
	if p == nil {
		return out, nil
	}
	var ids Paths
	for i, text := range []json.RawMessage{p.Source, p.Destination, p.List} {
		if len(text) == 0 {
			continue
		}
		var stored storedPlace
		if err := json.Unmarshal(text, &stored); err != nil {
			return Record{}, fmt.Errorf("decode directory identity: %w", err)
		}
		ids[i], out.Node = &stored.Identity, stored.Node
	}
	out.Pass, out.Source, out.Destination, out.List = p.Pass, ids[SourcePath], ids[DestinationPath], ids[ListPath]
	return out, nil
}

// encodePlaces encodes the directories that a node sees.
func encodePlaces(node string, ids Paths) (p fsm.Places, err error) {
	for i, to := range []*json.RawMessage{&p.Source, &p.Destination, &p.List} {
		if ids[i] == nil {
			continue
		}
		*to, err = json.Marshal(storedPlace{*ids[i], node})
		if err != nil {
			return fsm.Places{}, fmt.Errorf("encode directory identity: %w", err)
		}
	}
	return p, nil
}

// FixCommand returns the command that records the directories in a node's preflight.
func FixCommand(job *fsm.Job, key protocol.JobKey, p *protocol.Preflight, moved bool) (fsm.FixPlaces, error) {
	encoded, err := encodePlaces(p.Sender, PathsOf(p))
	return fsm.FixPlaces{
		Job: job.ID, Nonce: job.Nonce, Pass: key.Pass, Moved: moved,
		Source: encoded.Source, Destination: encoded.Destination, List: encoded.List,
	}, err
}

// Differs returns the name of the first path that does not resolve to the recorded directory, and a
// description of the difference. It returns empty strings if all paths match. Within the recorded
// pass, the directory must be identical. In another pass, any directory on the same mount matches,
// because users may replace a directory between passes.
func (p Record) Differs(key protocol.JobKey, found *protocol.Preflight) (side, how string) {
	for i, want := range p.Paths() {
		have := PathsOf(found)[i]
		same := (*mount.Identity).MatchesMount
		// Each mount of a bucket assigns its own inode numbers, so a Comparison takes their place.
		if p.Pass == key.Pass && !p.isOtherMount(want, have, found.Sender) {
			same = isResumable
		}
		if want == nil || have == nil || same(want, have) {
			continue
		}
		how = fmt.Sprintf("%s: the node sees %s, but the job uses %s", pathNames[i], have, want)
		isElsewhere := have.Machine != want.Machine && have.Type == want.Type
		switch {
		case isElsewhere && want.IsLocal(): // The two descriptions may well be identical.
			how = fmt.Sprintf("%s: the job's directory is on another machine (%s); "+
				"%s is local to each machine, so the node has a different directory at that path", pathNames[i], want, want.Type)
		case isElsewhere:
			how += " on another machine"
		case have.String() == want.String(): // Only their birth times differ.
			how += ", which has been removed and created again"
		}
		return pathNames[i], how
	}
	return "", ""
}

// isResumable reports whether a pass that began in the directory want may continue in have.
func isResumable(want, have *mount.Identity) bool {
	if _, why := mount.Compare(want, have); why == mount.InventedInodes {
		return !have.Empty // An empty directory may have replaced the one that held the copies.
	}
	return want.Matches(have)
}

// Foreign detects a node, other than p.Node, whose directory only looks like the recorded one. Such
// a directory passes the check in Differs, but is on a clone of the file system, is reached through
// a symbolic link that points elsewhere in the mount, or has other mounts below it. Foreign returns the
// name of the first such path, or "" if there is none. The parameter aliases holds the current volume
// of each path whose volume has changed since it was recorded.
func (p Record) Foreign(found *protocol.Preflight, aliases *[3]string) (side string) {
	if p.Node == "" || p.Node == found.Sender {
		return ""
	}
	for i, want := range p.Paths() {
		have := PathsOf(found)[i]
		if want == nil || have == nil {
			continue
		}
		isAlias := aliases != nil && have.Volume != "" && aliases[i] == have.Volume
		if !sameVolume(want, have) && !isAlias {
			return pathNames[i]
		}
		if leadsElsewhere(want, have) || hasOtherSubmounts(want, have) {
			return pathNames[i]
		}
	}
	return ""
}

// leadsElsewhere reports whether a path is known to resolve to another directory of the same volume.
func leadsElsewhere(want, have *mount.Identity) bool {
	switch {
	case want.Inode != 0 && have.Inode != 0 && want.Matches(have): // One directory may be mounted at two paths.
		return false
	case want.Path == "" || have.Path == "": // Older releases report no path.
		return false
	}
	return want.Path != have.Path
}

// hasOtherSubmounts reports whether two directories are known to have different mounts below them. Older
// releases do not report those, and a missing directory has none.
func hasOtherSubmounts(want, have *mount.Identity) bool {
	return want.Submounts != "" && have.Submounts != "" && want.Submounts != have.Submounts
}

// Vouched reports whether a node is known to have had access to a job's directories. Such a node
// remains trusted after a reboot, even though a reboot changes the directories' volumes.
func Vouched(job *fsm.Job, recorded Record, node string) bool {
	_, worked := slices.BinarySearch(job.Workers, node)
	return worked || node == recorded.Node
}

// Moved reports whether the source or destination is a different directory than in the recorded
// pass.
func (p Record) Moved(found *protocol.Preflight) bool {
	other := func(was, is *mount.Identity) bool { return was != nil && is != nil && !was.Matches(is) }
	return other(p.Source, found.Source) || other(p.Destination, found.Destination)
}

// Emptied reports whether a node's source is an empty directory that may be on its own disk, although
// the recorded one had entries.
func (p Record) Emptied(found *protocol.Preflight) bool {
	if p.Source == nil || found.Source == nil {
		return false
	}
	return !found.Source.IsNetwork() && found.Source.Empty && !p.Source.Empty
}

// Check returns an error if the given pass of a job must not run because a path does not resolve to
// the recorded directory, for example because a disk is not mounted.
func Check(job *fsm.Job, pass uint64, found protocol.Preflight) error {
	recorded, err := Read(job.Places)
	if err != nil {
		return fmt.Errorf("read the job's recorded mounts: %w", err)
	}
	if side, how := recorded.Differs(protocol.KeyOf(job, pass), &found); side != "" {
		return fmt.Errorf("%s%s", how, LostHint)
	}
	return nil
}

// LostHint is appended to the pause reason of a job whose recorded directories are no longer
// available.
const LostHint = "; restore the original directory or mount and resume the job (ctl continue), " +
	"or restart it from scratch (ctl redo, import --restart) to use the current one"
