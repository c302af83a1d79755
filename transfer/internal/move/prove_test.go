package move

import (
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

const sumA, sumB = "0cc175b9c0f1b6a831c399e269772661", "92eb5ffee6ae2fec3ad71c777531578f"

func md5Of(hex string) store.Checksums { return store.SumsOfETag(hex) }

func TestProofOfProperties(t *testing.T) {
	lostType := store.Loss{What: "header", Name: "Content-Type", Reason: "no"}.String()
	checkMoves(t, skipped, []moveCase{
		{"a loss", losing("tag: no"), "lacks: tag", "compare=0"},
		{"a recorded loss", func(s *scene) { s.record.Lost = []string{"tag: no"} }, "lacks: tag", ""},
		{"an accepted loss", all(losing("tag: no"), acceptAll), moved, ""},
		{"unknown losses", failing("losses", errPermanent), "injected", ""},
		{"unknown tags", failing("details#1", errPermanent), "injected", ""},
		{"a chosen type", losing(lostType), "lacks: header", ""},
		{"an inferred type", all(losing(lostType), fact("infers type")), moved, ""},
		{"an inferred type and a tag", all(losing(lostType, "tag: no"), fact("infers type")), "lacks: tag", ""},
	})
	checkMoves(t, all(losing("mtime: no"), copyReplaced), []moveCase{
		{"another object", skipped, errDiffers.text, ""},
		{"another file", all(overwritten, func(s *scene) { s.record.How = HowRenamed }), errDiffers.text, ""},
		{"the job's copy", overwritten, "lacks: mtime", ""},
	})
}

func TestProofOfContent(t *testing.T) {
	differs := errDiffers.text
	recordedSum := func(s *scene) { s.record.Sums = md5Of(sumA).Hex() }
	sourceSum := func(s *scene) { s.src.Sums = md5Of(sumA) }
	copySum := func(s *scene) { s.dst.Sums = md5Of(sumA) }
	unverified := func(s *scene) { s.record.Fingerprint = "" }
	unchecked := func(s *scene) { s.record.Source = "" }
	checkMoves(t, skipped, []moveCase{
		{"equal", sourceSum, moved, "compare=1"},
		{"different", fact("differs"), differs, "compare=1"},
		{"unreadable", all(sourceSum, failing("compare#1", errPermanent)), "injected", ""},
		{"an ETag that is no MD5", all(sourceSum, func(s *scene) { s.dst.Sums = md5Of(sumB) }), moved, "read=1"},
		{"a folder", folder, moved, "compare=0"},
		{"a file for a folder", all(folder, fact("differs"), func(s *scene) { s.dst.Kind = store.KindObject }), differs, ""},
		{"a folder for a file", all(fact("differs"), func(s *scene) { s.dst.Kind = store.KindDir }), differs, ""},
	})
	checkMoves(t, all(overwritten, recordedSum, fact("differs")), []moveCase{
		{"read and written", ordinary, moved, "compare=0"},
		{"only read", unverified, differs, "compare=2"},
		{"only read, with the copy's sum", all(unverified, copySum), moved, "read=0"},
		{"only written", unchecked, differs, "compare=2"},
		{"only written, with the source's sum", all(unchecked, sourceSum), moved, "read=0"},
		{"an unverified file", all(fromDisk, unverified, copySum), differs, ""},
		{"unverified on the server", all(unverified, unchecked, copySum, func(s *scene) { s.record.How = HowServerSide }), differs, ""},
		{"a link is compared", func(s *scene) { s.src.Kind, s.record.Sums = store.KindSymlink, nil }, differs, ""},
	})
	checkMoves(t, all(overwritten, handoff, copyGone, recordedSum), []moveCase{
		{"delivered", ordinary, moved, "compare=0"},
		{"delivered, and read again", unchecked, moved, "compare=1"},
		{"delivered with other properties", retyped, errSourceChanged.text, ""},
		{"delivered with other content", all(unchecked, fact("differs")), errSourceChanged.text, "compare=1"},
		{"a delivered link", all(links, retyped), moved, "compare=0"},
		{"not delivered", unverified, errNoCopy.text, ""},
	})
}

func TestCopyIsFlushedBeforeTheDeletion(t *testing.T) {
	const flushed = "dst.sync=1 dst.flush=1"
	checkMoves(t, all(toDisk, overwritten), []moveCase{
		{"flushed by its copy", ordinary, moved, "dst.flush=0"},
		{"skipped", skipped, moved, flushed},
		{"recovered", func(s *scene) { s.record.Recovered = true }, moved, flushed},
		{"renamed", func(s *scene) { s.record.How = HowRenamed }, moved, flushed},
		{"written again", func(s *scene) { s.dst.Written = s.now }, moved, flushed},
		{"a link", all(skipped, links), moved, "dst.sync=0 dst.flush=1"},
		{"the file is not flushed", all(skipped, failing("dst.sync", errPermanent)), "injected", ""},
		{"its directory is not flushed", all(skipped, failing("dst.flush", errPermanent)), "injected", ""},
	})
}

// A later check has only this record to compare the moved object with.
func TestRecordOfAMoveHasItsEvidence(t *testing.T) {
	sums := md5Of(sumA)
	for name, c := range map[string]struct {
		change step
		lost   int
	}{
		"from the record": {ordinary, 0},
		"from a proof":    {all(skipped, func(s *scene) { s.src.Sums, s.record.Sums = sums, nil }), 1},
		"a link":          {all(skipped, links), 1},
		"already deleted": {sourceGone, 0},
		"a counted loss":  {all(overwritten, func(s *scene) { s.record.Lost = s.lost }), 0},
	} {
		s := newScene(acceptAll, losing("tag: no"), func(s *scene) { s.record.Sums = sums.Hex() }, c.change)
		got, err := s.handle(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if r := got.Record; !maps.Equal(r.Sums, sums.Hex()) || r.ETag != "copy" || len(r.Lost) != c.lost {
			t.Errorf("%s: the record is %+v, want the MD5, the copy's ETag and %d losses", name, r, c.lost)
		}
	}
}

func TestFileAndItsDirectoryWaitForOneFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const flushTime = time.Second
		s := newScene(toDisk, overwritten, skipped)
		for _, call := range []string{"dst.sync", "dst.flush"} {
			s.hooks[call] = func() error {
				time.Sleep(flushTime)
				return nil
			}
		}
		began := time.Now()
		if got := outcomeOf(s.handle(t.Context())); got != moved || time.Since(began) != flushTime {
			t.Errorf("the outcome is %q after %v, want %q after %v", got, time.Since(began), moved, flushTime)
		}
	})
}
