package move

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestDue(t *testing.T) {
	at := func(seconds int64) time.Time { return time.Unix(seconds, 0) }
	for name, c := range map[string]struct {
		record record.Record
		offset time.Duration
		want   int64
	}{
		"by the mtime":                {record.Record{ModTime: at(10), At: at(50)}, 0, 15},
		"by a later ctime":            {record.Record{ModTime: at(10), SourceCtime: at(20), At: at(50)}, 0, 25},
		"the source's clock is ahead": {record.Record{ModTime: at(10), At: at(50)}, 3 * time.Second, 12},
		"no mtime":                    {record.Record{At: at(50)}, 0, 55},
		"an mtime in the future":      {record.Record{ModTime: at(900), At: at(50)}, 0, 55},
		"a record from the future":    {record.Record{At: at(900)}, 0, 105},
	} {
		o := Options{MinAge: 5 * time.Second}
		if got := o.Due(&c.record, at(100), c.offset).Unix(); got != c.want {
			t.Errorf("%s: Due() = %d, want %d", name, got, c.want)
		}
	}
}

func filtering(f *filter.Filter) step { return func(s *scene) { s.Filter = f } }

func TestOnlySelectedObjectsAreDeleted(t *testing.T) {
	second := modified.Truncate(time.Second)
	wholeSecond := func(s *scene) { s.src.ModTime, s.record.ModTime = second, second }
	since := filtering(&filter.Filter{Since: second.Add(time.Second / 2)})
	noETag := func(s *scene) { s.src.ETag = "" }
	newer := func(s *scene) { s.src.ModTime = modified.Add(time.Minute) }
	for _, proof := range []step{ordinary, skipped} {
		checkMoves(t, proof, []moveCase{
			{"excluded", filtering(&filter.Filter{Exclude: []string{"k"}}), "excluded", "dst.stat=0 src.find=0"},
			{"protected, but allowed by the cluster", all(filtering(&filter.Filter{Protect: []string{"k"}}),
				func(s *scene) { s.Options.Forbids = func(string) string { return "" } }), "ambiguous", ""},
			{"forbidden", forbidden, "forbidden", ""},
			{"the task objects", func(s *scene) { s.nominee.objection = errSameObject }, errSameObject.text, ""},
			{"too old", since, "since", ""},
			{"Stat omits the fraction", all(since, wholeSecond), moved, ""},
			{"old enough without the fraction", all(filtering(&filter.Filter{Until: second}), wholeSecond), moved, ""},
			{"a file's time is exact", all(fromDisk, since, wholeSecond), "since", ""},
			{"a link has no age", all(since, links), moved, ""},
			{"another size", func(s *scene) { s.src.Size++ }, errSourceChanged.text, ""},
			{"another ETag", func(s *scene) { s.src.ETag = "new" }, errSourceChanged.text, ""},
			{"a special file", func(s *scene) { s.src.Kind = store.KindSkipped }, errSourceChanged.text, ""},
			{"another time", all(noETag, newer), errSourceChanged.text, ""},
			{"no recorded time", all(noETag, func(s *scene) { s.record.ModTime = time.Time{} }), moved, ""},
			{"a folder's time", all(folder, noETag, newer), moved, ""},
		})
	}
}

func TestMissingAndChangingObjects(t *testing.T) {
	rewritten := func(s *scene) { s.dst.ModTime = s.dst.ModTime.Add(time.Second) }
	onlyListed := func(s *scene) { s.dst.Meta = nil }
	checkMoves(t, ordinary, []moveCase{
		{"already deleted", sourceGone, moved, "src.delete=0"},
		{"both are gone", all(sourceGone, copyGone), errBothGone.text, ""},
		{"deleted and taken", all(sourceGone, copyGone, handoff), moved, ""},
		{"no copy", copyGone, errNoCopy.text, "compare=0 losses=0"},
		{"an unknown copy", all(skipped, failing("dst.find", errPermanent)), "destination: ", ""},
		{"the copy changes once", all(skipped, before("dst.stat#1", rewritten)), moved, "compare=2"},
		{"the copy keeps changing", all(skipped, before("dst.stat", rewritten)), errCopyChanged.text, "compare=3"},
		{"a refusal is final", all(skipped, fact("differs")), errDiffers.text, "compare=1"},
	})
	checkMoves(t, all(overwritten, copyReplaced), []moveCase{
		{"a drop box", all(handoff, onlyListed), moved, ""},
		{"a drop box without handoff", onlyListed, errDiffers.text, ""},
		{"a readable bucket", handoff, errDiffers.text, ""},
		{"a disk has no metadata", all(handoff, toDisk, copyReplaced), errDiffers.text, ""},
	})
	checkMoves(t, fromDisk, []moveCase{
		{"the first owner", ordinary, moved, "src.recover=0"},
		{"a later owner", takeover, moved, "src.recover=1"},
		{"a later owner of a folder", all(takeover, folder), moved, "src.recover=0"},
		{"the recovery fails", all(takeover, failing("src.recover", errPermanent)), "injected", ""},
	})
}

func TestInterruptedMoveProtectsTheOnlyCopy(t *testing.T) {
	resized := func(s *scene) { s.dst.Size++ }
	for name, c := range map[string]struct {
		change step
		want   bool
	}{
		"the original is there":      {ordinary, false},
		"its inode was not recorded": {func(s *scene) { s.src.Identity = 5 }, false},
		"the original file is there": {fromDisk, false},
		"the original is gone":       {sourceGone, true},
		"a new object":               {func(s *scene) { s.src.ETag = "new" }, true},
		"a new file":                 {all(fromDisk, func(s *scene) { s.src.Identity++ }), true},
		"an unknown source":          {failing("src.find", errPermanent), true},
		"an unknown destination":     {all(sourceGone, failing("dst.find", errPermanent)), true},
		"no copy":                    {all(sourceGone, copyGone), false},
		"another size":               {all(sourceGone, resized), false},
		"a link of another size":     {all(sourceGone, resized, links), true},
		"a folder":                   {all(folder, sourceGone), false},
		"no earlier owner":           {all(sourceGone, func(s *scene) { s.Takeover = false }), false},
	} {
		got, err := newScene(takeover, forbidden, c.change).handle(t.Context())
		if err != nil || (got.Record.How == record.HowOnlyCopy) != c.want {
			t.Errorf("%s: Handle() = %+v, %v; want the copy to be protected: %t", name, got, err, c.want)
		}
	}
}

func TestRefusalHasItsClass(t *testing.T) {
	got, err := newScene(copyReplaced).handle(t.Context())
	if err != nil || got.Record.Class != string(store.Mismatch) || got.Record.Reason != errDiffers.text {
		t.Errorf("Handle() = %+v, %v; want a mismatch, which makes the next pass copy the object", got, err)
	}
}

func TestLinkThatIsAlreadyGoneKeepsItsTarget(t *testing.T) {
	for _, kind := range []store.Kind{store.KindSymlink, store.KindObject} {
		s := newScene(sourceGone, func(s *scene) { s.src.Size, s.dst.Kind, s.dst.Target = 0, kind, "target" })
		got, err := s.handle(t.Context())
		if err != nil || got.Record.MovedObject().Kind != kind {
			t.Errorf("Handle() = %+v, %v; want the record of an object of kind %d", got, err, kind)
		}
	}
}
