package transfer

import (
	"errors"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// This file counts the keys whose outcome limits what a pass proves.

// retryMisses reports whether the result of a key that had failed leaves objects that only a new listing
// can find. A retry looks up single keys, so it sees neither a new name nor the contents of a directory.
func (t *taskRun) retryMisses(it *item, done *keyResult) bool {
	namesItsKeys := t.job.List != nil || t.job.SingleKey != nil
	mayBeUnlistedDirectory := strings.HasSuffix(it.key(), "/") && !t.job.Source.Abilities().ListsByKeys
	switch {
	case namesItsKeys:
		return false
	case done.Counts.Failed > 0:
		return false
	case mayBeUnlistedDirectory:
		return true
	case t.policy.expectsChanges: // The new name arrives as a change.
		return false
	}
	return done.Counts.Vanished > 0 || it.nameReused
}

// mayBeRenamed reports whether the content of a file that had failed may have moved to another name,
// as in a log rotation, given the file that has its name now.
func mayBeRenamed(failed, now *store.Object) bool {
	if failed.Identity == 0 || now.Identity == 0 {
		return now.Size != failed.Size || !now.ModTime.Equal(failed.ModTime)
	}
	return now.Identity != failed.Identity || now.Size < failed.Size
}

// RelistingCommitter is a Committer that can follow a retry with a new pass; see Counts.RetryMissed.
type RelistingCommitter interface {
	Committer
	// Relists returns false while the cluster has nodes that do not support it.
	Relists() bool
}

// leavesToNewPass reports whether the error of a retry's lookup is about a directory that a new pass will list.
func (t *taskRun) leavesToNewPass(err error) bool {
	c, ok := t.committer.(RelistingCommitter)
	return errors.Is(err, store.ErrUnlisted) && ok && c.Relists()
}

// weakEvidence counts a record, which must have the evidence of earlier passes, if its object was checked
// less thoroughly than the job asks for. It returns nil for any other record.
func weakEvidence(r *record.Record) *Counts {
	switch {
	case r.Outcome != record.Copied && r.Outcome != record.Skipped:
		return nil
	case r.HasETagMismatch():
		return &Counts{ETagMismatches: 1}
	case r.Has(record.CodeListedTime), r.Has(record.CodeListedChecksum):
		return &Counts{DeniedRead: 1}
	case r.Has(record.CodeUnlisted):
		return &Counts{DeniedList: 1}
	}
	return nil
}

// countWeakEvidence adds the result of weakEvidence to a key's counts and to the live counts.
func (t *taskRun) countWeakEvidence(done *keyResult) {
	if weak := weakEvidence(&done.Record); weak != nil {
		done.Counts = done.Counts.Add(*weak)
		t.addLive(*weak)
	}
}
