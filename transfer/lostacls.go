package transfer

import (
	"slices"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/xattr"
)

// An ACL that a copy lacks is reported like any extended attribute. A migration's operator must accept that
// loss, so its records have another line, whose kind the job counts separately; see fsm.Job.LostACLs.

const (
	xattrLoss   = "xattr"
	fileACLLoss = "acl"
)

var lostACLLine = store.Loss{What: fileACLLoss, Reason: "users and groups that the ACL names may have lost their access"}.String()

// noteLostACL adds that line to r if the job is a migration, and r names a lost ACL that could have had an effect.
func (e *taskEnv) noteLostACL(r *record.Record) {
	if !e.job.Migrates || !slices.ContainsFunc(r.Lost, xattr.NamesLostACL) {
		return
	}
	if !slices.ContainsFunc(r.Lost, xattr.NamesLostSMBACL) && !e.mayKeepModes() {
		return
	}
	r.Lost = record.MergeLosses(r.Lost, []string{lostACLLine})
	if r.Evidence != nil {
		r.Evidence.Lost = r.Lost
	}
}

// mayKeepModes reports whether the job copies between file systems that are not known to lack modes.
func (e *taskEnv) mayKeepModes() bool {
	if e.restricter == nil {
		return false
	}
	trial, err := e.restricter.Destination.TryModes("")
	return err != nil || trial.Kept
}

// noteEqualXattrs ends the earlier losses of attributes if the comparison of src with its copy, whose record is r,
// has found no difference. Removing an ACL from the source is a way to finish a migration.
func (e *taskEnv) noteEqualXattrs(src *store.Object, r *record.Record) {
	equal := e.comparesXattrs(src) && src.Features&store.FeatureXattrs == 0
	dueAgain := src.Kind == store.KindDir && e.job.Keep.Xattrs // The task that finishes the pass reports those.
	if e.policy.refreshesAccess && (equal || dueAgain) {
		r.Refreshed = append(slices.Clip(r.Refreshed), xattrLoss, fileACLLoss)
	}
}
