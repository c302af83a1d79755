package transfer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// wary is a store with the checks of a file system. Its fields are their results.
type wary struct {
	*memstore.Store
	doubt, shares string
	emptySince    time.Time // zero if the directories are not empty
	listsDirs     bool
	err           error
}

func (w wary) Doubt(context.Context, string, store.DeleteQuery) (string, error) {
	return w.doubt, w.err
}
func (w wary) Shares(store.Source) (string, error) { return w.shares, w.err }
func (w wary) ListsEmptyDirectories() bool         { return w.listsDirs }

func (w wary) EmptySince(context.Context, string) (time.Time, bool, error) {
	return w.emptySince, !w.emptySince.IsZero(), w.err
}

func (w wary) asSource(s *extraScene)      { w.Store = s.src; s.job.Source = w }
func (w wary) asDestination(s *extraScene) { w.Store = s.dst; s.job.Destination = w }

func sourceFails(op, key string, class store.Class) extraStep {
	return func(s *extraScene) {
		s.src.Fail(memstore.Fault{Op: op, Key: key, Times: -1, Err: memstore.Error(op, key, class, "injected")})
	}
}

func destinationFails(op, key string, class store.Class) extraStep {
	return func(s *extraScene) {
		s.dst.Fail(memstore.Fault{Op: op, Key: key, Times: -1, Err: memstore.Error(op, key, class, "injected")})
	}
}

func (s *extraScene) alreadyGone()  { s.dst.Remove(s.o.Key) }
func (s *extraScene) backAtSource() { s.put(s.src, extraKey) }
func (s *extraScene) takenOver()    { s.task.Takeover = true }
func (s *extraScene) sparesAll()    { s.task.Spares = "spared" }
func (s *extraScene) fenced()       { s.fence = ErrFenced }

// mirrors makes each object that is written under a prefix of the destination appear under one of
// the source.
func mirrors(atDestination, atSource string) extraStep {
	return func(s *extraScene) {
		s.dst.Line = func(_ context.Context, op, key string) error {
			if name, ok := strings.CutPrefix(key, atDestination); ok && op == "put" {
				s.put(s.src, atSource+name)
			}
			return nil
		}
	}
}

// sourceAt makes the source a prefix of the destination, in which extraKey has the given name.
func sourceAt(prefix, name string) extraStep {
	return inOrder(func(s *extraScene) { s.src.Set(name, s.dst.Data(extraKey)) }, mirrors(prefix, ""))
}

// doubtFails is a destination whose own check of a deletion fails.
type doubtFails struct{ *memstore.Store }

func (doubtFails) Doubt(context.Context, string, store.DeleteQuery) (string, error) {
	return "", errInScene
}

// addFolder gives a store the marker above extraKey.
func (s *extraScene) addFolder(to *memstore.Store) {
	to.Set("d/", nil, func(o *store.Object) { o.Kind, o.ModTime, o.Written = store.KindDir, s.old, s.old })
}

func TestLastChecksOfADeletion(t *testing.T) {
	type x = *extraScene
	deleted, failed, changed := Counts{Deleted: 1}, Counts{Undeleted: 1}, record.CodeKeptChanged.Text()
	emptied := func(ago time.Duration) extraStep { return func(s x) { wary{emptySince: s.old.Add(-ago)}.asSource(s) } }
	otherTime := func(s x) { s.o.ModTime = s.old.Add(-time.Hour) }
	recorded := func(s x) {
		s.dst.Objects[extraKey].Meta = &store.Metadata{User: map[string]string{store.MTimeKey: fmt.Sprint(s.o.ModTime.Unix())}}
	}
	gateway := func(s x) { s.job.Destination = &compatible{Store: s.dst} }
	noETag := func(s x) { s.o.ETag, s.dst.Objects[extraKey].ETag = "", "" }
	newCtime := func(s x) { s.dst.Objects[extraKey].Written = s.job.PassStart }
	linked, keepsLinks := func(s x) { s.o.Features = store.FeatureHardLink }, func(s x) { s.job.Keep.HardLinks = true }
	folder := func(s x) { s.addFolder(s.dst); s.o = new(s.dst.Listed("d/")) }
	linkAbove := func(s x) { s.src.Set("d", nil, func(o *store.Object) { o.Kind = store.KindSymlink }) }
	broken := memstore.Error("stat", "", store.Permanent, "injected")
	for name, c := range map[string]struct {
		change extraStep
		reason string
		counts Counts
	}{
		"unchanged":                   {nil, "", deleted},
		"another size":                {func(s x) { s.o.Size++ }, changed, Counts{}},
		"another ETag":                {func(s x) { s.o.ETag = "other" }, changed, Counts{}},
		"another time":                {otherTime, changed, Counts{}},
		"a gateway lists the mtime":   {inOrder(otherTime, recorded, gateway), "", deleted},
		"a gateway without ETags":     {inOrder(otherTime, recorded, gateway, noETag), changed, Counts{}},
		"a gateway, another mtime":    {inOrder(recorded, otherTime, gateway), changed, Counts{}},
		"the mtime, but no gateway":   {inOrder(otherTime, recorded), changed, Counts{}},
		"a folder's time":             {inOrder(folder, otherTime), "", deleted},
		"a new ctime":                 {inOrder(newCtime, keepsLinks), reasonRecent, Counts{}},
		"a new ctime of a hard link":  {inOrder(newCtime, keepsLinks, linked), "", deleted},
		"hard links are not kept":     {inOrder(newCtime, linked), reasonRecent, Counts{}},
		"the condition fails":         {destinationFails("delete", "", store.Precondition), changed, Counts{}},
		"the deletion fails":          {destinationFails("delete", "", store.Permanent), "not deleted", failed},
		"the destination is unknown":  {destinationFails("stat", "", store.Permanent), "injected", failed},
		"the source is unknown":       {sourceFails("stat", extraKey, store.Permanent), "injected", failed},
		"a twin is unknown":           {sourceFails("stat", "k", store.Auth), "injected", failed},
		"a twin's name is invalid":    {sourceFails("stat", "k", store.Permanent), "", deleted},
		"a twin's name is forbidden":  {sourceFails("stat", "k", store.Misconfigured), "", deleted},
		"a twin of another size":      {inOrder(func(s x) { s.put(s.src, "k") }, destinationFails("put", "", store.Auth)), "", deleted},
		"a twin, and no probe":        {inOrder(func(s x) { s.src.Set("k", s.dst.Data(extraKey)) }, destinationFails("put", "", store.Auth)), "overlap", failed},
		"below a link":                {inOrder(linkAbove, x.diskSource), "not a directory", Counts{}},
		"the source's own object":     {sourceAt("d/", "k"), "belongs to the source", Counts{}},
		"a twin within a name":        {sourceAt("d", "/k"), "", deleted},
		"below a file":                {inOrder(func(s x) { s.put(s.src, "d") }, x.diskSource), "", deleted},
		"now a directory":             {inOrder(otherTime, func(s x) { s.dst.Objects[extraKey].Kind = store.KindDir }), changed, Counts{}},
		"a rewritten marker":          {inOrder(folder, otherTime, func(s x) { s.dst.Objects["d/"].Kind = store.KindObject }), changed, Counts{}},
		"below a link in a bucket":    {linkAbove, "", deleted},
		"below an unknown entry":      {inOrder(sourceFails("stat", "d", store.Auth), x.diskSource), "injected", failed},
		"the disk has a doubt":        {wary{doubt: "mounted"}.asDestination, "mounted", Counts{}},
		"the disk fails":              {wary{err: broken}.asDestination, "injected", failed},
		"a directory with entries":    {wary{}.asSource, "", deleted},
		"an unknown directory":        {wary{err: broken}.asSource, "injected", failed},
		"emptied after the copy":      {emptied(0), "", deleted},
		"empty before the copy":       {emptied(time.Second), record.CodeKeptUnmounted.Text(), Counts{}},
		"a short-lived file":          {inOrder(emptied(time.Second), x.watches), "", deleted},
		"back at the source":          {x.backAtSource, record.CodeKeptAtSource.Text(), Counts{}},
		"back, but too small":         {func(s x) { s.src.Set(extraKey, nil); s.job.Filter.MinSize = 1 }, record.CodeKeptAtSource.Text(), Counts{}},
		"copied by the follower":      {inOrder(x.backAtSource, x.watches), "", Counts{ExtraNew: 1}},
		"that, after a cutover":       {inOrder(x.backAtSource, x.watches, x.cutOver, authoredBy(AuthorJob)), "", Counts{}},
		"changed, while watching":     {inOrder(otherTime, x.watches), changed, Counts{}},
		"deleted by another client":   {x.alreadyGone, "another client", Counts{}},
		"hidden by a delete marker":   {func(s x) { s.dst.Objects[extraKey].Deleted = true }, "another client", Counts{}},
		"deleted by an earlier owner": {inOrder(x.alreadyGone, x.takenOver), "", deleted},
		"deleted by the follower":     {inOrder(x.alreadyGone, x.watches), "", deleted},
		"a pruned folder":             {inOrder(folder, x.alreadyGone, x.allKinds), "", deleted},
		"another client's folder":     {inOrder(folder, x.alreadyGone), "another client", Counts{}},
		"gone during a migration":     {inOrder(x.alreadyGone, x.allKinds), "another client", Counts{}},
		"the task spares all":         {x.sparesAll, "spared", failed},
		"a move has begun":            {x.moveAtWork, reasonMoving, Counts{Withheld: 1}},
		"a conflict":                  {x.unaccounted, record.ReasonConflict, Counts{Conflicts: 1, ExtraConflicts: 1}},
	} {
		s, run := newExtraScene(t, c.change)
		existed := s.dst.Objects[s.o.Key] != nil
		got, err := (&keyWorker{taskRun: run}).remove(t.Context(), s.o, "", nil)
		if err != nil {
			t.Fatalf("%s: remove() = %v", name, err)
		}
		if !strings.Contains(got.Record.Reason, c.reason) || got.Counts != c.counts || c.counts == deleted && got.Record.Reason != "" {
			t.Errorf("%s: remove() = %q with %+v, want %q with %+v", name, got.Record.Reason, got.Counts, c.reason, c.counts)
		}
		if gone := s.dst.Objects[s.o.Key] == nil; existed && gone != (c.counts == deleted) {
			t.Errorf("%s: the object is gone: %t, want %t", name, gone, !gone)
		}
	}
}

func TestWhichFoldersArePruned(t *testing.T) {
	type x = *extraScene
	atSource := func(s x) { s.addFolder(s.src) }
	excluded := func(s x) { s.job.Filter.Exclude = []string{"d", "d/**"} }
	resumed := inOrder(x.alreadyGone, x.takenOver)
	for name, c := range map[string]struct {
		change extraStep
		pruned bool
	}{
		"emptied":                      {nil, true},
		"the last key":                 {func(s x) { s.dst.Remove("z") }, true},
		"not asked for":                {func(s x) { s.job.Deletes.PruneDirs = false }, false},
		"emptied by another client":    {x.alreadyGone, false},
		"emptied by an earlier owner":  {resumed, true},
		"now only a plan":              {inOrder(resumed, x.onlyPlans), false},
		"an approved plan":             {inOrder(x.onlyPlans, func(s x) { s.task.Approved = true }), true},
		"approved, but turned off":     {inOrder(resumed, x.neverDeletes, func(s x) { s.task.Approved = true }), false},
		"the task spares all":          {inOrder(resumed, x.sparesAll), false},
		"the lease is lost":            {inOrder(resumed, x.fenced), false},
		"protected by a cutover":       {inOrder(resumed, x.cutOver), false},
		"a failed check":               {inOrder(resumed, destinationFails("stat", extraKey, store.Auth)), false},
		"not empty":                    {func(s x) { s.put(s.dst, "d/other") }, false},
		"the disk cannot check it":     {inOrder(resumed, func(s x) { s.job.Destination = doubtFails{s.dst} }), false},
		"a marker with content":        {func(s x) { s.dst.Objects["d/"].Kind = store.KindObject }, false},
		"an unordered bucket":          {func(s x) { s.dst.Caps.Order = store.OrderNone }, false},
		"costly listings":              {func(s x) { s.dst.Caps.ListsByKeys = false }, false},
		"the listing fails":            {destinationFails("list", "", store.Auth), false},
		"a disk's directory is in use": {wary{}.asDestination, false},
		"at the source":                {atSource, false},
		"unknown at the source":        {sourceFails("stat", "d/", store.Auth), false},
		"copied from a disk":           {inOrder(atSource, wary{listsDirs: true}.asSource), false},
		"not copied from a disk":       {inOrder(atSource, wary{}.asSource), true},
		"excluded":                     {inOrder(resumed, excluded), true},
		"excluded, and at the source":  {inOrder(resumed, excluded, atSource), false},
		"another job's":                {inOrder(resumed, func(s x) { s.job.Deletes.Others = strings.ToUpper }), false},
		"excluded, to be deleted":      {inOrder(atSource, excluded, x.deletesExcluded), true},
		"not excluded":                 {inOrder(atSource, x.deletesExcluded), false},
	} {
		s, run := newExtraScene(t, func(s x) { s.job.Deletes.PruneDirs = true; s.addFolder(s.dst) }, c.change)
		_, err := (&keyWorker{taskRun: run}).remove(t.Context(), s.o, "", nil)
		if pruned := s.dst.Objects["d/"] == nil; pruned != c.pruned || (err != nil) != (s.fence != nil) {
			t.Errorf("%s: remove() = %v and pruned: %t, want %t", name, err, pruned, c.pruned)
		}
	}
}

func TestWhenATaskKeepsAllObjects(t *testing.T) {
	type x = *extraScene
	for name, c := range map[string]struct {
		change extraStep
		want   string
	}{
		"separate disks":      {wary{}.asDestination, ""},
		"a shared mount":      {wary{shares: "a mount"}.asDestination, "a mount"},
		"unknown mounts":      {wary{err: io.EOF}.asDestination, "EOF"},
		"an earlier reason":   {inOrder(x.sparesAll, x.onlyPlans), "spared"},
		"an empty source":     {func(s x) { clear(s.src.Objects) }, "now empty"},
		"only a folder":       {func(s x) { clear(s.src.Objects); s.addFolder(s.src) }, "now empty"},
		"only a marker":       {func(s x) { clear(s.src.Objects); s.src.Set("d/", nil) }, "now empty"},
		"a folder and a file": {func(s x) { s.src.Set("0/", nil) }, ""},
		"inside the source":   {func(s x) { s.dst.Location = "/srv/copies"; mirrors("", "copies/")(s) }, "inside the source"},
		"that is allowed":     {func(s x) { clear(s.src.Objects); s.job.Deletes.AllowEmpty = true }, ""},
		"an unlisted source":  {inOrder(sourceFails("list", "", store.Auth), func(s x) { s.job.Deletes.AllowEmpty = true }), "injected"},
	} {
		s, run := newExtraScene(t, c.change)
		err := errors.Join(run.checkKeepAll(t.Context()), run.checkSourceNotEmpty(t.Context()))
		got := s.task.Spares
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: the task keeps its objects because of %q, want %q", name, got, c.want)
		}
	}
}

// conditionRecorder records the condition of a deletion.
type conditionRecorder struct {
	*memstore.Store
	etag *string
}

func (r conditionRecorder) DeleteIf(ctx context.Context, key, etag string) error {
	*r.etag = etag
	return r.Delete(ctx, key)
}

func TestDeletionIsConditionalOnTheListedETag(t *testing.T) {
	for name, c := range map[string]struct {
		change    extraStep
		key, want string
	}{
		"an object": {nil, extraKey, "listed"},
		"a folder":  {nil, "d/", ""},
		"a history": {(*extraScene).copiesHistories, extraKey, ""},
	} {
		var got string
		_, run := newExtraScene(t, c.change, func(s *extraScene) { s.job.Destination = conditionRecorder{s.dst, &got} })
		if err := run.deleteOnce(t.Context(), &store.Object{Key: c.key, ETag: "listed"}); err != nil || got != c.want {
			t.Errorf("%s: deleteOnce() = %v with the condition %q, want %q", name, err, got, c.want)
		}
	}
}

func TestFailedPruningIsReported(t *testing.T) {
	type x = *extraScene
	for name, c := range map[string]struct {
		change   extraStep
		reported bool
	}{
		"an unknown marker":        {destinationFails("stat", "d/", store.Auth), true},
		"a failed listing":         {destinationFails("list", "", store.Auth), true},
		"a failed deletion":        {destinationFails("delete", "d/", store.Auth), true},
		"removed by another":       {destinationFails("delete", "d/", store.NotFound), false},
		"rejected by a bucket":     {sourceFails("stat", "d/", store.Permanent), true},
		"a directory with entries": {inOrder(x.diskSource, sourceFails("stat", "d/", store.Permanent)), false},
		"an unreadable directory":  {inOrder(x.diskSource, sourceFails("stat", "d/", store.Auth)), true},
	} {
		s, run := newExtraScene(t, x.alreadyGone, func(s x) { s.job.Deletes.PruneDirs = true; s.addFolder(s.dst) }, c.change)
		reason, err := run.pruneAfter(t.Context(), extraKey, "")
		if err != nil || (reason != "") != c.reported || s.dst.Objects["d/"] == nil {
			t.Errorf("%s: pruneAfter() = %q, %v; want the marker kept, and a reason: %t", name, reason, err, c.reported)
		}
	}
}

func TestNothingIsDeletedWithoutItsCopyInTheTrash(t *testing.T) {
	type x = *extraScene
	notFound := errorOfClass(store.NotFound)
	savedEarlier := func(s x) { s.dst.Set(s.job.backupFolder("trash/", 1)+extraKey, nil) }
	for name, c := range map[string]struct {
		change extraStep
		reason string
		counts Counts
	}{
		"saved":               {nil, record.SavedMark, Counts{Deleted: 1}},
		"cannot be saved":     {destinationFails("put", "", store.Permanent), "cannot be backed up", Counts{Undeleted: 1}},
		"a check fails once":  {func(s x) { s.src.Fail(memstore.Fault{Op: "stat", Key: extraKey, Err: errInScene}) }, "injected", Counts{Undeleted: 1}},
		"missing for a while": {func(s x) { s.dst.Fail(memstore.Fault{Op: "stat", Key: extraKey, Err: notFound}) }, "another client", Counts{}},
		"briefly at the source": {
			inOrder(x.backAtSource, func(s x) { s.src.Fail(memstore.Fault{Op: "stat", Key: extraKey, Nth: 2, Times: -1, Err: notFound}) }),
			record.CodeKeptAtSource.Text(), Counts{},
		},
		"gone without a copy": {inOrder(x.alreadyGone, x.takenOver), "no copy in trash/", Counts{Deleted: 1}},
		"gone with a copy":    {inOrder(x.alreadyGone, x.takenOver, savedEarlier), record.SavedMark, Counts{Deleted: 1}},
	} {
		s, run := newExtraScene(t, func(s x) { s.job.Deletes.Trash = "trash/" }, c.change)
		got, err := (&keyWorker{taskRun: run}).remove(t.Context(), s.o, "cause", nil)
		if err != nil {
			t.Fatalf("%s: remove() = %v", name, err)
		}
		gone := s.dst.Objects[extraKey] == nil
		if !strings.Contains(got.Record.Reason, c.reason) || got.Counts != c.counts || gone != (c.counts.Deleted == 1) {
			t.Errorf("%s: remove() = %q with %+v, and the object is gone: %t, want %q with %+v",
				name, got.Record.Reason, got.Counts, gone, c.reason, c.counts)
		}
	}
}

func TestChecksBeforeATaskDeletes(t *testing.T) {
	type x = *extraScene
	type result struct{ deleted, fails bool }
	unmounted := func(s x) { clear(s.src.Objects) }
	for name, c := range map[string]struct {
		change extraStep // after the pass has selected the object
		want   result
	}{
		"no change":                    {nil, result{deleted: true}},
		"the source is empty":          {unmounted, result{fails: true}},
		"now only a plan":              {x.onlyPlans, result{}},
		"a plan, with an empty source": {inOrder(x.onlyPlans, unmounted), result{}},
		"a shared mount":               {wary{shares: "a mount"}.asDestination, result{}},
		"the probe fails, with a trash": {
			inOrder(func(s x) { s.dst.Location, s.job.Deletes.Trash = "/srv", "trash/" }, destinationFails("put", "", store.Permanent)),
			result{fails: true},
		},
	} {
		s, _ := newExtraScene(t)
		task := s.planned()
		inOrder(c.change)(s)
		_, err := s.one(task)
		if got := (result{s.dst.Objects[extraKey] == nil, err != nil}); got != c.want {
			t.Errorf("%s: Run() = %v with the result %+v, want %+v", name, err, got, c.want)
		}
	}
}

func TestOnlyASelectedRecordBecomesADeletion(t *testing.T) {
	for reason, want := range map[string]bool{record.ReasonToDelete: true, staysFor + reasonRecent: false, "": false} {
		line, err := json.Marshal(&record.Record{Key: "k", Outcome: record.Extra, Reason: reason})
		if err != nil {
			t.Fatal(err)
		}
		if it, err := deletionItem(string(line)); it.toDelete != want || (err == nil) != want {
			t.Errorf("deletionItem(%s) = %v, want a deletion: %t", line, err, want)
		}
	}
}

func TestAKeyThatItsBatchLeavesIsCheckedAlone(t *testing.T) {
	type x = *extraScene
	type result struct {
		counts  Counts
		deletes int // the number of single deletions, including that of the folder
	}
	deleted := Counts{Deleted: 1}
	lostResponse := func(s x) { s.dst.Fail(memstore.Fault{Op: "batch", Late: true, Err: errInScene}) }
	for name, c := range map[string]struct {
		change extraStep
		want   result
	}{
		"deleted by the batch":      {nil, result{deleted, 1}},
		"refused by the batch":      {destinationFails("batched", "", store.Permanent), result{deleted, 2}},
		"the response is lost":      {lostResponse, result{deleted, 1}},
		"deleted by another client": {x.alreadyGone, result{}},
		"deleted by a former owner": {inOrder(x.alreadyGone, x.takenOver), result{deleted, 1}},
		"back at the source":        {x.backAtSource, result{}},
	} {
		synctest.Test(t, func(t *testing.T) {
			batches := func(s x) { s.job.Destination, s.job.Deletes.PruneDirs = memBatchStore{s.dst}, true; s.addFolder(s.dst) }
			s, run := newExtraScene(t, batches, c.change)
			run.deletes = run.newDeleteBatcher()
			done, err := (&keyWorker{taskRun: run}).remove(t.Context(), s.o, "", func() {})
			if err != nil {
				t.Fatalf("%s: remove() = %v", name, err)
			}
			if got := (result{done.Counts, s.dst.Count("delete")}); got != c.want {
				t.Errorf("%s: remove() = %+v (%s), want %+v", name, got, done.Record.Reason, c.want)
			}
		})
	}
}
