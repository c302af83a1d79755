package transfer

import (
	"context"
	"io/fs"
	"runtime"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/internal/rights"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/xattr"
)

// A chown or chmod changes neither the size nor the time of a file. With Keep.Refresh, a job between file
// systems compares the owner and the mode of each file, and updates the copy in place. Whatever the
// destination refuses is a loss, and not a failure.

const (
	ownerLoss, modeLoss = "owner", "permissions"
	setIDBits           = fs.ModeSetuid | fs.ModeSetgid
	setIDReason         = "the setuid and setgid bits are set only on a new copy that has the source's owner"
)

// needsNewCopy reports whether the record of an equal file lacks permissions that a new copy would get.
func (t *taskRun) needsNewCopy(r *record.Record) bool {
	if !t.policy.refreshesAccess || t.protectsKey(r.RawKey()) {
		return false
	}
	lacksOwner := slices.Contains(record.LossKinds(r.Lost), ownerLoss)
	return !lacksOwner && slices.ContainsFunc(r.Lost, func(line string) bool { return strings.HasSuffix(line, setIDReason) })
}

// refreshesAccess reports whether a job that updates its copies keeps their owners and modes up to date.
func (job *Job) refreshesAccess() bool {
	_, from := job.Source.(store.FileSystem)
	_, to := job.Destination.(store.AccessWriter)
	supported := from && to && runtime.GOOS != "windows"
	return supported && job.Keep.Refresh && job.Move == nil
}

// keepsSwitchedRights reports whether src must not be copied again for its attributes, because that would change
// who can use a file in a switched location. An operator who locks the old server does not mean to lock the new one.
func (t *taskRun) keepsSwitchedRights(src *store.Object) bool {
	if !t.policy.refreshesAccess || !t.protectsKey(src.Key) {
		return false
	}
	want, _ := t.job.Source.(store.RightsReader).Permissions(src.Name())
	have, _ := t.job.Destination.(store.RightsReader).Permissions(src.Key)
	return want.Mode != have.Mode || want.ACL != have.ACL
}

// refreshAccess gives the copy of src the owner and the mode of its source, and adds the result to r.
// copied is the result of the copy if the task has just made it, and otherwise nil.
func (t *taskRun) refreshAccess(ctx context.Context, src *store.Object, copied *Result, r *record.Record) error {
	if !t.policy.refreshesAccess || src.Kind == store.KindDir {
		return nil
	}
	err := t.requests.Retry(ctx, func() error { return t.updateAccess(ctx, src, copied, r) })
	if class := store.ClassOf(err); class == store.NotFound || class == store.Changed {
		return nil // The next pass sees the change.
	}
	return err
}

func (t *taskRun) updateAccess(ctx context.Context, src *store.Object, copied *Result, r *record.Record) error {
	files := t.job.Destination.(store.AccessWriter)
	want, err := t.job.Source.(store.FileSystem).Status(src.Name())
	if err != nil {
		return sourceErr(err)
	}
	have, err := files.Status(src.Key)
	if err != nil || (have.Mode^want.Mode)&fs.ModeType != 0 {
		return err
	}
	if copied == nil {
		r.Refreshed = append(slices.Clip(r.Refreshed), modeLoss)
	}
	if copied == nil && t.job.Keep.Owner {
		r.Refreshed = append(r.Refreshed, ownerLoss)
	}
	t.noteSMBOwner(src, want.Owner, r)
	if !t.job.Keep.Owner {
		want.Owner.UID, want.Mode = have.Owner.UID, want.Mode&^setIDBits|have.Mode&setIDBits
	}
	looksEqual := want.Owner == have.Owner && want.Mode == have.Mode
	if looksEqual && (copied != nil || !t.mayHaveNewACL(src, want, have)) {
		return nil
	}
	goal := t.accessGoal(src, want, have)
	want.Owner, want.Mode = goal.owner, goal.modeOf(goal.owner)
	if want.Owner == have.Owner && want.Mode == have.Mode {
		return nil
	}
	dst, err := t.statDestination(ctx, src.Key)
	if dst == nil {
		return err
	}
	reason := "it may have been changed at the destination since the cutover"
	if copied != nil || !t.protectsKey(src.Key) {
		reason = process.WithServiceHint("the destination does not allow this user to set it")
		if err := t.requests.CheckLease(ctx); err != nil {
			return err
		}
		unsafe := want.Mode &^ safeMode(want, have, copied)
		modeOf := func(got store.Owner) fs.FileMode { return goal.modeOf(got) &^ unsafe }
		if err := files.SetAccess(src.Key, have, want.Owner, modeOf); err != nil {
			return err
		}
		if have, err = files.Status(src.Key); err != nil {
			return err
		}
		if !r.StoredAt.IsZero() {
			r.StoredAt = storedAt(&store.Object{Written: have.Changed})
		}
	}
	var lost []store.Loss
	want.Mode = goal.modeOf(have.Owner)
	if have.Owner != want.Owner && t.job.Keep.Owner {
		lost = append(lost, store.Loss{What: ownerLoss, Reason: reason})
	}
	if want.Mode&^setIDBits == have.Mode&^setIDBits && want.Mode&^have.Mode != 0 {
		reason = setIDReason
	}
	if have.Mode != want.Mode {
		lost = append(lost, store.Loss{What: modeLoss, Reason: reason})
	}
	r.Lost = record.MergeLosses(r.Lost, record.LossLines(lost))
	return nil
}

// noteSMBOwner adds a loss to r if the source's mount hides the owner of src. shown is the owner that it shows.
func (t *taskRun) noteSMBOwner(src *store.Object, shown store.Owner, r *record.Record) {
	if !t.job.Keep.Owner || !xattr.LosesSMBOwner(t.job.Source, t.job.Destination, src.Name()) {
		return
	}
	if root, err := t.job.Source.(store.RightsReader).StatRights(""); err == nil && root.Rights.Owner().UID != shown.UID {
		return // The mount translates owners.
	}
	lost := store.Loss{What: ownerLoss, Reason: "the SMB mount shows one owner for all files"}
	r.Lost = record.MergeLosses(r.Lost, record.LossLines([]store.Loss{lost}))
}

// mayHaveNewACL reports whether src may have an ACL that its copy lacks, although their modes are equal. want and
// have describe the two files.
func (t *taskRun) mayHaveNewACL(src *store.Object, want, have store.FileStatus) bool {
	if t.job.Keep.Xattrs { // The attributes have just been compared; see xattrDifference.
		return src.Features&store.FeatureXattrs != 0
	}
	return want.Changed.After(have.Changed) || want.Changed.After(t.job.PrevStart.Add(-proof.CtimeStep))
}

// accessGoal holds the owner and the mode that a copy should have.
type accessGoal struct {
	owner   store.Owner
	special fs.FileMode // the bits of the mode that are no permissions
	source  store.FileRights
	copy    rights.Copy
}

// accessGoal returns the goal for the copy of src. want and have describe the two files.
func (t *taskRun) accessGoal(src *store.Object, want, have store.FileStatus) accessGoal {
	g := accessGoal{owner: want.Owner, special: want.Mode &^ fs.ModePerm}
	from, to := t.job.Source.(store.RightsReader), t.job.Destination.(store.RightsReader)
	isLink := want.Mode&fs.ModeSymlink != 0
	if isLink { // Nothing checks the permissions of a link.
		g.source.Mode, g.special = have.Mode, have.Mode&^fs.ModePerm
	} else {
		g.source, _ = from.Permissions(src.Name())
	}
	if g.source.ACL != (store.ACL{}) {
		copied, _ := to.Permissions(src.Key)
		g.copy.ACL = copied.ACL
	}
	if t.job.Keep.Owner {
		return g
	}
	if g.owner != have.Owner {
		dir, _ := to.StatRights(src.Key[:strings.LastIndexByte(src.Key, '/')+1])
		g.copy.SharesGroup = rights.SharesGroup(dir.Rights, have.Owner.GID)
	}
	if g.copy.SharesGroup || isLink {
		g.owner = have.Owner
	}
	return g
}

// modeOf implements store.ModeOfOwner.
func (g accessGoal) modeOf(owner store.Owner) fs.FileMode {
	g.copy.Owner = owner
	return g.special | rights.Allowed(g.source, g.copy)
}

// safeMode returns the mode to set. It adds the setuid and setgid bits only to a file that is known to have
// the content of the source, because anyone who can write to the destination could gain privileges otherwise.
func safeMode(want, have store.FileStatus, copied *Result) fs.FileMode {
	switch {
	case copied != nil && copied.SourceCtime.Equal(want.Changed) && copied.Destination.Written.Equal(have.Changed):
		return want.Mode
	case want.Owner == have.Owner:
		return want.Mode &^ (setIDBits &^ have.Mode)
	}
	return want.Mode &^ setIDBits
}
