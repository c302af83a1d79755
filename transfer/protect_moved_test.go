package transfer

import (
	"errors"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestCheckReplacesMoved(t *testing.T) {
	shared := given(dstWasMoved, theDst.differs)
	sceneRows{
		{"only copy", nil, store.Permanent},
		{"no moves", given(func(s *scene) { s.job.OnlyCopy = nil }, nothingIsRead), nil},
		{"another key was moved", func(s *scene) { s.job.OnlyCopy = func(*store.Object) bool { return false } }, nil},
		{"absent", theDst.isMissing, nil},
		{"backup", given(jobBacksUp, nothingIsRead), nil},
		{"the moved object has left", movedAs(sceneMoved{left: true}), nil},
		{"the source has had it again", movedAs(sceneMoved{held: true}), nil},
		{"the source has it now", theSrc.differs, nil},
		{"equal size and time", given(bothFiles, theDst.at(-10)), store.Permanent},
		{"no sightings", given(theSrc.differs, movedAs(nil)), store.Permanent},
		{"missing", given(theSrc.differs, compareBy("missing")), store.Permanent},
		{"histories", historiesAre("", "a"), store.Permanent},
		{"unreadable", theDst.fails("open"), errInScene},
	}.check(t, shared, func(s *scene) any { return s.checkReplacesMoved(s.ctx, s.src, s.dst) })
}

func TestOnlyCopyHint(t *testing.T) {
	remedy := func(command string) sceneFact {
		return func(s *scene) { s.job.OnlyCopyRemedy = func(string) string { return command } }
	}
	shared := dstWasMoved
	sceneRows{
		{"objects", remedy(""), "to save and replace it, set backup_dir"},
		{"histories", given(historiesAre("a", "b"), remedy("release")), "to give it up, run release"},
	}.check(t, shared, func(s *scene) any {
		err, _ := errors.AsType[*store.Error](s.job.checkOnlyCopy(s.dst))
		return err.Hint
	})
}

func TestTaskRecordsSightings(t *testing.T) {
	shared := dstWasMoved
	sceneRows{
		{"equal content", nil, true},
		{"skipped with other content", given(compareBy("size"), theDst.differs), false},
		{"not replaced", theDst.differs, false},
		{"free key", theDst.isMissing, true},
		{"no news", given(theDst.isMissing, movedAs(sceneMoved{held: true})), false},
		{"another object", given(movedAs(sceneMoved{left: true}), jobRecordsMD5, noCommonSum, theDst.mtime(-10)), false},
		{"no sightings", given(theDst.isMissing, movedAs(nil)), false},
	}.check(t, shared, func(s *scene) any {
		s.runTask()
		return s.bench.totals.Sighted == 1
	})
}

func TestSightingOfACopy(t *testing.T) {
	shared := dstWasMoved
	sceneRows{
		{"replaced", nil, record.SightingHeld},
		{"free key", theDst.isMissing, record.SightingGone},
		{"found in place", given(theDst.isMissing, inTakeover), record.SightingHeld},
		{"backed up", jobBacksUp, record.SightingGone},
		{"a later object was backed up", given(jobBacksUp, movedAs(sceneMoved{held: true})), record.SightingHeld},
	}.check(t, shared, func(s *scene) any {
		r := &replacer{taskRun: s.taskRun, seen: s.dst, saved: s.job.BackupDir}
		return r.sighting(&Result{Outcome: record.Copied, Found: s.task.Takeover})
	})
}

func TestWaitsForMove(t *testing.T) {
	moving := func(s *scene) {
		s.job.Deletes = &Deletes{Apply: true, MovingSince: hour(-5), Moving: func(key string) bool { return key == "k" }}
	}
	sceneRows{
		{"no deletions", nil, false},
		{"no move", jobDeletes, false},
		{"older than the move", moving, true},
		{"another key", given(moving, keyIs("other")), false},
		{"arrived since", given(moving, theDst.at(-1)), false},
		{"unknown start", given(moving, func(s *scene) { s.job.Deletes.MovingSince = time.Time{} }), true},
		{"only planned", given(moving, func(s *scene) { s.job.Deletes.Apply = false }), false},
	}.check(t, nil, func(s *scene) any { return s.job.Deletes.waitsForMove(s.dst.Key) && s.job.withholds(s.dst) })
}
