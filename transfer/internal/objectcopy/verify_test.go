package objectcopy

import (
	"context"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestCheckResponse(t *testing.T) {
	unreliable := func(s *scene) { s.bench.learned.noteWrongSum() }
	sceneRows{
		{"equal", nil, "md5"},
		{"no checksum", theDst.hasNoSums, ""},
		{"other checksum", theDst.differs, store.Mismatch},
		{"other size", given(theDst.isLonger, verifyBy("size")), store.Mismatch},
		{"verify: size", given(theDst.differs, verifyBy("size")), ""},
		{"verify: none", given(theDst.isLonger, verifyBy("none")), ""},
		{"the checksums of a disk are our own", theDst.with(func(o *sceneSide) { o.mem.Caps.HashedBeforeWrite = true }), ""},
		{"unreliable checksum differs", given(theDst.differs, unreliable), ""},
		{"unreliable checksum matches", unreliable, "md5"},
	}.check(t, nil, func(s *scene) any {
		v := s.copier().verifier
		err := v.checkResponse(*s.dst, s.src.Size, s.src.Sums)
		if damaged := v.damaged != nil; damaged != (err != nil) {
			t.Errorf("checkResponse = %v, but damaged = %t", err, damaged)
		}
		return valueOr(v.res.SentChecked, err)
	})
}

func TestCheckContent(t *testing.T) {
	corrupt := given(theDst.hasNoSums, theDst.differs)
	trusted := func(s *scene) { s.bench.learned.stopReadingBack() }
	large := func(s *scene) { s.bench.node.Tuning.MultipartMin = 4 }
	sceneRows{
		{"checked by the response", nothingIsRead, true},
		{"read back", theDst.hasNoSums, true},
		{"empty", given(theDst.hasNoSums, theSrc.holds(""), theDst.holds(""), trusted), true},
		{"corrupt", corrupt, errContentDiffers},
		{"found in place", given(corrupt, wasFound), false},
		{"verify: size", given(corrupt, verifyBy("size")), false},
		{"disk", given(corrupt, theDst.isFile), false},
		{"an earlier object was read back", given(corrupt, trusted), false},
		{"large", given(corrupt, large), errContentDiffers},
		{"server-side", given(corrupt, jobCopiesServerSide), errContentDiffers},
		{"large and server-side", given(corrupt, large, jobCopiesServerSide), false},
		{"denied", given(corrupt, theDst.denies("open")), false},
		{"archived", given(corrupt, theDst.returns("open", errorOfClass(store.Archived))), false},
		{"gone", given(corrupt, afterListing, theDst.isMissing), false},
		{"read fails", given(corrupt, theDst.fails("open")), errInScene},
		{"wrong checksum", given(theDst.differs, trusted), store.Mismatch},
		{"wrong checksum, denied", given(theDst.differs, theDst.denies("open")), store.Mismatch},
		{"wrong checksum, right content", given(theDst.differs, theDst.with(func(o *sceneSide) { o.data = "data" })), true},
	}.check(t, nil, func(s *scene) any {
		v := s.copier().verifier
		v.reset()
		v.res.Found = s.found
		if s.job.CopiesServerSide() {
			v.res.How = "server-side"
		}
		err := v.checkContent(s.ctx, v.checkResponse(*s.dst, s.src.Size, s.src.Sums))
		return valueOr(v.res.SentChecked != "", err)
	})
}

func TestConditionOn(t *testing.T) {
	shared := theDst.etag("e")
	sceneRows{
		{"existing object", nil, store.Condition{ETag: "e"}},
		{"new key", given(theDst.isMissing, dstIgnoresConditions), store.Condition{Absent: true}},
		{"no conditions", dstIgnoresConditions, store.Condition{}},
		{"write-only", given(jobOnlyWrites, theDst.isMissing), store.Condition{}},
	}.check(t, shared, func(s *scene) any { return s.conditionOn(s.dst) })
}

func dstIgnoresConditions(s *scene) { s.sides[theDst].mem.Caps.Conditional = false }

func TestRenewConditionFindsAnEqualObject(t *testing.T) {
	timed := given(noCommonSum, theDst.mtime(-10))
	inode := theDst.with(func(o *sceneSide) { o.Identity = 7 })
	sceneRows{
		{"equal checksum", given(dstHides(store.HidesChildren), keyIs("a/b"), theDst.gets(0, "list")), true},
		{"other checksum", theDst.differs, false},
		{"deleted", given(afterListing, theDst.isMissing), false},
		{"other size", given(timed, theDst.isLonger, verifyBy("size")), false},
		{"link", theDst.isLink, false},
		{"the file that is being replaced", inode, false},
		{"another file", given(afterListing, inode), true},
		{"no recorded time", noCommonSum, false},
		{"equal time and content", timed, true},
		{"equal time, other content", given(timed, theDst.differs), false},
		{"equal time, verify: size", given(timed, verifyBy("size"), nothingIsRead), true},
		{"unreadable", given(timed, theDst.fails("open")), false},
		{"fenced", given(timed, theDst.returns("open", limit.ErrFenced)), limit.ErrFenced},
		{"other attributes", given(jobKeepsXattrs, theDst.hasXattr), false},
		{"attributes are not preserved", theDst.hasXattr, true},
	}.check(t, nil, func(s *scene) any {
		v := s.copier().verifier
		v.previousETag, v.previousFile = "replaced", s.dst.Identity
		return valueOr(v.renewCondition(s.ctx))
	})
}

func TestOldObjectIsNotTakenForTheCopy(t *testing.T) {
	forChange := func(s *scene) { s.bench.started = hour(2) }
	sceneRows{
		{"unchanged", nil, false},
		{"written again in this pass", theDst.at(1), true},
		{"written before the change that is being applied", given(theDst.at(1), forChange), false},
		{"written again for that change", given(theDst.at(3), forChange), true},
		{"another ETag", theDst.etag("new"), true},
	}.check(t, afterListing, func(s *scene) any {
		return valueOr(s.copier().verifier.renewCondition(s.ctx))
	})
}

func TestRenewConditionOfANewKey(t *testing.T) {
	shared := theDst.differs
	sceneRows{
		{"the object of another client", nil, errExists},
		{"the copy's own corrupt write", wasDamaged, false},
		{"alias", given(keyIs("a//b"), jobHasOneKey), store.Permanent},
		{"an equal object must be listed",
			given(theSrc.differs, dstHides(store.HidesChildren), keyIs("a/b"), theDst.fails("list")), errInScene},
	}.check(t, shared, func(s *scene) any {
		v := s.copier().verifier
		v.cond, v.previousETag = store.Condition{Absent: true}, ""
		v.mayReplace = func(context.Context, request.Client, *store.Object) error { return errExists }
		if s.damaged {
			v.damaged = s.dst
		}
		return valueOr(v.renewCondition(s.ctx))
	})
}

func TestCheckServerCopy(t *testing.T) {
	noSum := theDst.with(func(o *sceneSide) { o.Sums = store.Checksums{} })
	listed := given(theSrc.hasListedMD5, afterListing, theSrc.holds("data"))
	sceneRows{
		{"equal", given(theSrc.hasListedMD5, theDst.gets(0, "stat"), theSrc.gets(0, "stat")), nil},
		{"other checksum", given(theDst.differs, nothingIsRead), store.Mismatch},
		{"response without a size", given(theDst.size(0), afterListing, theDst.size(4)), nil},
		{"response without a checksum", given(noSum, afterListing, theDst.differs), store.Mismatch},
		{"verify: none", given(noSum, verifyBy("none"), theDst.gets(0, "stat")), nil},
		{"write-only", given(noSum, jobOnlyWrites), nil},
		{"missing", given(noSum, jobKeepsExisting), nil},
		{"missing, response without an ETag",
			given(noSum, jobKeepsExisting, theDst.etag(""), afterListing, theDst.holds("data")), nil},
		{"missing, replaced by another client",
			given(noSum, jobKeepsExisting, afterListing, theDst.differs), store.Precondition},
		{"other listed MD5", given(theDst.differs, listed), store.Mismatch},
		{"other listed MD5 and size", given(theDst.isLonger, listed, nothingIsRead), store.Mismatch},
		{"other listed MD5, verify: size", given(theDst.differs, listed, verifyBy("size")), nil},
		{"the listed ETag is no MD5", given(theDst.differs, listed, theSrc.hasNoSums, nothingIsRead), nil},
		{"the source's real MD5 matches", given(theDst.differs, listed, theSrc.differs, nothingIsRead), nil},
		{"only the content matches", given(theDst.differs, listed, theSrc.isCorrupt), nil},
		{"unreadable", given(theDst.differs, listed, theDst.fails("open")), errInScene},
	}.check(t, nil, func(s *scene) any { return s.copier().verifier.checkServerCopy(s.ctx, *s.dst) })
}

func TestHasOpaqueETags(t *testing.T) {
	sceneRows{
		{"matches its ETag", nil, false},
		{"does not", theDst.isCorrupt, true},
		{"no MD5", theDst.hasNoSums, false},
		{"unreadable", theDst.fails("open"), false},
	}.check(t, nil, func(s *scene) any { return s.copier().verifier.hasOpaqueETags(s.ctx) })
}

func TestDiscardDamaged(t *testing.T) {
	var prepare func(v verifier, failure *error)
	with := func(f func(verifier, *error)) sceneFact { return func(*scene) { prepare = f } }
	shared := given(theDst.differs, with(nil))
	sceneRows{
		{"corrupt object", nil, true},
		{"corrupt file", theDst.isFile, true},
		{"nothing was written", given(with(func(v verifier, _ *error) { v.damaged = nil }), theDst.gets(0, "stat")), false},
		{"the source is gone", with(func(_ verifier, err *error) { *err = handler.ErrVanished }), false},
		{"unconfirmed", with(func(v verifier, _ *error) { v.sumDiffers = true }), false},
		{"the previous copy", with(func(v verifier, _ *error) { v.previousETag = v.damaged.ETag }), false},
		{"replaced by another client", given(afterListing, theDst.holds("else")), false},
		{"already deleted", given(afterListing, theDst.isMissing), false},
		{"stat fails", theDst.fails("stat"), false},
	}.check(t, shared, func(s *scene) any {
		v := newCopier(s.Env, Request{Source: s.src}).verifier
		v.damaged = s.dst
		failure := errInScene
		if prepare != nil {
			prepare(v, &failure)
		}
		err := v.discardDamaged(s.ctx, failure)
		deleted := s.sides[theDst].mem.Count("delete") > 0
		if err == nil || deleted != (handler.DamageNote(err.Error()) == record.CodeDamagedRemoved.Text()) {
			t.Errorf("discardDamaged = %v, want a failure that says deleted = %t", err, deleted)
		}
		return deleted
	})
}

func TestDropDeniedCondition(t *testing.T) {
	var failure error
	failsWith := func(err error) sceneFact { return func(*scene) { failure = err } }
	shared := failsWith(errDeniedInScene)
	sceneRows{
		{"reading is allowed", nil, false},
		{"reading is denied", theDst.denies("stat"), true},
		{"other failure", given(theDst.denies("stat"), failsWith(errInScene)), false},
		{"denied by the source", given(theDst.denies("stat"), failsWith(sourceErr(errDeniedInScene))), false},
		{"no condition", given(dstIgnoresConditions, theDst.gets(0, "stat")), false},
		{"update", given(theDst.denies("stat"), jobUpdates), false},
	}.check(t, shared, func(s *scene) any {
		dropped := s.copier().verifier.dropDeniedCondition(s.ctx, failure)
		if cond := s.conditionOn(s.dst); dropped && cond.ETag != "" {
			t.Errorf("the next condition is %+v, want none", cond)
		}
		return dropped
	})
}

func TestContentDecides(t *testing.T) {
	mismatch := errorOfClass(store.Mismatch)
	for name, c := range map[string]struct {
		sumDiffers bool
		failure    error
		want       bool
	}{
		"reported checksum": {true, mismatch, true},
		"size":              {false, mismatch, false},
		"other failure":     {true, errInScene, false},
		"corrupt source":    {true, sourceErr(mismatch), false},
	} {
		v := verifier{destinationState: &destinationState{sumDiffers: c.sumDiffers}}
		if got := v.contentDecides(c.failure); got != c.want {
			t.Errorf("%s: contentDecides = %t, want %t", name, got, c.want)
		}
	}
}

func TestFoundObjectGetsTheSumsThatWereRead(t *testing.T) {
	shared := given(noCommonSum, theDst.mtime(-10))
	sceneRows{
		{"equal", nil, true},
		{"different", theDst.differs, false},
	}.check(t, shared, func(s *scene) any {
		v := s.copier().verifier
		v.previousETag = "replaced"
		_, err := v.renewCondition(s.ctx)
		return valueOr(!v.res.Sums.IsZero(), err)
	})
}
