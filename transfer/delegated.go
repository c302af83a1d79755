package transfer

import (
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// An NFSv4 client that holds a delegation shows a file's new ctime, but keeps serving its old ACL. Neither a
// comparison nor a new copy can then be trusted, so the key fails. A loss would not do: an operator may accept it,
// and the copy would stay open to users whom the source has shut out.

const reasonDelegated = "its attributes have changed, but this machine's NFS client holds a delegation and may show an old ACL; " +
	"mount the source again, or turn off the server's delegations"

// mayShowOldACL reports whether src, which has a copy, is such a file.
func (e *taskEnv) mayShowOldACL(src *store.Object) bool {
	files, ok := e.job.Source.(store.DelegationChecker)
	if !ok || !e.policy.refreshesAccess {
		return false
	}
	if !e.comparesXattrs(src) || !files.DetectsDelegations() {
		return false
	}
	return e.mayHaveOnlyNewAttributes(files, src) && files.IsDelegated(src.Name())
}

// mayHaveOnlyNewAttributes reports whether src has the size and the time of its copy, and no earlier pass has
// recorded its present ctime. A write would have recalled the delegation.
func (e *taskEnv) mayHaveOnlyNewAttributes(files store.ChangeTracker, src *store.Object) bool {
	from, srcErr := files.FreshStatus(src.Name())
	to, dstErr := e.job.Destination.(store.FileSystem).Status(src.Key)
	switch {
	case srcErr != nil, dstErr != nil: // The comparison or the copy reports the error.
		return false
	case from.Size != to.Size, from.ModTime.Sub(to.ModTime).Abs() >= time.Second: // A copy may lack the fraction.
		return false
	case e.ledger == nil:
		return true
	}
	inode := int64(from.ID.Inode) //nolint:gosec // as in a listing
	now := &store.Object{Key: src.Key, Size: from.Size, ModTime: from.ModTime, Written: from.Changed, Identity: inode}
	copied := &store.Object{Key: src.Key, Size: to.Size, ModTime: to.ModTime, Written: to.Changed}
	_, sameSource, _, _ := e.ledger.Changes(e.job.versionsRecord(now, copied))
	return !sameSource
}
