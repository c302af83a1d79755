package transfer

import (
	"context"
	"io/fs"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/history"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/escape"
)

// extraScene is a job that has found an old object only at its destination. Each case of a table changes
// one fact.
type extraScene struct {
	*deleteBench
	task Task
	o    *store.Object // the listing entry
}

type extraStep func(*extraScene)

const extraKey = "d/k"

// newExtraScene returns the scene and a task of its job.
func newExtraScene(t *testing.T, steps ...extraStep) (*extraScene, *taskRun) {
	s := &extraScene{deleteBench: newDeleteBench(t, memstore.New(), memstore.New(), extraKey)}
	s.o = new(s.dst.Listed(extraKey))
	inOrder(steps...)(s)
	cfg := request.Config{Now: s.n.Now, Jitter: s.n.Jitter, Sleep: s.n.Sleep, Meter: new(request.Meter), Slots: s.n.Slots, Memory: s.n.Memory}
	sides := request.Job{Source: request.Side{Store: s.job.Source}, Destination: request.Side{Store: s.job.Destination}}
	env := s.n.newEnv(s.job, &s.task, s.bench, nil, request.NewClient(cfg, sides, request.NoLease{}))
	return s, &taskRun{taskEnv: env, taskState: new(taskState)}
}

func inOrder(steps ...extraStep) extraStep {
	return func(s *extraScene) {
		for _, step := range steps {
			if step != nil {
				step(s)
			}
		}
	}
}

func (s *extraScene) onlyPlans()       { s.job.Deletes.Apply = false }
func (s *extraScene) neverDeletes()    { s.job.Deletes = nil }
func (s *extraScene) deletesExcluded() { s.job.Deletes.Excluded = true }
func (s *extraScene) excludesIt()      { s.job.Filter.Exclude = []string{"k"} }
func (s *extraScene) verifies()        { s.job.Type = TypeVerify }
func (s *extraScene) watches()         { s.job.Watched = true }
func (s *extraScene) follows()         { s.job.Follower = true }
func (s *extraScene) allKinds()        { s.job.Same.AllKinds = true }
func (s *extraScene) diskSource()      { s.src.Caps.ExactModTime = true }
func (s *extraScene) diskDestination() { s.dst.Caps.ExactModTime = true }
func (s *extraScene) justWritten()     { s.o.Written = s.job.PassStart }
func (s *extraScene) cutOver()         { s.job.ProtectSince = s.old.Add(time.Minute) }
func (s *extraScene) retired()         { s.job.Retired = true }
func (s *extraScene) moveAtWork()      { s.job.Deletes.Moving = func(string) bool { return true } }
func (s *extraScene) migrates()        { s.job.KeepNewer = true }
func (s *extraScene) unaccounted()     { s.job.KeepNewer, s.job.Accounted = true, s.old.Add(-time.Hour) }
func (s *extraScene) limitsTime()      { s.job.Filter.Since = s.old.Add(-time.Hour) }
func (s *extraScene) markedDeleted()   { s.o.Deleted = true }

func (s *extraScene) copiesHistories() {
	s.job.Histories = &history.Stores{DestinationState: store.VersionState{Enabled: true}}
}

func listedAs(kind store.Kind) extraStep { return func(s *extraScene) { s.o.Kind = kind } }

type soleAuthor Author

func (a soleAuthor) AuthorOf(*store.Object, time.Time) Author { return Author(a) }

func authoredBy(a Author) extraStep { return func(s *extraScene) { s.job.Authors = soleAuthor(a) } }

// keptReporter protects all keys, and reports those that it keeps.
type keptReporter struct{ filled bool }

func (keptReporter) Covers(string) bool                             { return true }
func (keptReporter) ReportsKept() bool                              { return true }
func (p keptReporter) Filled(context.Context, string) (bool, error) { return p.filled, nil }

type allDeparted struct{ MovedObjects }

func (allDeparted) HasLeft(string, time.Time) bool             { return true }
func (allDeparted) Sight(*record.Record, record.Sighting) bool { return false }

func TestWhichExtrasAreSelected(t *testing.T) {
	type x = *extraScene
	const selected = record.ReasonToDelete
	toDelete, own, conflict := Counts{ToDelete: 1}, Counts{ToDelete: 1, OwnToDelete: 1}, Counts{Conflicts: 1, ExtraConflicts: 1}
	says := func(why string) func(string) string { return func(string) string { return why } }
	always := func(string) bool { return true }
	vetoed := func(s x) { s.job.Filter.Vetoes = []filter.Veto{{Keeps: always, Reason: filter.Ambiguous}} }
	moved := func(s x) { s.job.Deletes.Moved = says("moved here") }
	shared := func(s x) { s.job.Deletes.Selected = says("shared") }
	others := func(s x) { s.job.Deletes.Others = says("another job's") }
	marker := func(s x) { s.o.Key = "d/" }
	undated := inOrder(x.diskDestination, func(s x) { s.o.Written = time.Time{} })
	for name, c := range map[string]struct {
		change extraStep
		reason string
		counts Counts
	}{
		"an old object":            {nil, selected, toDelete},
		"a job without deletions":  {x.neverDeletes, "", Counts{}},
		"a verify job":             {x.verifies, "", Counts{}},
		"a key list":               {func(s x) { s.job.List = &keylist.List{} }, "only part", Counts{}},
		"a single object":          {func(s x) { s.job.SingleKey = new("z") }, "only part", Counts{}},
		"an unordered source":      {func(s x) { s.src.Caps.Order = store.OrderNone }, "in order", Counts{}},
		"unreadable":               {func(s x) { s.o.Err = fs.ErrPermission }, "unreadable", Counts{}},
		"a conflict of names":      {func(s x) { s.o.Err = escape.ErrConflict }, escape.ErrConflict.Error(), Counts{}},
		"a special file":           {listedAs(store.KindSkipped), "not a regular", Counts{}},
		"a link":                   {listedAs(store.KindSymlink), "symbolic link", Counts{}},
		"a link in a migration":    {inOrder(listedAs(store.KindSymlink), x.allKinds), selected, toDelete},
		"a marker with content":    {marker, selected, toDelete},
		"that marker, from a disk": {inOrder(marker, x.diskSource), "directory marker", Counts{}},
		"a history":                {x.copiesHistories, selected, toDelete},
		"a deleted history":        {inOrder(x.copiesHistories, x.markedDeleted), "delete marker", Counts{}},
		"suspended versioning":     {func(s x) { s.job.Histories = &history.Stores{} }, "destroy", Counts{}},
		"no versions of the copy": {
			inOrder(x.copiesHistories, func(s x) { s.job.Histories.DestinationExcludes = history.KeyFunc(always) }), "destroy", Counts{},
		},
		"no versions at the source": {func(s x) { s.job.Deletes.Unversioned = always }, "chosen time", Counts{}},
		"versions at the source":    {func(s x) { s.job.Deletes.Unversioned = func(string) bool { return false } }, selected, toDelete},
		"excluded":                  {x.excludesIt, "excluded", Counts{}},
		"excluded, to be deleted":   {inOrder(x.excludesIt, x.deletesExcluded), record.ReasonExcludedToDelete, toDelete},
		"excluded, and shared":      {inOrder(x.excludesIt, x.deletesExcluded, shared), "shared", Counts{}},
		"selected, and shared":      {inOrder(x.deletesExcluded, shared), selected, toDelete},
		"vetoed":                    {vetoed, filter.Ambiguous, Counts{Kept: 1}},
		"vetoed in a plan":          {inOrder(vetoed, x.onlyPlans), filter.Ambiguous, Counts{}},
		"moved here":                {moved, "moved here", Counts{}},
		"the moved one has left":    {inOrder(moved, func(s x) { s.job.MovedObjects = allDeparted{} }), selected, toDelete},
		"another job's":             {inOrder(others, func(s x) { s.job.Deletes.Moved = says("") }), "another job's", Counts{}},
		"a move is at work":         {x.moveAtWork, reasonMoving, Counts{Withheld: 1}},
		"a move, in a plan":         {inOrder(x.moveAtWork, x.onlyPlans), reasonMoving, Counts{}},
		"just written":              {x.justWritten, reasonRecent, Counts{}},
		"just before the pass":      {func(s x) { s.o.Written = s.job.PassStart.Add(-arrivalSlack / 2) }, reasonRecent, Counts{}},
		"just written, watching":    {inOrder(x.justWritten, x.watches), selected, toDelete},
		"just written, following":   {inOrder(x.justWritten, x.follows), selected, toDelete},
		"an unknown age":            {undated, "does not report", Counts{}},
		"a sync's copy":             {authoredBy(AuthorJob), selected, toDelete},
		"a migration's new copy":    {inOrder(x.migrates, authoredBy(AuthorJob), x.justWritten), selected, own},
		"found equal":               {inOrder(x.migrates, authoredBy(AuthorEqual)), selected, own},
		"found equal by size":       {inOrder(x.migrates, authoredBy(AuthorEqual), func(s x) { s.job.Compare = "size" }), selected, toDelete},
		"an unknown folder":         {inOrder(x.migrates, listedAs(store.KindDir)), selected, toDelete},
		"only alike":                {inOrder(x.migrates, authoredBy(AuthorAlike)), selected, toDelete},
		"a folder that is alike":    {inOrder(x.migrates, authoredBy(AuthorAlike), listedAs(store.KindDir)), selected, own},
		"another client's":          {x.unaccounted, record.ReasonConflict, conflict},
		"another's, in a plan":      {inOrder(x.unaccounted, x.onlyPlans), record.ReasonConflict, Counts{}},
		"possibly the follower's":   {inOrder(x.unaccounted, x.watches, x.justWritten), reasonRecent, Counts{}},
		"older than the cutover":    {x.cutOver, "belongs to applications", Counts{}},
		"reported after a cutover":  {inOrder(x.cutOver, func(s x) { s.job.Protection = keptReporter{} }), record.ReasonConflict, conflict},
		"newer than the cutover":    {inOrder(x.cutOver, x.watches, x.justWritten), reasonApplications, Counts{ExtraNew: 1}},
		"a newer delete marker":     {inOrder(x.cutOver, x.justWritten, x.copiesHistories, x.markedDeleted), "delete marker", Counts{}},
	} {
		s, run := newExtraScene(t, c.change)
		got := run.extraRecord(s.o, "")
		c.counts.Extra = 1
		if !strings.Contains(got.Record.Reason, c.reason) || got.Counts != c.counts {
			t.Errorf("%s: extraRecord() = %q with %+v, want %q with %+v", name, got.Record.Reason, got.Counts, c.reason, c.counts)
		}
	}
}

func TestWhichKeysAreExtras(t *testing.T) {
	type x = *extraScene
	key := func(key string, size int64) extraStep { return func(s x) { s.o.Key, s.o.Size = key, size } }
	movedHere := func(was bool) extraStep {
		return func(s x) { s.job.MovedHere = func(*store.Object) bool { return was } }
	}
	unreadableDir := func(name string) extraStep {
		return inOrder(key(name, 0), listedAs(store.KindDir), func(s x) { s.o.Err = fs.ErrPermission })
	}
	ignored := inOrder(x.copiesHistories, x.markedDeleted, func(s x) { s.job.Histories.IgnoresDeleted = true })
	for name, c := range map[string]struct {
		change extraStep
		want   bool
	}{
		"an empty object":          {key("k", 0), true},
		"a folder":                 {inOrder(key("d/", 0), listedAs(store.KindDir)), false},
		"a migration's folder":     {inOrder(key("d/", 0), listedAs(store.KindDir), x.allKinds), true},
		"an unreadable directory":  {unreadableDir("d/"), true},
		"a copied lost+found":      {unreadableDir("m/lost+found/"), true},
		"unreadable, but excluded": {inOrder(unreadableDir("d/"), func(s x) { s.job.Filter.Exclude = []string{"d/**"} }), false},
		"a backup":                 {func(s x) { s.job.Filter.Reserved = []string{"d/"} }, false},
		"a temporary object":       {key(store.ProbePrefix("00", "")+"1.0"+store.TempSuffix, 1), false},
		"the root's marker":        {key("", 0), false},
		"a root with content":      {key("", 1), true},
		"moved here":               {movedHere(true), false},
		"not moved here":           {movedHere(false), true},
		"a deleted history":        {inOrder(x.copiesHistories, x.markedDeleted, x.verifies), true},
		"ignored, but with data":   {ignored, true},
		"ignored, without data":    {inOrder(ignored, key("k", 0)), false},
		"ignored by a follower":    {inOrder(ignored, x.follows), false},
		"ignored by a check":       {inOrder(ignored, x.verifies), false},
		"excluded from a copy":     {x.excludesIt, true},
		"excluded from a check":    {inOrder(x.verifies, x.excludesIt), false},
		"a check without a filter": {inOrder(x.verifies, func(s x) { s.job.Filter = nil }), true},
		"too new for a check":      {inOrder(x.verifies, func(s x) { s.job.Filter.Until = s.old.Add(-time.Hour) }), false},
		"too large for a check":    {inOrder(x.verifies, func(s x) { s.job.Filter.MaxSize = new(int64(1)) }), false},
	} {
		s, _ := newExtraScene(t, c.change)
		if got := s.job.isExtra(listing.Pair{Dst: s.o}); got != c.want || s.job.isExtra(listing.Pair{Src: s.o, Dst: s.o}) {
			t.Errorf("%s: isExtra() = %t, want %t, and false if the source has the key", name, got, c.want)
		}
	}
}

func TestWhichExtrasNeedMoreThanTheirListing(t *testing.T) {
	type x = *extraScene
	switched := inOrder(x.cutOver, x.retired, func(s x) { s.job.Protection = keptReporter{filled: true} })
	for name, c := range map[string]struct {
		change extraStep
		want   string
	}{
		"no time filter":           {nil, ""},
		"a time filter":            {x.limitsTime, "no recorded"},
		"deleted meanwhile":        {inOrder(x.limitsTime, func(s x) { s.dst.Remove(extraKey) }), "removed"},
		"a disk lists the time":    {inOrder(x.limitsTime, x.diskDestination), ""},
		"kept anyway":              {inOrder(x.limitsTime, x.excludesIt), ""},
		"nothing is deleted":       {inOrder(x.limitsTime, x.neverDeletes), ""},
		"lost by a retired source": {switched, record.ReasonConflict},
		"not retired":              {inOrder(switched, func(s x) { s.job.Retired = false }), ""},
		"not protected":            {x.retired, ""},
		"retired, in a plan":       {inOrder(switched, x.onlyPlans), ""},
		"retired, and excluded":    {inOrder(switched, x.excludesIt), ""},
	} {
		s, run := newExtraScene(t, c.change)
		entries := make([]scanEntry, 1)
		entries[0].dst = s.o
		err := run.statExtras(t.Context(), entries)
		if needs := run.needsStat(s.o); err != nil || needs != (c.want != "") || !strings.Contains(entries[0].reason, c.want) {
			t.Errorf("%s: needsStat() = %t and statExtras() found %q, %v; want %q", name, needs, entries[0].reason, err, c.want)
		}
	}
}

func TestWhichExcludedCopiesAreSelected(t *testing.T) {
	type x = *extraScene
	disputed := func(s x) { s.job.Filter.KeepsCopy = func(string) bool { return true } }
	for name, c := range map[string]struct {
		change extraStep
		src    store.Object
		want   Counts
	}{
		"excluded":                {want: Counts{Extra: 1, ToDelete: 1}},
		"an unreadable source":    {src: store.Object{Err: fs.ErrPermission}},
		"a special source":        {src: store.Object{Kind: store.KindSkipped}},
		"no flag":                 {change: func(s x) { s.job.Deletes.Excluded = false }},
		"a directory":             {change: listedAs(store.KindDir)},
		"no copy":                 {change: func(s x) { s.o = nil }},
		"an earlier run's backup": {change: func(s x) { s.o.Key = s.job.backupFolder("old/", 1) + "k" }},
		"just written":            {change: x.justWritten},
		"disputed":                {change: disputed, want: Counts{Kept: 1}},
		"disputed in a plan":      {change: inOrder(disputed, x.onlyPlans)},
		"disputed, and no copy":   {change: inOrder(disputed, func(s x) { s.o = nil })},
		"disputed, and no flag":   {change: inOrder(disputed, func(s x) { s.job.Deletes.Excluded = false })},
	} {
		s, run := newExtraScene(t, x.excludesIt, x.deletesExcluded, c.change)
		var done keyResult
		c.src.Key = extraKey
		run.selectExcluded(&done, &c.src, s.o)
		if done.Counts != c.want {
			t.Errorf("%s: selectExcluded() counted %+v, want %+v", name, done.Counts, c.want)
		}
	}
}

func TestWhenASourceObjectKeepsItsCopy(t *testing.T) {
	type x = *extraScene
	atSource, oneBucket := record.CodeKeptAtSource.Text(), func(s x) { s.job.Source = s.dst }
	disowned := inOrder(x.excludesIt, x.deletesExcluded)
	for name, c := range map[string]struct {
		change   extraStep
		mayProbe bool
		want     string
	}{
		"selected":                {x.deletesExcluded, true, atSource},
		"excluded":                {x.excludesIt, true, atSource},
		"excluded, to be deleted": {disowned, true, ""},
		"that, in a verify job":   {inOrder(disowned, x.verifies), true, atSource},
		"the copy is the source":  {inOrder(disowned, oneBucket), true, "different name"},
		"that, in a preview":      {inOrder(disowned, oneBucket), false, ""},
	} {
		s, run := newExtraScene(t, c.change)
		got, err := run.sourceKeepReason(t.Context(), s.o, c.mayProbe)
		if err != nil || !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: sourceKeepReason() = %q, %v, want %q", name, got, err, c.want)
		}
	}
}

func TestWhatAStatShowsOfAnExtra(t *testing.T) {
	retired := given(jobIsRetired, cutoverAt(-5))
	filtersByTime := func(s *scene) { s.job.Filter.Since = hour(-20) }
	sceneRows{
		{"nothing is needed", theDst.gets(0, "stat"), ""},
		{"an application's key", given(cutoverAt(-10), protectionIs(sceneSwitch{fate: FateUnseen})), reasonApplications},
		{"a job has filled the key", given(retired, keyWasFilled), record.ReasonConflict},
		{"no job has", given(retired, protectionIs(sceneProtection{})), ""},
		{"the lease is lost", given(filtersByTime, theDst.returns("stat", ErrFenced)), ErrFenced},
	}.check(t, given(jobDeletes, theSrc.isMissing), func(s *scene) any { return valueOr(s.statExtra(s.ctx, s.dst)) })
}

func TestARejectedCopyIsNotAMigrationsOwn(t *testing.T) {
	sceneRows{
		{"found equal", nil, true},
		{"rejected by a check", rejectedByCheck, false},
	}.check(t, given(jobKeepsNewer, authorIs(AuthorEqual)), func(s *scene) any { return s.isOwnCopy(s.dst) })
}

// The last check ignores a new ctime only if the record has the old one.
func TestWhichDeletionsRecordTheirCtime(t *testing.T) {
	keepsLinks := func(s *scene) { s.job.Keep.HardLinks = true }
	linked := theDst.with(func(o *sceneSide) { o.Features = store.FeatureHardLink })
	sceneRows{
		{"a hard link", given(keepsLinks, linked), true},
		{"a single name", keepsLinks, false},
		{"links are not preserved", linked, false},
	}.check(t, given(theDst.isFile, theDst.ctime(-9)), func(s *scene) any {
		var r record.Record
		s.job.noteLinked(&r, s.dst)
		return !r.StoredAt.IsZero()
	})
}

func TestUnreadableDirectoryIsUndeleted(t *testing.T) {
	type x = *extraScene
	unreadable := func(s x) { s.o.Key, s.o.Size, s.o.Kind, s.o.Err = "d/", 0, store.KindDir, fs.ErrPermission }
	for name, c := range map[string]struct {
		change extraStep
		want   int64
	}{
		"a sync":        {func(x) {}, 1},
		"a plan":        {x.onlyPlans, 0},
		"excluded":      {func(s x) { s.job.Filter.Exclude = []string{"d/**"} }, 0},
		"not included":  {func(s x) { s.job.Filter.Include = []string{"/k/**"} }, 0},
		"another job's": {func(s x) { s.job.Deletes.Others = func(string) string { return "shared" } }, 0},
		"readable":      {func(s x) { s.o.Err = nil }, 0},
	} {
		s, run := newExtraScene(t, inOrder(unreadable, c.change))
		if got := run.extraRecord(s.o, "").Counts.Undeleted; got != c.want {
			t.Errorf("%s: extraRecord() counts %d undeleted objects, want %d", name, got, c.want)
		}
	}
}
