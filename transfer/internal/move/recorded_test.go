package move

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestTrusts(t *testing.T) {
	lossy := func(s *scene) { s.record.Lost = []string{"tag: no"} }
	for name, c := range map[string]struct {
		change step
		want   bool
	}{
		"created and verified": {ordinary, true},
		"not created":          {overwritten, false},
		"not verified":         {func(s *scene) { s.record.Fingerprint = "" }, false},
		"unknown properties":   {func(s *scene) { s.record.Fingerprint = UnknownProperties }, false},
		"a rejected loss":      {lossy, false},
		"an accepted loss":     {all(lossy, acceptAll), true},
		"a folder":             {named("d/"), false},
		"a dot":                {named("."), false},
		"two slashes":          {named("d//k"), false},
	} {
		if s := newScene(c.change); s.Options.trusts(s.record) != c.want {
			t.Errorf("%s: trusts() = %t, want %t", name, !c.want, c.want)
		}
	}
}

// A copy onto the source object itself matches its record in every way, but was not created.
func TestOverwrittenCopyMayBeTheSource(t *testing.T) {
	oneObject := func(s *scene) { *s.dst, s.record.ETag, s.record.StoredAt = *s.src, s.src.ETag, modified }
	checkMoves(t, all(oneObject, overwritten), []moveCase{
		{"one bucket under two names", fact("shared"), errSameObject.text, "probe=1"},
		{"two buckets", ordinary, moved, "probe=1"},
	})
}

func TestIsVerifiedWrite(t *testing.T) {
	for name, c := range map[string]struct {
		record record.Record
		want   bool
	}{
		"verified":              {record.Record{Key: "k", Outcome: record.Copied, Fingerprint: "f"}, true},
		"not verified":          {record.Record{Key: "k", Outcome: record.Copied}, false},
		"a copied folder":       {record.Record{Key: "d/", Outcome: record.Copied}, true},
		"a skipped folder":      {record.Record{Key: "d/", Outcome: record.Skipped}, false},
		"a folder with content": {record.Record{Key: "d/", Outcome: record.Copied, Size: 1}, false},
	} {
		if got := isVerifiedWrite(&c.record); got != c.want {
			t.Errorf("%s: isVerifiedWrite() = %t, want %t", name, got, c.want)
		}
	}
}

func tagged(s *scene)  { s.details.Tags = map[string]string{"a": "b"} }
func retyped(s *scene) { s.src.Meta = &store.Metadata{ContentType: "new"} }

func TestRecordProvesOnlyItsOwnProperties(t *testing.T) {
	preserved := all(tagged, fact("preserves tags"), func(s *scene) { s.record.Fingerprint = s.Fingerprint(s.src, &s.details) })
	checkMoves(t, losing("tag: no"), []moveCase{
		{"unchanged", ordinary, moved, "losses=0 compare=0 src.stat=1 dst.stat=1 tags=0"},
		{"new metadata", retyped, "lacks", ""},
		{"new tags", tagged, "lacks", ""},
		{"a count of tags", func(s *scene) { s.src.Features = store.FeatureTags }, "lacks", ""},
		{"preserved tags", preserved, moved, "tags=1"},
		{"preserved tags have changed", all(preserved, func(s *scene) { s.details.Tags["a"] = "c" }), "lacks", ""},
		{"now a link", func(s *scene) { s.src.Kind = store.KindSymlink }, "lacks", ""},
		{"a file's owner is not in its record", fromDisk, "lacks", ""},
	})
}

// The contents differ in these scenes, which shows if the move does not rely on the record.
func TestRecordProvesOnlyWhatWasRead(t *testing.T) {
	differs := errDiffers.text
	unchecked := func(s *scene) { s.record.Source = "" }
	checkMoves(t, fact("differs"), []moveCase{
		{"a checked read", ordinary, moved, ""},
		{"an unchecked read", unchecked, differs, ""},
		{"a server-side copy", all(unchecked, func(s *scene) { s.record.How = HowServerSide }), moved, ""},
		{"no conditional reads", func(s *scene) { s.from.able.Pinned = false }, differs, ""},
		{"no ETag", func(s *scene) { s.src.ETag, s.record.Version = "", "" }, differs, ""},
		{"no recorded ETag", func(s *scene) { s.record.Version = "" }, differs, ""},
		{"the copy has another kind", func(s *scene) { s.dst.Kind = store.KindSymlink }, differs, ""},
		{"the copy has another size", func(s *scene) { s.dst.Size++ }, differs, ""},
		{"the copy has another ETag", copyReplaced, differs, ""},
		{"the copy was stored again", func(s *scene) { s.dst.ModTime = copiedAt.Add(time.Second) }, differs, ""},
		{"Stat omits the fraction", func(s *scene) { s.dst.ModTime = copiedAt.Truncate(time.Second) }, moved, ""},
		{"a copied file", toDisk, moved, ""},
		{"the copied file was written", all(toDisk, func(s *scene) { s.dst.Written = copiedAt.Add(1) }), differs, ""},
	})
	readAfter := func(d time.Duration) step { return func(s *scene) { s.record.At = s.record.SourceCtime.Add(d) } }
	coarse := func(s *scene) { s.src.Written = modified.Truncate(time.Second); s.record.SourceCtime = s.src.Written }
	checkMoves(t, all(fromDisk, fact("differs")), []moveCase{
		{"an untouched file", readAfter(timestampStep), moved, "dst.find=0"},
		{"another ctime", func(s *scene) { s.src.Written = modified.Add(1) }, differs, ""},
		{"another inode", func(s *scene) { s.src.Identity++ }, differs, ""},
		{"no recorded ctime", func(s *scene) { s.record.SourceCtime = time.Time{} }, differs, ""},
		{"read within one tick", readAfter(timestampStep - 1), differs, ""},
		{"read within one coarse tick", all(coarse, readAfter(time.Second)), differs, ""},
		{"read after a coarse tick", all(coarse, readAfter(2*time.Second)), moved, ""},
		{"already deleted", sourceGone, moved, "src.delete=0"},
		{"unreadable", failing("src.find", errPermanent), "injected", ""},
	})
}
