package transfer

import (
	"cmp"
	"context"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// sceneLocker is a store whose objects all share one legal hold.
type sceneLocker struct {
	testStore
	store.VersionLocker
	lock store.VersionLock
}

func (l *sceneLocker) CurrentVersion(ctx context.Context, key string) (id, etag string, err error) {
	o, err := l.Stat(ctx, key)
	return "v", o.ETag, err
}

func (l *sceneLocker) ReadLock(_ context.Context, _, _ string) (store.VersionLock, error) {
	return l.lock, nil
}

func (l *sceneLocker) SetLegalHold(_ context.Context, _, _ string, on bool) error {
	l.lock.LegalHold = on
	return nil
}

func jobRequestsHold(s *scene) {
	s.job.Requested = &Requested{Lock: store.VersionLock{LegalHold: true}}
	s.job.Destination = &sceneLocker{testStore: s.sides[theDst].mem}
}

func TestConfirmRequested(t *testing.T) {
	const failed = string(store.Permanent)
	var outcome record.Outcome
	var checkedBy string
	result := func(o record.Outcome, by string) sceneFact { return func(*scene) { outcome, checkedBy = o, by } }
	copied := result(record.Copied, "md5")
	onlyCopied := func(s *scene) { s.job.Requested.OnlyCopied = true }
	tags := func(dst sceneTags) sceneFact {
		return given(copyTagsAre(dst), func(s *scene) { s.job.Requested.Meta = store.Metadata{Tags: tagA("1")} })
	}
	shared := given(jobRequestsHeader, result(record.Skipped, ""))
	sceneRows{
		{"has the header", given(theDst.hasHeader, theDst.differs), ""},
		{"lacks it", nil, failed},
		{"other content is kept", theDst.differs, errExists.Error()},
		{"other content that failed", given(theDst.differs, failedEarlier), failed},
		{"protected", given(theDst.differs, cutoverAt(-1)), record.ReasonConflict},
		{"protected with the header", given(theDst.hasHeader, cutoverAt(-1)), ""},
		{"check", given(theDst.differs, jobVerifies), classDiffers},
		{"folder", given(bothFolders, copied), ""},
		{"history", given(singleVersions, copied), ""},
		{"filtered", result(record.Filtered, ""), ""},
		{"only for new copies", onlyCopied, ""},
		{"and for retried ones", given(onlyCopied, failedWith(store.Transient)), failed},
		{"and those that failed earlier", given(onlyCopied, failedEarlier), failed},
		{"a new copy lacks it", given(copied, onlyCopied, theDst.differs, cutoverAt(-1)), failed},
		{"a new copy has it",
			given(copied, theDst.isMissing, afterListing, theDst.with(func(o *sceneSide) { o.missing = false }), theDst.hasHeader), ""},
		{"verify: none", given(copied, verifyBy("none")), ""},
		{"write-only", given(copied, jobOnlyWrites), ""},
		{"tags are added", tags(sceneTags{}), reasonRetagged},
		{"tags are present", tags(sceneTags{tags: tagA("1")}), ""},
		{"tags are dropped", tags(sceneTags{drops: true}), failed},
		{"tags are protected", given(tags(sceneTags{}), cutoverAt(-1)), record.ReasonConflict},
		{"locked", jobRequestsHold, reasonLocked},
		{"only the lock is due",
			given(jobRequestsHold, onlyCopied, func(s *scene) { s.job.Requested.Meta.Expires = "0" }), reasonLocked},
		{"already locked",
			given(jobRequestsHold, func(s *scene) { s.job.Destination.(*sceneLocker).lock.LegalHold = true }), ""},
		{"a check locks nothing", given(jobRequestsHold, jobVerifies), classDiffers},
		{"forbidden lock",
			given(jobRequestsHold, func(s *scene) { s.job.Requested.ForbidsLock = func() string { return "no" } }), failed},
		{"other content is not locked",
			given(jobRequestsHold, noCommonSum, theSrc.etag("e"), theDst.etag("e"), theDst.differs), errExists.Error()},
		{"nor is a replaced copy", given(jobRequestsHold, copied, verifyBy("none"), theDst.differs), failed},
		{"a proven copy is not read", given(jobRequestsHold, copied, theSrc.gets(0, "stat")), ""},
	}.check(t, shared, func(s *scene) any {
		it := s.item()
		done := s.settle(s.src, outcome, "")
		done.Record.Sent = checkedBy
		done, err := it.worker.confirmRequested(s.ctx, it, done)
		if err != nil {
			return err
		}
		return cmp.Or(done.Class, done.Record.Reason)
	})
}
