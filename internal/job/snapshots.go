package job

import (
	"cmp"
	"fmt"
	"sync"
)

// SnapshotsText describes the snapshot directory dir, whose last element is name, and how to leave it out.
func SnapshotsText(dir, name string) string {
	return fmt.Sprintf("%s looks like a file server's snapshots, and each of them is copied in full; "+
		"to leave them out, add --exclude '%s/'", dir, name)
}

// snapshotWarner returns a value for transfer.Job.OnSnapshots. source is the path of the job's source.
func (a *Env) snapshotWarner(source string) func(dir, name string) {
	named := cmp.Or(a.NamedSnapshots, new(sync.Map))
	return func(dir, name string) {
		if _, again := named.LoadOrStore([2]string{source, name}, true); again {
			return
		}
		text := SnapshotsText(dir, name)
		a.Remarkf("%s", text)
		if a.Warnings == nil && a.Log != nil { // on a node
			a.jobLog().Warn(text)
		}
	}
}
