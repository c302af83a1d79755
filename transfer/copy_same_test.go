package transfer

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// newStampBench returns a bench whose destination holds copies with the times of their sources.
func newStampBench(t *testing.T) *deleteBench {
	d := newDeleteBench(t, memstore.New(), memstore.New())
	d.old = d.old.Add(123 * time.Millisecond)
	for _, key := range []string{"a/1", "z"} {
		d.put(d.src, key)
		d.put(d.dst, key)
	}
	d.job.Deletes, d.job.Same = nil, Sameness{Wanted: true, Stamps: true}
	return d
}

func TestStampedCopyIsVerifiedAfterATakeover(t *testing.T) {
	d := newStampBench(t)
	d.dst.Set("z", []byte("content of Z"), func(o *store.Object) { // corrupt, and without a checksum that would show it
		o.ModTime, o.Sums, o.Meta.User[store.MTimeKey] = d.old, store.Checksums{}, properties.FormatTime(d.old)
	})
	if done, err := d.one(&Task{ID: 1, Kind: Range, Takeover: true}); err != nil || !done {
		t.Fatalf("one() = %v, %v, want true, nil", done, err)
	}
	d.has("z", "content of z")
	if r := d.record("a/1"); r.Outcome != record.Copied || !r.Recovered {
		t.Errorf("the record of the intact copy = %+v, want it recovered", r)
	}
}

func TestStampedCopyNeedsNoComparisonOfHeaders(t *testing.T) {
	d := newStampBench(t)
	d.job.Keep.Refresh = true
	d.pass()
	if n := d.src.Count("stat") + d.dst.Count("stat"); n != 0 || d.totals.Skipped != 2 {
		t.Errorf("the pass skipped %d objects with %d stats, want 2 with none", d.totals.Skipped, n)
	}
}

func TestIsOfUpload(t *testing.T) {
	recorded := theDst.meta(store.MTimeKey, fmt.Sprint(hour(-10).Unix(), ".001"))
	shared := given(exactStamp, theDst.isStatted)
	sceneRows{
		{"exact time", nil, true},
		{"no stamps", func(s *scene) { s.job.Same.Stamps = false }, false},
		{"whole seconds", given(theSrc.at(-10), theDst.at(-10)), false},
		{"same second", theDst.at(-10), false},
		{"same second, exact in the metadata", given(theDst.at(-10), recorded), true},
		{"only in the metadata", given(theDst.at(-9), recorded), false},
	}.check(t, shared, func(s *scene) any { return s.job.isOfUpload(s.src, s.dst) })
}

func TestMayHaveStamped(t *testing.T) {
	sceneRows{
		{"stamp", exactStamp, true},
		{"recorded", given(exactStamp, authorIs(AuthorEqual)), false},
		{"equal time without stamps", theDst.at(-10), false},
		{"old stamp", given(jobStamps, theDst.at(-11)), true},
		{"older without stamps", theDst.at(-11), false},
		{"newer", jobStamps, false},
		{"no times", given(jobStamps, theSrc.hasNoTime, theDst.hasNoTime), false},
		{"copy without a time", given(jobStamps, theDst.hasNoTime), false},
	}.check(t, nil, func(s *scene) any { return s.job.mayHaveStamped(s.src, s.dst) })
}

func TestChangedValuesOfASkippedObject(t *testing.T) {
	shared := jobMigrates
	sceneRows{
		{"none", exactStamp, ""},
		{"ETag", theDst.etag("e"), "etag"},
		{"missing", given(theDst.etag("e"), compareBy("missing")), ""},
		{"ETag of a folder", given(bothFolders, theDst.etag("e")), ""},
		{"link", given(theDst.etag("e"), theSrc.isLink), ""},
		{"not listed", theDst.isMissing, ""},
		{"time", jobStamps, uploadTimeLoss},
		{"time of a folder", given(jobStamps, bothFolders), uploadTimeLoss},
		{"source without a time", given(jobStamps, theSrc.hasNoTime), ""},
		{"copy without a time", given(jobStamps, theDst.hasNoTime), ""},
	}.check(t, shared, func(s *scene) any {
		var r record.Record
		s.noteChangedValues(&r, s.src, s.dst)
		return strings.Join(record.LossKinds(r.Lost), ",")
	})
}

func TestLostClass(t *testing.T) {
	standard := store.StorageClass{Name: "STANDARD", Tier: store.TierStandard}
	cool := store.StorageClass{Name: "STANDARD_IA", Tier: store.TierInfrequent}
	class := func(i sideOfScene, c store.StorageClass) sceneFact { return func(s *scene) { s.sides[i].Class = c } }
	shared := func(s *scene) {
		s.job.Keep.SourceClass = true
		s.sides[theDst].mem.Caps.Classes = []store.StorageClass{standard, cool}
	}
	sceneRows{
		{"other class", given(class(theSrc, cool), class(theDst, standard)), 1},
		{"not preserved",
			given(class(theSrc, cool), class(theDst, standard), func(s *scene) { s.job.Keep.SourceClass = false }), 0},
		{"folder", given(class(theSrc, cool), class(theDst, standard), bothFolders), 0},
		{"same tier", given(class(theSrc, store.StorageClass{Name: "Cool", Tier: cool.Tier}), class(theDst, cool)), 0},
		{"unknown at the source", class(theDst, cool), 0},
		{"unknown in a listing", given(class(theSrc, cool), theDst.isS3), 0},
		{"unknown in a Stat", given(class(theSrc, cool), theDst.isStatted), 0},
		{"S3 omits the default", given(class(theSrc, cool), theDst.isStatted, theDst.isS3), 1},
	}.check(t, shared, func(s *scene) any { return len(s.job.lostClass(s.src, s.dst)) })
}

func TestResetsUploadTimes(t *testing.T) {
	sceneRows{
		{"ordinary job", nil, false},
		{"migration", jobMigrates, true},
		{"stamps", given(jobMigrates, jobStamps), false},
		{"stamps of versions", given(jobMigrates, func(s *scene) { s.job.Same.VersionStamps = true }), false},
	}.check(t, nil, func(s *scene) any { return s.job.resetsUploadTimes() })
}

func TestConfirmStamps(t *testing.T) {
	sceneRows{
		{"honored", given(jobStamps, dstServerIs(sceneServer{honorsStamps: true})), true},
		{"not wanted", dstServerIs(sceneServer{honorsStamps: true}), false},
		{"ignored", given(jobStamps, dstIsLimited), false},
		{"unknown", given(jobStamps, dstServerIs(sceneServer{stampErr: errInScene})), true},
		{"cannot be asked", jobStamps, true},
	}.check(t, nil, func(s *scene) any {
		s.job.ConfirmStamps(s.ctx)
		return s.job.Same.Stamps
	})
}
