package transfer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// newProtectedBench is like newDeleteBench, with a cutover after the existing objects were written.
func newProtectedBench(t *testing.T, from, to testStore, extra ...string) *deleteBench {
	d := newDeleteBench(t, from, to, extra...)
	d.job.Watched, d.job.ProtectSince = true, d.old.Add(time.Minute)
	return d
}

// wantConflicts checks that nothing failed, and that exactly the given sorted keys are conflicts.
func (b *bench) wantConflicts(want ...string) {
	b.t.Helper()
	var got []string
	for _, r := range b.records {
		if r.IsConflict() {
			got = append(got, r.Key)
		}
		if r.Outcome == record.Failed || r.Outcome == record.Changed {
			b.t.Errorf("%q is %s (%s), want no failure", r.Key, r.Outcome, r.Reason)
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, want) || b.totals.Conflicts != int64(len(want)) {
		b.t.Errorf("conflicts = %q, counted as %d, want %q", got, b.totals.Conflicts, want)
	}
}

func TestProtectedPassKeepsNewObjects(t *testing.T) {
	forStorePairs(t, func(t *testing.T, from, to testStore) {
		d := newProtectedBench(t, from, to, "stale extra")
		d.job.Skew = -20 * time.Second
		cutover := d.job.ProtectSince.Add(d.job.Skew)
		for _, key := range []string{"missing", "stale", "new"} {
			d.src.Set(key, []byte("source"))
		}
		d.putAt(d.dst, "stale", cutover.Add(-3*time.Second))
		for _, key := range []string{"new", "new extra", "z"} {
			d.putAt(d.dst, key, cutover)
		}
		d.dst.Set("a/1", []byte("CONTENT OF A/1"), func(o *store.Object) { o.ModTime, o.Written = d.old, cutover })
		d.pass()
		conflicts := []string{"a/1", "new"}
		copied := []string{"missing", "stale"}
		left := []string{"a/1", "missing", "new", "new extra", "stale", "stale extra"}
		if d.job.hasDirectories() {
			conflicts, copied = append(conflicts, "stale"), copied[:1]
		}
		d.wantConflicts(conflicts...)
		d.wantOutcome(record.Copied, "", copied...)
		d.stand(append(left, "z")...)

		d.again()
		d.job.Compare = "always"
		d.pass()
		d.wantConflicts(conflicts...)
		if n := d.dst.Count("put"); n != len(copied) {
			t.Errorf("two passes sent %d puts, want %d", n, len(copied))
		}
	})
}

func TestProtectedPassKeepsAWriteDuringTheCopy(t *testing.T) {
	for name, open := range map[string]func() testStore{
		"conditional": func() testStore { return memstore.Multipart{Store: memstore.New()} },
		"disk":        func() testStore { return memstore.NewDisk() },
		"unconditional": func() testStore {
			s := memstore.New()
			s.Caps.Conditional = false
			return memstore.Multipart{Store: s}
		},
	} {
		for _, size := range []int{10, 100, 1000} { // buffered, streamed and in parts
			for _, key := range []string{"missing", "z"} {
				if name == "disk" && key == "z" {
					continue // no copy replaces a file
				}
				t.Run(fmt.Sprint(name, " ", size, " ", key), func(t *testing.T) {
					d := newProtectedBench(t, memstore.New(), open())
					d.n.Tuning.BufferedMax, d.n.Tuning.MultipartMin = 50, 500
					d.src.Set(key, bytes.Repeat([]byte("s"), size))
					d.src.Fail(memstore.Fault{Op: "open", Key: key, Do: func() { d.dst.Set(key, []byte("application")) }})
					d.pass()
					d.wantConflicts(key)
					if got, left := d.dst.Data(key), d.dst.Leftovers(); string(got) != "application" || left != "" {
						t.Errorf("the destination has %.20q and leftovers %q, want only the application's write", got, left)
					}
				})
			}
		}
	}
}

func TestProtectedPassReportsAWriteAfterTheCopy(t *testing.T) {
	d := newProtectedBench(t, memstore.New(), memstore.New())
	d.put(d.src, "k")
	replace := sync.OnceFunc(func() { d.dst.Set("k", []byte("application")) })
	d.dst.Line = func(context.Context, string, string) error {
		if d.dst.Data("k") != nil {
			replace()
		}
		return nil
	}
	d.pass()
	d.wantConflicts("k")
	if len(d.failed) != 0 {
		t.Errorf("the pass has %d lists of failed keys, want 0", len(d.failed))
	}
}

func TestProtectedPassRepairsItsOwnWrites(t *testing.T) {
	d := newProtectedBench(t, memstore.New(), memstore.New())
	d.put(d.src, "corrupt")
	d.put(d.src, "unanswered")
	d.dst.Fail(memstore.Fault{Op: "put", Key: "corrupt", Flip: true})
	d.dst.Fail(memstore.Fault{Op: "put", Key: "unanswered", Late: true, Err: memstore.Error("put", "", store.Transient, "reset")})
	d.pass()
	d.wantConflicts()
	d.equal(d.src, d.dst)
}

func TestProtectedPassRejectsAWriteOnlyDestination(t *testing.T) {
	d := newProtectedBench(t, memstore.New(), memstore.New())
	d.job.WriteOnly = true
	if _, err := d.one(&Task{Kind: Range}); !errors.Is(err, errUnprotectable) {
		t.Errorf("Run = %v, want %v", err, errUnprotectable)
	}
}

func TestProtectedPassKeepsObstacles(t *testing.T) {
	b, src, dst := newDirBench(t)
	b.job.ProtectSince = b.job.PassStart
	writeNamed(t, src, "source", "a", "b/c")
	writeNamed(t, dst, "application", "a/x", "b")
	b.pass()
	b.wantConflicts("a", "b/c")
	wantNamed(t, dst, "application", "a/x", "b")
}

// A file keeps its ctime when its directory is moved, so an old file may be new at its path.
func TestProtectedPassKeepsOldFiles(t *testing.T) {
	b, src, dst := newDirBench(t)
	b.job.PassStart = b.job.PassStart.Add(time.Hour)
	b.job.ProtectSince = b.job.PassStart
	moved := []string{"d/a/x", "d/b", "d/differs", "d/extra"}
	writeNamed(t, src, "source", "d/a", "d/b/c", "d/differs", "d/missing")
	writeNamed(t, dst, "application", moved...)
	b.pass()
	b.wantConflicts("d/a", "d/b/c", "d/differs")
	wantNamed(t, dst, "application", moved...)
	wantNamed(t, dst, "source", "d/missing")
	if b.totals.ToDelete != 0 {
		t.Errorf("the pass selected %d files for deletion, want 0", b.totals.ToDelete)
	}
}

func TestProtects(t *testing.T) {
	shared := given(cutoverAt(-5), theDst.at(-1))
	sceneRows{
		{"written since the cutover", nil, true},
		{"absent", theDst.isMissing, false},
		{"outside the switched location", keyIsUncovered, false},
		{"inside it", keyWasFilled, true},
		{"verify job", jobVerifies, false},
		{"older than the cutover", theDst.at(-6), false},
		{"within the error of the clocks", given(theDst.at(-5), theDst.later(-time.Second)), true},
		{"older by the source's clock", skewOf(5 * time.Hour), false},
		{"old file", given(theDst.isFile, theDst.ctime(-6)), true},
		{"resembles a copy", authorIs(AuthorAlike), true},
		{"found equal", authorIs(AuthorEqual), false},
		{"own copy", authorIs(AuthorJob), false},
	}.check(t, shared, func(s *scene) any { return s.protects(s.dst) })
}

func TestPreserves(t *testing.T) {
	accounted := given(jobKeepsNewer, func(s *scene) { s.job.Accounted = hour(-10) })
	sceneRows{
		{"ordinary job", attemptAt(-10), false},
		{"absent", given(cutoverAt(-5), theDst.isMissing), false},
		{"switched", cutoverAt(-5), true},
		{"switched, found equal", given(cutoverAt(-5), authorIs(AuthorEqual)), true},
		{"switched, own copy", given(cutoverAt(-5), authorIs(AuthorJob)), false},
		{"the old source deletes nothing", given(cutoverAt(-5), authorIs(AuthorJob), jobIsRetired), true},
		{"first pass of a migration", jobKeepsNewer, false},
		{"newer than all copies", accounted, true},
		{"older than a copy", given(accounted, theDst.at(-11)), false},
		{"known to the job", given(accounted, authorIs(AuthorAlike)), false},
		{"directory", given(accounted, theDst.isDir), false},
		{"folder object", given(accounted, bothFolders, jobMigrates), true},
		{"written since an attempt", given(jobKeepsNewer, attemptAt(-10)), true},
		{"written before an attempt", given(jobKeepsNewer, attemptAt(-5)), false},
	}.check(t, nil, func(s *scene) any { return s.preserves(s.dst) })
}

func TestCheckForeign(t *testing.T) {
	shared := given(jobKeepsNewer, theDst.differs)
	sceneRows{
		{"newer and different", nil, errConflict},
		{"older", given(theDst.at(-11), theDst.gets(0, "stat")), nil},
		{"older by the source's clock", skewOf(2 * time.Hour), nil},
		{"noise of the clocks", given(theDst.at(-10), theDst.later(time.Second), skewOf(time.Second)), errConflict},
		{"listed as newer, but truncated by Stat", given(afterListing, theDst.at(-10)), errConflict},
		{"equal content", theSrc.differs, nil},
		{"update decides instead", jobUpdates, nil},
		{"the cutover decides instead", cutoverAt(-1), nil},
		{"directory at the source", theSrc.isDir, nil},
		{"directory at the destination", theDst.isDir, nil},
		{"deleted since", given(afterListing, theDst.isMissing), nil},
		{"list task, newer",
			given(theDst.size(-1), theDst.hasNoTime, afterListing, theDst.differs, theDst.at(-9)), errConflict},
		{"list task, older", given(theDst.size(-1), afterListing, theDst.differs, theDst.at(-11)), nil},
		{"own copy", authorIs(AuthorJob), nil},
		{"failed copy", failedEarlier, nil},
		{"failed, and rejected by a check", given(failedEarlier, rejectedByCheck), errConflict},
		{"unreadable", theDst.fails("open"), errInScene},
		{"written since an attempt", given(theDst.at(-11), attemptAt(-12)), errConflict},
		{"written before an attempt", given(theDst.at(-11), attemptAt(-5)), nil},
		{"during the first attempt", given(theDst.at(-11), func(s *scene) { s.job.Attempted = hour(-12) }), nil},
		{"resembles a copy", given(theDst.at(-11), attemptAt(-12), authorIs(AuthorAlike)), nil},
	}.check(t, shared, func(s *scene) any { return s.checkForeign(s.ctx, s.src, s.dst, s.failedClass) })
}

func TestMayConflict(t *testing.T) {
	shared := cutoverAt(-10)
	sceneRows{
		{"equal", nil, false},
		{"equal after a switch", arrivedBeforeSwitch, true},
		{"different", theDst.differs, true},
		{"unknown time", theDst.isFile, true},
		{"older than the cutover", given(theDst.differs, theDst.at(-11)), false},
		{"not covered", given(theDst.differs, keyIsUncovered), false},
		{"absent", theDst.isMissing, false},
		{"missing", given(theDst.differs, compareBy("missing")), false},
		{"found equal", given(theDst.differs, authorIs(AuthorEqual)), false},
	}.check(t, shared, func(s *scene) any { return s.mayConflict(s.src, s.dst) })
}

func TestCheckProtected(t *testing.T) {
	shared := cutoverAt(-10)
	sceneRows{
		{"equal", nil, errNewerEqual},
		{"different", theDst.differs, errConflict},
		{"different with equal headers", given(theDst.differs, jobRefreshes), errConflict},
		{"own copy", given(theDst.differs, authorIs(AuthorJob)), nil},
		{"the source has already arrived", given(theDst.differs, authorIs(AuthorJob), arrivedBeforeSwitch), errConflict},
		{"damaged before the switch", given(theDst.differs, theDst.at(-11), arrivedBeforeSwitch), nil},
		{"directories", given(theSrc.isDir, theDst.isDir, theDst.isLonger), errNewerEqual},
		{"directory for a marker with content", given(keyIs("k/"), theDst.isFile, theDst.isDir), errNewerEqual},
		{"directory for an object", theDst.isDir, errConflict},
		{"object for a directory", theSrc.isDir, errConflict},
		{"headers do not count", theSrc.hasHeader, errNewerEqual},
		{"headers count", given(theSrc.hasHeader, jobRefreshes), errConflict},
		{"deleted during the comparison", given(theDst.differs, afterListing, theDst.isMissing), errConflict},
		{"replaced during the comparison",
			given(theDst.differs, theDst.returns("open", errorOfClass(store.Precondition))), errConflict},
		{"changed during the comparison",
			given(theDst.differs, theDst.returns("open", errorOfClass(store.Changed))), errConflict},
		{"source deleted", given(theDst.differs, theSrc.returns("open", errorOfClass(store.NotFound))), store.NotFound},
		{"unreadable", given(theDst.differs, theDst.fails("open")), errInScene},
	}.check(t, shared, func(s *scene) any {
		_, err := s.checkProtected(s.ctx, s.src, s.dst)
		return err
	})
}

func TestCheckFilled(t *testing.T) {
	shared := given(jobKeepsNewer, attemptAt(-5), keyWasFilled)
	sceneRows{
		{"deleted since an attempt", nil, errConflict},
		{"never copied", protectionIs(sceneProtection{}), nil},
		{"no records", protectionIs(nil), nil},
		{"update", jobUpdates, nil},
		{"during the first attempt", func(s *scene) { s.job.AfterAttempt = false }, nil},
		{"no attempt", func(s *scene) { s.job.Attempted = time.Time{} }, nil},
		{"folder", bothFolders, nil},
		{"rejected by a check", rejectedByCheck, nil},
		{"deleted by the job", deletedInPass(1), nil},
		{"a cutover allows no exception", given(cutoverAt(-1), rejectedByCheck, deletedInPass(1)), errConflict},
	}.check(t, shared, func(s *scene) any { return s.checkFilled(s.ctx, s.src.Key) })
}

func TestTimeProtector(t *testing.T) {
	shared := cutoverAt(-5)
	sceneRows{
		{"before the cutover", nil, false},
		{"after it", theDst.at(-1), true},
		{"unknown", theDst.hasNoTime, true},
		{"verify job", given(theDst.at(-1), jobVerifies), false},
	}.check(t, shared, func(s *scene) any {
		protects := s.timeProtector()
		return protects != nil && protects(s.dst.ModTime)
	})
}

func TestReportsKept(t *testing.T) {
	sceneRows{
		{"no records", nil, false},
		{"migration", keyWasFilled, false},
		{"other job", protectionIs(sceneProtection{reports: true}), true},
	}.check(t, nil, func(s *scene) any { return s.job.reportsKept() })
}

func TestTaskObeysProtection(t *testing.T) {
	unwritten := theDst.gets(0, "put")
	shared := theDst.differs
	sceneRows{
		{"no protection", nil, record.Copied},
		{"cutover", given(cutoverAt(-10), unwritten), errConflict},
		{"deleted after a cutover", given(cutoverAt(-10), keyWasFilled, theDst.isMissing, unwritten), errConflict},
		{"keep_newer", given(jobKeepsNewer, unwritten), errConflict},
		{"deleted after an attempt",
			given(jobKeepsNewer, attemptAt(-5), keyWasFilled, theDst.isMissing, unwritten), errConflict},
		{"moved object", given(dstWasMoved, unwritten), record.Failed},
		{"update", given(jobUpdates, unwritten), record.Filtered},
		{"missing", given(compareBy("missing"), jobWatches, unwritten), record.Filtered},
	}.check(t, shared, func(s *scene) any { return s.outcome() })
}
