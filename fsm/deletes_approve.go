package fsm

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
)

// deletionRules holds the parts of a spec that decide which objects are deleted, and how.
type deletionRules struct {
	Delete DeleteSpec      `json:"delete"`
	Filter json.RawMessage `json:"filter"`
}

func (j *Job) deletionRules() (rules deletionRules) {
	_ = json.Unmarshal(j.Spec, &rules) // an unreadable spec has no deletion mode
	return rules
}

// DeletionReview identifies the deletions that the current pass has selected. The list only grows
// within a pass, so its length identifies it. An edit of the filter or of a delete key changes the
// result, and thereby withdraws an approval.
func (j *Job) DeletionReview() string {
	text, _ := json.Marshal([]any{j.ID, j.Nonce, j.Incarnation, j.Pass, j.Counts.ToDelete, j.deletionRules()}) // always encodes
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:16])
}

// DeletionsApproved reports whether an operator has approved the deletions of the current pass.
// They are then carried out despite the delete limits and the mode plan.
func (j *Job) DeletionsApproved() bool { return j.Approved != "" && j.Approved == j.DeletionReview() }

func (j *Job) appliesDeletions() bool { return j.Limits.Delete.Apply || j.DeletionsApproved() }

// PendingDeletions returns the number of objects that the pass has selected but not begun to delete.
func (j *Job) PendingDeletions() int64 {
	switch {
	case j.IsParent():
		return max(j.Counts.ToDelete-j.Counts.Deleted, 0)
	case j.Deleting != 0:
		return 0
	}
	return j.Counts.ToDelete
}

// IsDeleting reports whether the job's pass is carrying out its deletions, or has an approval and is
// about to.
func (j *Job) IsDeleting() bool {
	if j.Deleting != 0 {
		return j.State == Running
	}
	return j.DeletionsApproved()
}

// DeletionsToReview returns the number of a job's pending deletions that have no approval.
func (s *State) DeletionsToReview(j *Job) (n int64) {
	switch {
	case j.PendingDeletions() == 0 || j.IsDeleting():
		return 0
	case !j.IsParent():
		return j.PendingDeletions()
	}
	for _, child := range s.Children(j.ID) {
		if child.Child.Began {
			n += s.DeletionsToReview(child)
		}
	}
	return n
}

// WhyNotApprovable returns the reason why a job's deletions cannot be approved now, or "".
func (s *State) WhyNotApprovable(j *Job) string {
	root := s.jobs[j.Root()]
	switch {
	case s.level < 2:
		return "approving deletions requires feature level 2"
	case j.IsParent():
		return "deletions are approved for each bucket separately"
	case j.PendingDeletions() == 0 || j.deletionRules().Delete.Mode == "":
		return "no deletions are pending"
	case root.State == Canceled || !root.passCompleted() || !j.passCompleted():
		return "the pass has not finished"
	case deletionsOutdated(j, root):
		return "the list is out of date; run another pass"
	}
	approved := clone(j)
	approved.Approved = j.DeletionReview()
	return DisplayReason(approved.whyNotDeleted(s.level))
}

// deletionsOutdated reports whether another pass of j might keep objects that its last one has selected
// for deletion. root is j or its parent.
func deletionsOutdated(j, root *Job) bool {
	switch {
	case root.passOutdated(): // The job has been edited.
		return true
	case root.Cutover().Ready != j.ProtectSince: // Its cutover has become ready, or has been aborted.
		return true
	case j.Guard.ProtectedSince() > j.Started: // Another job's cutover has become ready.
		return true
	}
	return root.IsParent() && (root.Buckets.Stale || !j.Child.Began)
}

// approveDeletions reopens a finished pass, so that it deletes the objects that it has selected.
func (s *State) approveDeletions(old *Job, c RetryJob) error {
	owner := s.jobs[cmp.Or(c.Child, old.ID)]
	switch {
	case owner == nil || owner.IsFollower() || owner.Root() != old.ID:
		return ErrNoJob
	case c.Approves != owner.DeletionReview():
		return ErrOutdated
	case c.Auto || s.WhyNotApprovable(owner) != "":
		return ErrJobState
	}
	job := s.retried(old, c)
	job.Held = nil
	if s.level >= 3 && job.Watch != nil && job.Watch.Queue.Held > 0 {
		// The queue holds the same objects. The leader reports any others again.
		job = job.withOwnWatch()
		job.Watch.Queue.Held, job.Watch.Queue.Problem = 0, ""
	}
	if !job.IsParent() {
		job.Approved = c.Approves
		s.putJob(job)
		return nil
	}
	child := owner.withChild(BucketQueued, true)
	child.Approved = c.Approves
	s.storeJob(child)
	s.putParent(job)
	return nil
}
