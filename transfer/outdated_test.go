package transfer

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestFindOutdated(t *testing.T) {
	// The objects are from d.old. The pass began 30 minutes later, and was resumed after an hour.
	const began, paused = 30 * time.Minute, 40 * time.Minute
	write := func(d *deleteBench, s *memstore.Store, key, content string) {
		s.Set(key, []byte(content), func(o *store.Object) { o.ModTime, o.Written = d.old.Add(paused), d.old.Add(paused) })
	}
	for name, c := range map[string]struct {
		change      func(d *deleteBench)
		copy, check string // the outdated key, or ""
	}{
		"unchanged":              {func(*deleteBench) {}, "", ""},
		"compare always":         {func(d *deleteBench) { d.job.Compare = "always" }, "", ""},
		"created":                {func(d *deleteBench) { d.put(d.src, "new") }, "new", "new"},
		"rewritten":              {func(d *deleteBench) { write(d, d.src, "z", "content of Z") }, "z", "z"},
		"copy rewritten":         {func(d *deleteBench) { write(d, d.dst, "z", "content of Z") }, "z", "z"},
		"copy deleted":           {func(d *deleteBench) { d.dst.Remove("z") }, "z", "z"},
		"deleted":                {func(d *deleteBench) { d.src.Remove("z") }, "z", "z"},
		"deleted, only planning": {func(d *deleteBench) { d.src.Remove("z"); d.job.Deletes.Apply = false }, "", "z"},
		"kept by update":         {func(d *deleteBench) { write(d, d.dst, "z", "theirs"); d.job.Update = true }, "", "z"},
	} {
		for kind, want := range map[string]string{TypeCopy: c.copy, TypeVerify: c.check} {
			t.Run(name+" "+kind, func(t *testing.T) {
				forStorePairs(t, func(t *testing.T, from, to testStore) {
					d := newDeleteBench(t, from, to)
					d.job.Type = kind
					c.change(d)
					key, found, err := d.n.FindOutdated(t.Context(), d.job, d.old.Add(began))
					if key != want || found != (want != "") || err != nil {
						t.Errorf("FindOutdated() = %q, %v, %v, want the key %q", key, found, err, want)
					}
					reads := d.src.Count("stat") + d.dst.Count("stat") + d.src.Count("open") + d.dst.Count("open")
					if name == "unchanged" && reads > 0 {
						t.Errorf("FindOutdated sent %d requests for single objects, want none", reads)
					}
				})
			})
		}
	}
}

func TestPassAfterAnOutdatedOneDoubtsItsWrites(t *testing.T) {
	d := newDeleteBench(t, memstore.NewDisk(), memstore.New())
	d.job.PrevStart, d.job.PrevEnd = d.old.Add(30*time.Minute), d.old.Add(50*time.Minute)
	d.dst.Set("z", []byte("content of Z"), func(o *store.Object) { o.ModTime = d.old.Add(40 * time.Minute) })
	d.job.FollowOutdated(d.job.PrevStart)
	d.pass()
	d.has("z", "content of z")
}

func TestFindOutdatedReadsUndatedCopies(t *testing.T) {
	for content, want := range map[string]bool{"content of z": false, "content of Z": true} {
		d := newDeleteBench(t, memstore.New(), newSilentStore())
		d.dst.Set("z", []byte(content), func(o *store.Object) { o.ModTime = d.old.Add(40 * time.Minute) })
		if _, found, err := d.n.FindOutdated(t.Context(), d.job, d.old.Add(30*time.Minute)); found != want || err != nil {
			t.Errorf("FindOutdated() with the copy %q = %v, %v, want %v", content, found, err, want)
		}
	}
}

func TestJudgeOutdated(t *testing.T) {
	filtered := func(s *scene) { s.job.Filter.Since = hour(0) }
	archived := theSrc.with(func(o *sceneSide) { o.Archived = true })
	excluded := func(s *scene) {
		s.job.Filter.Exclude, s.job.Deletes = []string{"k"}, &Deletes{Apply: true, Excluded: true}
	}
	skips := func(s *scene) { s.job.Archived = "skip" }
	sceneRows{
		{"equal", theSrc.at(-1), compare.Equal},
		{"absent", theDst.isMissing, compare.Absent},
		{"other checksum", theDst.differs, compare.Undecided},
		{"other listed MD5", given(theDst.differs, theDst.hasListedMD5), compare.Undecided},
		{"other size", given(noCommonSum, theDst.isLonger), compare.Undecided},
		{"unknown size", theSrc.size(-1), compare.Equal},
		{"other kind", theDst.isLink, compare.Undecided},
		{"unreadable", theSrc.with(func(o *sceneSide) { o.Err = errInScene }), compare.Differs},
		{"filtered", given(theDst.isMissing, filtered), compare.Equal},
		{"filtered, in a sync", given(filtered, jobDeletes), compare.Equal},
		{"excluded, to be deleted", excluded, compare.Differs},
		{"that, in a plan", given(excluded, func(s *scene) { s.job.Deletes.Apply = false }), compare.Equal},
		{"that, but protected", given(excluded, cutoverAt(-10)), compare.Equal},
		{"archived", given(theDst.isMissing, archived), compare.Absent},
		{"archived and skipped", given(theDst.isMissing, archived, skips), compare.Equal},
		{"not archived", given(theDst.isMissing, skips), compare.Absent},
		{"history", singleVersions, compare.Undecided},
		{"marker with content", given(keyIs("k/"), theDst.isFile, theDst.isDir), compare.Equal},
		{"unchanged", noCommonSum, compare.Equal},
		{"source without a time", given(noCommonSum, theSrc.hasNoTime), compare.Equal},
		{"source written since", given(noCommonSum, theSrc.at(-1)), compare.Undecided},
		{"source moved into place since", given(noCommonSum, theSrc.ctime(-1)), compare.Undecided},
		{"copy written during the interruption", given(noCommonSum, theDst.at(-1)), compare.Undecided},
		{"source rolled back since", given(noCommonSum, theDst.at(1), recordShows(Altered)), compare.Undecided},
		{"not in the pass's records", given(noCommonSum, recordShows(Unrecorded)), compare.Undecided},
		{"copy of unknown age", theDst.isFile, compare.Undecided},
		{"copied since the pass resumed", given(noCommonSum, theDst.at(1)), compare.Equal},
		{"write-only", given(theDst.isMissing, jobOnlyWrites), compare.Equal},
		{"write-only, source written since", given(theDst.isMissing, jobOnlyWrites, theSrc.at(-1)), compare.Differs},
		{"check, unchanged", given(jobVerifies, noCommonSum), compare.Equal},
		{"check, written since", given(jobVerifies, noCommonSum, theDst.at(1)), compare.Differs},
		{"check, no time", given(jobVerifies, noCommonSum, theSrc.hasNoTime), compare.Differs},
		{"check, other size", given(jobVerifies, theDst.isLonger), compare.Differs},
		{"extra", theSrc.isMissing, compare.Equal},
		{"extra in a check", given(theSrc.isMissing, jobVerifies), compare.Differs},
		{"extra folder in a check", given(theSrc.isMissing, jobVerifies, bothFolders), compare.Equal},
		{"extra in a sync", given(theSrc.isMissing, jobDeletes), compare.Undecided},
		{"protected extra", given(theSrc.isMissing, jobDeletes, cutoverAt(-10)), compare.Equal},
		{"filtered and absent, in a sync", given(filtered, jobDeletes, theDst.isMissing), compare.Equal},
	}.check(t, nil, func(s *scene) any {
		return (&outdatedFinder{taskRun: s.taskRun, began: hour(-5)}).judge(listing.Pair{Src: s.src, Dst: s.dst})
	})
}

// A key of a list gets the same verdict from listings as from lookups.
func TestExamineListedKey(t *testing.T) {
	rows := sceneRows{
		{"equal", nil, false},
		{"different", theDst.differs, true},
		{"absent", theDst.isMissing, true},
		{"in neither store", given(theSrc.isMissing, theDst.isMissing), false},
		{"extra", theSrc.isMissing, false},
		{"extra in a sync", given(theSrc.isMissing, jobDeletes), true},
		{"equal recorded time", given(noCommonSum, theDst.mtime(-10)), false},
		{"other recorded time", given(noCommonSum, theDst.mtime(-11)), true},
		{"undated copy", noCommonSum, false},
		{"equal history", historiesAre("a", "a"), false},
		{"recent history in a check", given(historiesAre("a", "a"), jobVerifies), true},
		{"old history in a check", given(theSrc.at(-13), theDst.at(-12), historiesAre("a", "a"), jobVerifies), false},
	}
	decideWith := func(examine func(context.Context, *outdatedFinder, *store.Object) error) func(*scene) any {
		return func(s *scene) any {
			f := &outdatedFinder{s.taskRun, new(errgroup.Group), hour(-11)}
			f.start(func() error { return examine(s.ctx, f, &store.Object{Key: "k", Size: -1}) })
			err := f.group.Wait()
			if errors.As(err, new(*outdatedError)) {
				return true
			}
			return valueOr(false, err)
		}
	}
	t.Run("listings", func(t *testing.T) {
		rows.check(t, nil, decideWith(func(ctx context.Context, f *outdatedFinder, named *store.Object) error {
			list := []*store.Object{named}
			for i := range 20 { // A shorter list is looked up key by key.
				list = append(list, &store.Object{Key: "absent" + strconv.Itoa(i), Size: -1})
			}
			return f.examineNamed(ctx, detachedHosts{}, list)
		}))
	})
	t.Run("lookups", func(t *testing.T) {
		append(rows, sceneRows{
			{"source fails", theSrc.fails("stat"), errInScene},
			{"destination fails", theDst.fails("stat"), errInScene},
		}...).check(t, nil, decideWith(func(ctx context.Context, f *outdatedFinder, named *store.Object) error {
			return f.examineEntry(ctx, named, &listEntry{size: -1})
		}))
	})
}

func TestAvoidRecopying(t *testing.T) {
	sceneRows{
		{"always", compareBy("always"), "default"},
		{"write-only", given(compareBy("always"), jobOnlyWrites), "always"},
		{"etag", compareBy("etag"), "default"},
		{"checksum", compareBy("checksum"), "default"},
		{"checksum of files", given(compareBy("checksum"), theSrc.isFile), "checksum"},
		{"size", compareBy("size"), "size"},
	}.check(t, nil, func(s *scene) any {
		s.job.avoidRecopying()
		return s.job.Compare
	})
}

func TestEntriesDisagree(t *testing.T) {
	src := store.Object{Size: 4, Sums: store.Checksums{SHA256: "a"}}
	for name, c := range map[string]struct {
		src, dst store.Object
		want     bool
	}{
		"equal":              {src, src, false},
		"another checksum":   {src, store.Object{Size: 4, Sums: store.Checksums{SHA256: "b"}}, true},
		"no common checksum": {src, store.Object{Size: 4}, false},
		"an unknown size":    {store.Object{Size: -1}, src, false},
	} {
		if got := entriesDisagree(&c.src, &c.dst); got != c.want {
			t.Errorf("%s: entriesDisagree() = %t, want %t", name, got, c.want)
		}
	}
}

func TestIsUndatedCopy(t *testing.T) {
	sceneRows{
		{"equal content", nil, true},
		{"other content", theDst.isCorrupt, false},
		{"deleted since the listing", given(afterListing, theDst.isMissing), false},
		{"unreadable", theDst.fails("open"), false},
		{"a history", singleVersions, false},
	}.check(t, noCommonSum, func(s *scene) any {
		return (&outdatedFinder{taskRun: s.taskRun}).isUndatedCopy(s.ctx, listing.Pair{Src: s.src, Dst: s.dst})
	})
}

func TestWhichCopiesAreDoubted(t *testing.T) {
	followsOutdated := func(n float64) sceneFact { return func(s *scene) { s.job.FollowOutdated(hour(n)) } }
	sceneRows{
		{"an ordinary pass", nil, false},
		{"written before the outdated pass", followsOutdated(-5), false},
		{"written since", followsOutdated(-10), true},
	}.check(t, nil, func(s *scene) any { return s.job.isDoubted(s.dst) })
}
