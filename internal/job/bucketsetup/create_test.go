package bucketsetup

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func creationFails(err error, appears bool) step {
	return func(s *scene) { s.dst.createErr, s.dst.appears = err, appears }
}

func TestWhoCreatedTheBucket(t *testing.T) {
	const own, foreign = "tags: copied", "tags: not copied: the bucket *"
	conflict := func(code string) error {
		return &store.Error{Class: store.Permanent, Status: http.StatusConflict, Code: code}
	}
	crashed, next := do(crashAt(fsm.StageReady), begin), do(copies(tagsA), begin)
	followed := func(s *scene) { s.Job.Followed = 1 }
	watches, deleted := func(s *scene) { s.Spec.Watch.Source = "minio" }, func(s *scene) { s.Job.Deletions = make([]fsm.HourCount, 1) }
	noBucketList := func(s *scene) {
		s.ListBuckets = func(context.Context) ([]store.Bucket, error) { return nil, errOutage }
	}
	soonAfter := func(s *scene) {
		time.Sleep(time.Minute)
		s.dst.visibleAt = time.Now()
	}
	play(t, []script{
		{"response lost", do(creationFails(errOutage, true), next), "create, put tagging", own},
		{"request lost", do(creationFails(errOutage, false), next), "create, create, put tagging", own},
		{"crash, and no listing", do(crashed, listingFails(errOutage), next), "", "error: *outage*"},
		{"response lost without a retry", do(func(s *scene) {
			s.Retry = func(_ context.Context, operation func() error) error { return operation() }
		}, creationFails(errOutage, true), begin, next), "put tagging", own},
		{"request lost, and no listing", do(creationFails(errOutage, false), listingFails(errDenied), next), "create, create, put tagging", own},
		{"owner cannot be checked", do(begin, noBucketList, next), "", "error: *outage*"},
		{"new bucket needs no check", do(noBucketList, next), "create, put tagging", own},
		{"existing bucket needs no check", do(createdByOthers, noBucketList, next), "", foreign},
		{"crash", do(crashed, next), "put tagging", own},
		{"crash, and it has objects", do(crashed, holds("a"), next), "", foreign},
		{"crash, and it is newer", do(crashed, createdByOthers, followed, next), "", foreign},
		{"failed setting, and it has objects", do(writesFail(errOutage), next, writesFail(nil), holds("a"), begin), "put tagging", own},
		{"denied, and then created by others", do(creationFails(errDenied, true), begin, next), "", foreign},
		{"race within the account", do(creationFails(conflict("BucketAlreadyOwnedByYou"), true), next), "create", foreign},
		{"race", do(creationFails(conflict(""), true), next), "create", foreign},
		{"name is taken", do(creationFails(conflict(""), false), next), "create", "error: *another name for the destination*"},
		{"recreated", do(begin, soonAfter, next), "", foreign},
		{"time changed by a watch", do(begin, soonAfter, followed, next), "put tagging", own},
		{"time changed by its deletions", do(begin, soonAfter, watches, deleted, next), "put tagging", own},
		{"idle watch", do(begin, soonAfter, watches, next), "", foreign},
		{"deletions of a pass", do(begin, soonAfter, deleted, next), "", foreign},
	})
}

func TestBucketDeletedAfterASwitchStaysDeleted(t *testing.T) {
	for name, c := range map[string]struct{ exists, mayBeDeleted, wantDeleted, wantCreated bool }{
		"deleted":      {mayBeDeleted: true, wantDeleted: true},
		"still there":  {mayBeDeleted: true, exists: true},
		"a new bucket": {wantCreated: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newScene(t)
			s.Job.Child = &fsm.Child{MayBeDeleted: c.mayBeDeleted}
			if c.exists {
				s.dst.visibleAt = time.Now()
			}
			s.run()
			deleted, created := s.Job.Bucket != nil && s.Job.Bucket.Deleted, len(s.dst.writes) > 0
			if deleted != c.wantDeleted || created != c.wantCreated {
				t.Errorf("%s: Run() reported %q with Deleted = %t and the writes %q, want %+v", name, s.result, deleted, s.dst.writes, c)
			}
		})
	}
}

func TestObjectLockOfANewBucket(t *testing.T) {
	const fallback = "create locked, create, put object-lock"
	locks := copies(lockable)
	play(t, []script{
		{"requested", do(locks, begin), "create locked", "object_lock: copied"},
		{"not requested", do(sourceHas(lockable), begin), "create", ""},
		{"not at the source", do(withLocks, begin), "create", ""},
		{"for the job's own locks", do(func(s *scene) { s.Spec.ObjectLock.Mode = fsm.LockCompliance }, begin), "create locked", ""},
		{"optional", do(locks, creationFails(errNotImplemented, false), begin), fallback, "object_lock: copied"},
		{"skipped", do(locks, withLocks, skipping, creationFails(errInvalid, false), begin), fallback, "object_lock: copied"},
		{"required", do(locks, withLocks, creationFails(errInvalid, false), begin), "create locked", "error: *"},
		{"denied", do(locks, creationFails(errDenied, false), begin), "create locked", "error: *"},
		{"rejected without locks", do(creationFails(errInvalid, false), begin), "create", "error: *"},
		{"unknown and required", do(withLocks, sourceFails(errDenied), begin), "", "error: *"},
		{"unknown and optional", do(locks, sourceFails(errDenied), begin), "create", "*object_lock: not copied*"},
		{"outage", do(locks, sourceFails(errOutage), begin), "", "error: *"},
	})
}
