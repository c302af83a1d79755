package transfer

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// fixedSharing gives the same answers for all objects.
type fixedSharing struct{ own, needed Certainty }

func (f fixedSharing) IsOwn(*store.Object, time.Time) Certainty { return f.own }
func (f fixedSharing) IsNeeded(string) (Certainty, string)      { return f.needed, "" }

func sharedAs(own, needed Certainty) extraStep {
	return func(s *extraScene) {
		s.job.Deletes.Others, s.job.Deletes.Sharing = func(string) string { return "shared" }, fixedSharing{own, needed}
	}
}

func TestWhichSharedExtrasAreSelected(t *testing.T) {
	type x = *extraScene
	toDelete, contested := Counts{ToDelete: 1}, Counts{Contested: 1}
	unshared := func(s x) { s.job.Deletes.Others = func(string) string { return "" } }
	for name, c := range map[string]struct {
		change extraStep
		counts Counts
		former record.Former
	}{
		"an own copy":               {sharedAs(Yes, No), toDelete, record.FormerCopy},
		"both jobs have had it":     {sharedAs(Yes, Yes), Counts{}, record.FormerCopy},
		"the other is unfinished":   {sharedAs(Yes, Maybe), contested, record.FormerCopy},
		"the same, in a plan":       {inOrder(sharedAs(Yes, Maybe), x.onlyPlans), Counts{}, record.FormerCopy},
		"the same, but excluded":    {inOrder(sharedAs(Yes, Maybe), x.excludesIt), Counts{}, record.FormerCopy},
		"perhaps an own copy":       {sharedAs(Maybe, No), contested, record.FormerMaybe},
		"the other's, perhaps own":  {sharedAs(Maybe, Yes), Counts{}, ""},
		"nobody's":                  {sharedAs(No, No), Counts{}, ""},
		"nobody's, while it runs":   {sharedAs(No, Maybe), Counts{}, ""},
		"a directory":               {inOrder(sharedAs(Yes, No), listedAs(store.KindDir)), Counts{}, ""},
		"outside the other's keys":  {inOrder(sharedAs(Maybe, Maybe), unshared), toDelete, ""},
		"an own copy, just written": {inOrder(sharedAs(Yes, No), x.justWritten), Counts{}, record.FormerCopy},
	} {
		s, run := newExtraScene(t, c.change)
		got := run.extraRecord(s.o, "")
		c.counts.Extra = 1
		if got.Counts != c.counts || got.Record.Former != c.former {
			t.Errorf("%s: extraRecord() = %q with %+v, want %q with %+v", name, got.Record.Former, got.Counts, c.former, c.counts)
		}
	}
}

func TestContestedCopiesAreCountedAtEachStep(t *testing.T) {
	s, run := newExtraScene(t, sharedAs(Yes, Maybe), (*extraScene).excludesIt, (*extraScene).deletesExcluded)
	var excluded keyResult
	run.selectExcluded(&excluded, &store.Object{Key: extraKey}, s.o)
	kept := (&keyWorker{taskRun: run}).removalResult(s.o, removal{why: run.keepReason(s.o)})
	for _, got := range []*keyResult{&excluded, kept} {
		if got.Counts != (Counts{Contested: 1}) {
			t.Errorf("the result is %q with %+v, want a contested object", got.Record.Reason, got.Counts)
		}
	}
}

func TestDirectoryInTheWayStaysIfAnotherJobMayNeedIt(t *testing.T) {
	for sharing, want := range map[Sharing]string{
		fixedSharing{needed: No}: "", fixedSharing{needed: Maybe}: "shared", fixedSharing{needed: Yes}: "shared",
		nil: "shared",
	} {
		d := &Deletes{Others: func(string) string { return "shared" }, Sharing: sharing}
		if got := d.sharedObstacleReason("d/"); got != want {
			t.Errorf("sharedObstacleReason() = %q with %+v, want %q", got, sharing, want)
		}
	}
}
