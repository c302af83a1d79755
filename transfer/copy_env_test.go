package transfer

import (
	"runtime"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestJobReachesItsCopies(t *testing.T) {
	type options = *objectcopy.Options
	for name, c := range map[string]struct {
		job  sceneFact
		isOn func(options) bool
	}{
		"verify":           {verifyBy("size"), func(o options) bool { return o.Verify == "size" }},
		"threshold":        {func(s *scene) { s.job.PartsFrom = 7 }, func(o options) bool { return o.PartsFrom == 7 }},
		"part size":        {func(s *scene) { s.job.PartSize = 7 }, func(o options) bool { return o.PartSize == 7 }},
		"server-side copy": {func(s *scene) { s.job.NoServerSideCopy = true }, func(o options) bool { return o.NoServerSideCopy }},
		"record_md5":       {jobRecordsMD5, func(o options) bool { return o.RecordMD5 }},
		"update":           {jobUpdates, func(o options) bool { return o.RecordsTime }},
		"backup":           {jobBacksUp, func(o options) bool { return o.KeepsConditions }},
		"move":             {jobMoves, func(o options) bool { return o.Move != nil }},
		"write only":       {jobOnlyWrites, func(o options) bool { return o.WriteOnly }},
		"compare: missing": {compareBy("missing"), func(o options) bool { return o.KeepsExisting }},
		"one key":          {jobHasOneKey, func(o options) bool { return o.SingleKey }},
		"key list":         {jobHasList, func(o options) bool { return o.KeyList }},
	} {
		if c.isOn(newScene(t).copyEnv().Options) || !c.isOn(newScene(t, c.job).copyEnv().Options) {
			t.Errorf("%s: the options of a copy do not follow the job", name)
		}
	}
}

// accessDisk is a store on which owners and modes can be read and set.
type accessDisk struct {
	testStore
	store.AccessWriter
}

func TestRefreshSetsTheOwnerAfterTheCopy(t *testing.T) {
	onDisks := func(s *scene) {
		s.job.Source, s.job.Destination = accessDisk{testStore: s.sides[theSrc].mem}, accessDisk{testStore: s.sides[theDst].mem}
	}
	sceneRows{
		{"by default", nil, false},
		{"preserve.refresh", jobRefreshes, runtime.GOOS != "windows"},
	}.check(t, onDisks, func(s *scene) any { return s.copyEnv().Options.SetsOwnerLater })
}

func TestCopiesKnowTheStartByTheClockOfTheDestination(t *testing.T) {
	s := newScene(t, func(s *scene) { s.job.Skew = time.Hour })
	if got, want := s.copyEnv().Started, s.startTime().Add(time.Hour); !got.Equal(want) {
		t.Errorf("copyEnv().Started = %v, want %v", got, want)
	}
}
