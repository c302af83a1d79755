package place

import (
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// Comparison asks whether two nodes see the same files at one of a job's paths.
type Comparison struct {
	Path         int             // index into Paths
	Known, Other string          // node IDs; only Known may write
	Directory    *mount.Identity // the directory on Known
	// Probe is set if the job writes to the directory. Equal files then prove nothing, and Other must
	// find a file that Known has written.
	Probe bool
}

// Findings holds the details of a Comparison that has succeeded.
type Findings struct {
	// DirTimes is set if both nodes see the same exact times for the directories of a source, so that one can
	// confirm the other's scan.
	DirTimes bool `json:"dir_times,omitempty"`
}

// SideOf returns "source", "destination" or "list" for an index into Paths.
func SideOf(path int) string { return pathNames[path] }

// IsWritten reports whether a job writes to the path with the given index.
func IsWritten(job *fsm.Job, path int) bool {
	return path == DestinationPath && job.Type == fsm.TypeCopy
}

// NeedsComparison reports whether only a Comparison can show that another mount is the same as that
// of dir, which may be nil.
func NeedsComparison(dir *mount.Identity) bool {
	return dir != nil && dir.HasUnknownType() && !dir.Device
}

// WithPaths returns p with other directories.
func (p Record) WithPaths(ids Paths) Record {
	p.Source, p.Destination, p.List = ids[SourcePath], ids[DestinationPath], ids[ListPath]
	return p
}

// WithPaths returns a preflight with other directories.
func WithPaths(p protocol.Preflight, ids Paths) protocol.Preflight {
	p.Source, p.Destination, p.List = ids[SourcePath], ids[DestinationPath], ids[ListPath]
	return p
}

// ReliesOnSample reports whether a node reads a path through another mount than p.Node does, and only
// a sample of the files has shown that both are the same.
func (p Record) ReliesOnSample(job *fsm.Job, found *protocol.Preflight) bool {
	for i, want := range p.Paths() {
		if !IsWritten(job, i) && p.isOtherMount(want, PathsOf(found)[i], found.Sender) {
			return true
		}
	}
	return false
}

// isOtherMount reports whether a node other than p.Node has a mount of its own, whose type does not
// show whether it is shared. Either directory may be nil.
func (p Record) isOtherMount(want, have *mount.Identity, node string) bool {
	if p.Node == "" || node == "" || node == p.Node {
		return false
	}
	return NeedsComparison(want) && have != nil && !sameVolume(want, have)
}
