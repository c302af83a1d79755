package transfer

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestIsSuperseded(t *testing.T) {
	for name, c := range map[string]struct {
		state arrivedCopy
		want  bool
	}{
		"deleted":                          {arrivedCopy{gone: true}, true},
		"overwritten":                      {arrivedCopy{recent: true, added: true}, true},
		"retagged":                         {arrivedCopy{intact: true, history: true, recent: true}, false},
		"damaged before the switch":        {arrivedCopy{added: true}, false},
		"an older copy arrived late":       {arrivedCopy{recent: true, own: true}, false},
		"a new version":                    {arrivedCopy{history: true, recent: true, added: true}, true},
		"a deleted version":                {arrivedCopy{history: true, own: true}, true},
		"a version from before the switch": {arrivedCopy{history: true, added: true}, false},
	} {
		if got := c.state.isSuperseded(); got != c.want {
			t.Errorf("%s: isSuperseded() = %v, want %v", name, got, c.want)
		}
	}
}

func TestIsApplicationsKey(t *testing.T) {
	fate := func(f Fate) sceneFact { return protectionIs(sceneSwitch{fate: f}) }
	shared := cutoverAt(-10)
	sceneRows{
		{"no switch", nil, false},
		{"never seen", fate(FateUnseen), true},
		{"older than the switch", given(fate(FateUnseen), theDst.at(-11)), false},
		{"left by the job", fate(FateKept), false},
		{"created again", fate(FateDeleted), true},
		{"still deleted", given(fate(FateDeleted), theDst.with(func(o *sceneSide) { o.Deleted = true })), false},
	}.check(t, shared, func(s *scene) any { return s.isApplicationsKey(s.ctx, s.dst) })
}

func TestTaskFindsSupersededCopies(t *testing.T) {
	shared := given(cutoverAt(-10), arrivedBeforeSwitch)
	sceneRows{
		{"overwritten", theDst.differs, true},
		{"written again", nil, true},
		{"unchanged", given(theDst.at(-11), noCommonSum, theDst.mtime(-10), theDst.gets(1, "stat")), false},
		{"late write at the source", given(theDst.differs, protectionIs(sceneSwitch{})), false},
		{"older copy of the job", given(theDst.differs, authorIs(AuthorEqual)), false},
		{"unreadable", given(theDst.differs, theDst.fails("open")), true},
		{"unknown state", given(theDst.differs, theDst.fails("stat")), false},
		{"copied by this pass", theDst.isMissing, false},
		{"failed write",
			given(theDst.isMissing, theDst.with(func(o *sceneSide) { o.mem.Fail(memstore.Fault{Op: "put", Times: -1, Flip: true}) })), false},
	}.check(t, shared, func(s *scene) any { return s.runTask().Reason == record.ReasonSuperseded })
}

func TestArrivedCopyWasAddedTo(t *testing.T) {
	sceneRows{
		{"same time", nil, false},
		{"more precise time", theDst.later(time.Millisecond), false},
		{"later", theDst.at(-8), true},
		{"earlier", theDst.at(-10), false},
		{"gone", theDst.isMissing, false},
	}.check(t, nil, func(s *scene) any { return s.item().worker.arrivedCopyOf(s.dst, Arrival{Stored: hour(-9)}).added })
}

func TestNoNewKeyIsDeletedAfterASwitch(t *testing.T) {
	shared := given(cutoverAt(-10), protectionIs(sceneSwitch{}), theSrc.isMissing, jobDeletes)
	sceneRows{
		{"left by the job", nil, int64(0)},
		{"new", protectionIs(sceneSwitch{fate: FateUnseen}), int64(0)},
	}.check(t, shared, func(s *scene) any {
		_, err := s.bench.one(s.task)
		return valueOr(s.bench.totals.ToDelete, err)
	})
}
