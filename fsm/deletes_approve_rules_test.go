package fsm

import "testing"

func TestApprovable(t *testing.T) {
	given := func(s *scene) {
		s.selectForDeletion()
		s.job.Limits.Delete.Max = 1
	}
	call := func(s *scene) bool { return s.WhyNotApprovable(s.job) == "" }
	checkRule(t, given, call, []ruleCase[bool]{
		{"over the limit", nil, true},
		{"level 1", func(s *scene) { s.level = 1 }, false},
		{"a parent", func(s *scene) { s.job.Buckets, s.job.Child = &Buckets{}, &Child{Began: true} }, false},
		{"already deleting", func(s *scene) { s.job.Deleting = 1 }, false},
		{"deletion was turned off", func(s *scene) { s.spec(`{}`) }, false},
		{"canceled between passes", func(s *scene) { s.job.State, s.job.Held = Canceled, &Held{} }, false},
		{"a failure", func(s *scene) { s.job.Counts.Failed = 1 }, false},
		{"edited", func(s *scene) { s.job.Generation = 1 }, false},
		{"its cutover since", func(s *scene) { s.switched() }, false},
		{"another cutover since", func(s *scene) { s.job.Guard = &Guard{Since: 101} }, false},
		{"a bucket", func(s *scene) { s.adopt() }, true},
		{"the parent is running", func(s *scene) { s.adopt(); s.other.State = Running }, false},
		{"the bucket is running", func(s *scene) { s.adopt(); s.job.State = Running }, false},
		{"the selection was edited", func(s *scene) { s.adopt(); s.other.Buckets.Stale = true }, false},
		{"the bucket's list is from an earlier pass", func(s *scene) { s.adopt(); s.job.Child.Began = false }, false},
	})
}

func TestApproveDeletions(t *testing.T) {
	var c RetryJob
	given := func(s *scene) {
		s.selectForDeletion()
		c = RetryJob{Approves: s.job.DeletionReview(), At: 300}
	}
	call := func(s *scene) error { return s.approveDeletions(s.job, c) }
	checkRule(t, given, call, []ruleCase[error]{
		{"the reviewed list", nil, nil},
		{"a longer list", func(s *scene) { s.job.Counts.ToDelete++ }, ErrOutdated},
		{"another pass", func(s *scene) { s.job.Pass++ }, ErrOutdated},
		{"a restarted job", func(s *scene) { s.job.Incarnation++ }, ErrOutdated},
		{"by the leader", func(s *scene) { c.Auto = true }, ErrJobState},
		{"an unknown bucket", func(s *scene) { c.Child = "x" }, ErrNoJob},
		{"another job", func(s *scene) { c.Child = "o" }, ErrNoJob},
		{"a follower", func(s *scene) { c.Child = s.follower().ID }, ErrNoJob},
	})
}

func TestDeletionsToReview(t *testing.T) {
	given := func(s *scene) {
		s.selectForDeletion()
		s.adopt()
		s.other.Counts = s.job.Counts
	}
	call := func(s *scene) int64 { return s.DeletionsToReview(s.other) }
	checkRule(t, given, call, []ruleCase[int64]{
		{"pending", nil, 10},
		{"approved", func(s *scene) { s.job.Approved = s.job.DeletionReview() }, 0},
		{"made", func(s *scene) { s.job.Deleting = 1 }, 0},
		{"from an earlier pass", func(s *scene) { s.job.Child.Began = false }, 0},
	})
}

func TestIsDeleting(t *testing.T) {
	given := func(s *scene) { s.job.Deleting = 1 }
	call := func(s *scene) bool { return s.job.IsDeleting() }
	checkRule(t, given, call, []ruleCase[bool]{
		{"ended", nil, false},
		{"running", func(s *scene) { s.job.State = Running }, true},
	})
}
