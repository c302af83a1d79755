package verify

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func ordinary(*scene)    {}
func corrupt(s *scene)   { s.dst.content = "b" }
func resized(s *scene)   { s.dst.Size++ }
func empty(s *scene)     { s.src.Size, s.dst.Size = 0, 0 }
func equalSums(s *scene) { s.src.Sums, s.dst.Sums = md5OfA, md5OfA }
func otherSums(s *scene) { s.src.Sums, s.dst.Sums = md5OfA, md5OfB }
func undecided(s *scene) { s.verdict = new(compare.Undecided) }
func checked(s *scene)   { s.earlier = true }
func withMD5(s *scene)   { s.withMD5 = true }

func kinds(src, dst store.Kind) step { return func(s *scene) { s.src.Kind, s.dst.Kind = src, dst } }

func modifiedLater(s *scene) {
	s.h.Filter, s.src.ModTime = &filter.Filter{Until: time.Unix(1, 0)}, time.Unix(2, 0)
}

func TestEachModeRequiresItsEvidence(t *testing.T) {
	const byListing, byStat, byReading = "stats=0 reads=0", "stats=2 reads=0", "stats=2 reads=2"
	folders, otherHeaders := kinds(store.KindDir, store.KindDir), func(s *scene) { s.headers = "other headers" }
	check(t, None, corrupt, []checkCase{
		{"another size", resized, byListing},
		{"from a list", undecided, byStat},
		{"missing", func(s *scene) { s.verdict = new(compare.Absent) }, "not at the destination"},
	})
	check(t, Size, corrupt, []checkCase{
		{"other checksums", otherSums, byListing + " sums=0 by=."},
		{"checked earlier", checked, "by=."},
		{"from a list", undecided, byStat},
		{"another size", resized, "size differs"},
	})
	check(t, Headers, equalSums, []checkCase{
		{"equal", ordinary, byStat},
		{"different", otherHeaders, "other headers"},
		{"a folder", all(folders, otherHeaders), byStat},
	})
	for _, mode := range []string{Reread, "sample:100%", "sample:invalid"} {
		check(t, mode, all(equalSums, checked), []checkCase{
			{"equal", ordinary, byReading + " sums=1"},
			{"corrupt", corrupt, "byte offset 0"},
			{"unreadable", func(s *scene) { s.dst.openErr = errUnreadable }, "unreadable"},
			{"empty", all(empty, otherSums), byListing},
			{"empty, of another kind", all(empty, kinds(store.KindObject, store.KindDir)), TypeDiffers},
		})
	}
	check(t, "sample:0%", corrupt, []checkCase{
		{"only the source has a checksum", func(s *scene) { s.src.Sums = md5OfA }, byListing},
		{"only the copy has one", func(s *scene) { s.dst.Sums = md5OfB }, byListing},
		{"equal checksums", equalSums, "by=md5"},
		{"other checksums in a Stat", all(otherSums, undecided), "md5 differs"},
		{"doubtful ETags", all(otherSums, func(s *scene) { s.dst.Sums.Provisional = true }), byStat},
	})
	link := &store.Metadata{User: map[string]string{store.KindKey: store.KindValueSymlink}}
	check(t, Checksum, ordinary, []checkCase{
		{"equal checksums", all(equalSums, checked), byListing + " sums=0 by=md5"},
		{"other checksums", all(otherSums, checked), "md5 differs"},
		{"declared checksums", all(equalSums, corrupt, func(s *scene) { s.dst.declares = true }), "md5 differs"},
		{"no checksums", otherHeaders, byReading + " sums=0"},
		{"recording the MD5", withMD5, "sums=1"},
		{"corrupt", all(corrupt, withMD5), "md5 differs"},
		{"unreadable", func(s *scene) { s.dst.openErr = errUnreadable }, "unreadable"},
		{"checked earlier", checked, byStat + " sums=0 by=earlier"},
		{"equal by an earlier check", all(checked, func(s *scene) { s.verdict = new(compare.Equal) }), "by=earlier"},
		{"empty", all(empty, otherSums, undecided), byStat},
		{"folders", folders, byStat},
		{"resized since", all(resized, undecided), "size differs"},
		{"deleted since", func(s *scene) { s.dst.statErr = &store.Error{Class: store.NotFound} }, "not at the destination"},
		{"missing, from a list", all(undecided, func(s *scene) { s.absent = true }), "not at the destination"},
		{"modified since", modifiedLater, "modified after"},
		{"other attributes", func(s *scene) { s.xattrs = "other attributes" }, "other attributes"},
		{"equal links", kinds(store.KindSymlink, store.KindSymlink), byStat},
		{"a file for a link", kinds(store.KindSymlink, store.KindObject), "link target"},
		{"a link for a file", kinds(store.KindObject, store.KindSymlink), "link target"},
		{"a stored link for an object", func(s *scene) { s.src.Meta, s.dst.Meta = &store.Metadata{}, link }, TypeDiffers},
	})
}

func TestSampleHasItsShareAndChangesWithThePass(t *testing.T) {
	first, second := Rules{Mode: "sample:20%", Pass: 1}, Rules{Mode: "sample:20%", Pass: 2}
	var sampled, twice int
	for i := range 500 {
		if key := strconv.Itoa(i); first.Sampled(key) {
			sampled++
			if second.Sampled(key) {
				twice++
			}
		}
	}
	if sampled < 70 || sampled > 130 || twice > 50 {
		t.Errorf("Sampled() chose %d of 500 keys and %d of those again, want about 100 and 20", sampled, twice)
	}
}

func TestDifferenceReason(t *testing.T) {
	type object = store.Object
	for _, c := range []struct {
		src, dst object
		want     string
	}{
		{object{Key: "d/"}, object{Kind: store.KindDir}, MarkerDiffers},
		{object{Key: "d/"}, object{Kind: store.KindDir, ETag: "e"}, TypeDiffers},
		{object{Key: "d/"}, object{}, TimeDiffers},
		{object{Kind: store.KindSymlink}, object{Kind: store.KindSymlink, Target: "t"}, "link target"},
		{object{Kind: store.KindSymlink}, object{Kind: store.KindSymlink}, TimeDiffers},
		{object{Sums: md5OfA}, object{Sums: md5OfA}, TimeDiffers},
	} {
		if got := DifferenceReason(&c.src, &c.dst); !strings.HasPrefix(got, c.want) {
			t.Errorf("DifferenceReason(%+v, %+v) = %q, want %q", c.src, c.dst, got, c.want)
		}
	}
}
