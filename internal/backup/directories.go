package backup

import (
	"context"
	"encoding/json"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// relocator assigns a job's local directories to the restored node if this machine provably has the
// same ones, for example after a reboot or because the disk was moved here. Any other job keeps its
// recorded directories and waits. A directory that merely has the same path may contain different
// files, or lack files that the job has already counted.
type relocator struct {
	node     string // ID of the restored node
	saved    int64  // time of the snapshot, in Unix nanoseconds
	identify func(context.Context, job.LocalPaths) job.Directories
}

// relocate returns a job's recorded directories and its origin, updated for the restored cluster.
func (r relocator) relocate(ctx context.Context, j *fsm.Job) (*fsm.Places, *fsm.Origin) {
	places, origin := j.Places, j.Origin
	spec, err := job.DecodeSpec(j)
	if err != nil || places == nil && origin == nil {
		return places, origin
	}
	found, ok := r.find(ctx, job.LocalPathsOf(&spec))
	if !ok {
		return places, origin
	}
	var recorded [3]json.RawMessage
	if places != nil {
		recorded = [3]json.RawMessage{places.Source, places.Destination, places.List}
	} else {
		recorded = [3]json.RawMessage{origin.Source, origin.Destination, origin.List}
	}
	dirs := [3]*mount.Identity{found.Source, found.Destination, found.List}
	for i, text := range recorded {
		var want mount.Identity
		switch {
		case len(text) == 0:
			dirs[i] = nil
		case json.Unmarshal(text, &want) != nil || !r.sameDirectory(j, &want, dirs[i]):
			return places, origin
		}
	}
	here, err := place.NewOrigin(r.node, dirs[0], dirs[1], dirs[2])
	if err != nil || dirs == [3]*mount.Identity{} {
		return places, origin
	}
	if places != nil {
		places = &fsm.Places{Pass: places.Pass, Source: here.Source, Destination: here.Destination, List: here.List}
	}
	if origin != nil {
		origin = here
	}
	return places, origin
}

// find identifies the paths on this machine. It gives up when ctx ends, because a mount may hang.
func (r relocator) find(ctx context.Context, paths job.LocalPaths) (found job.Directories, ok bool) {
	if ctx.Err() != nil {
		return found, false
	}
	result := make(chan job.Directories, 1)
	go func() { result <- r.identify(ctx, paths) }()
	select {
	case found = <-result:
		return found, true
	case <-ctx.Done():
		return found, false
	}
}

// sameDirectory reports whether the directory found here (have) is the one that was recorded
// (want). On another machine, only an inode number together with its birth time proves that.
func (r relocator) sameDirectory(j *fsm.Job, want, have *mount.Identity) bool {
	if have == nil {
		return false
	}
	moved := *want
	moved.Machine = have.Machine
	switch {
	case !moved.Matches(have):
		return false
	case want.Inode != 0 && have.Inode == 0: // The directory is missing here.
		return false
	case want.Inode != 0:
		haveBirthTimes := want.Born != 0 && have.Born != 0
		return haveBirthTimes || isRecognizable(&moved, have)
	}
	// The destination did not exist when it was recorded, so there is no inode to compare. It must be
	// on a mount that can be recognized, or have been created while the job ran.
	mountsHaveBirthTimes := want.MountBorn != 0 && have.MountBorn != 0
	knownMount := mountsHaveBirthTimes || isRecognizable(&moved, have)
	createdByJob := have.Born != 0 && have.Born >= j.Submitted && have.Born <= r.saved
	samePath := want.Path == "" || want.Path == have.Path
	return (knownMount || createdByJob) && samePath && (j.Counts.Copied == 0 || !have.Empty)
}

// isRecognizable reports whether two equal identities are certainly of the same file system, even
// without birth times: it is on a named server, or has stayed mounted on this machine.
func isRecognizable(want, have *mount.Identity) bool {
	_, why := mount.CompareMounts(want, have)
	staysMounted := want.HasUnknownType() && why == mount.OneVolume
	return why == mount.OneShare || staysMounted
}
