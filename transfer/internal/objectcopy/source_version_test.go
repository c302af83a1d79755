package objectcopy

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// sourceNow returns a Stat of the source in a scene. Facts after afterListing make it differ from
// the version being copied.
func (s *scene) sourceNow() *store.Object { return &s.sides[theSrc].Object }

// srcIgnoresETags gives the source ETags, but no conditional reads.
var srcIgnoresETags = theSrc.with(func(o *sceneSide) { o.mem.Caps.Pinned = false })

func TestIsVersion(t *testing.T) {
	coarseDisk := given(theSrc.isFile, theSrc.with(func(o *sceneSide) { o.mem.Caps.ModTimeUnit = time.Second }))
	otherTarget := theSrc.with(func(o *sceneSide) { o.Target = "other" })
	sceneRows{
		{"unchanged", nil, true},
		{"other size", given(afterListing, theSrc.size(5)), false},
		{"other kind", given(afterListing, theSrc.isDir), false},
		{"other target", given(theSrc.isLink, afterListing, otherTarget), false},
		{"other ETag", given(afterListing, theSrc.etag("e")), false},
		{"same ETag, other time", given(afterListing, theSrc.at(0)), true},
		{"no ETag in the response", given(afterListing, theSrc.etag("")), true},
		{"no ETag in the listing", given(theSrc.etag(""), afterListing, theSrc.etag("e")), true},
		{"no ETags, other time", given(theSrc.etag(""), afterListing, theSrc.at(0)), false},
		{"below the store's precision", given(theSrc.etag(""), afterListing, theSrc.later(1)), true},
		{"a file's time is exact", given(coarseDisk, afterListing, theSrc.later(1)), false},
	}.check(t, nil, func(s *scene) any { return s.copier().source.isVersion(s.sourceNow()) })
}

func TestOpenedOtherVersion(t *testing.T) {
	opened := func(whole, growing bool) func(*scene) any {
		return func(s *scene) any {
			source := s.copier().source
			source.changes.growing = growing
			return source.openedOtherVersion(s.sourceNow(), whole)
		}
	}
	noETag := given(afterListing, theSrc.etag(""))
	t.Run("whole", func(t *testing.T) {
		sceneRows{
			{"unchanged", nil, false},
			{"other size", given(afterListing, theSrc.size(5)), true},
			{"other time, with the ETag", given(afterListing, theSrc.at(0)), false},
			{"no ETag", noETag, false},
			{"no ETag, other time", given(noETag, theSrc.at(0)), true},
			{"no ETag or time", given(noETag, theSrc.hasNoTime), false},
			{"no ETag, no listed time", given(theSrc.hasNoTime, noETag, theSrc.at(0)), false},
			{"not pinned, other ETag", given(srcIgnoresETags, afterListing, theSrc.etag("e")), true},
		}.check(t, nil, opened(true, false))
	})
	t.Run("range", func(t *testing.T) {
		sceneRows{
			{"the store has checked the ETag", given(afterListing, theSrc.size(5)), false},
			{"no ETag to check", given(theSrc.etag(""), afterListing, theSrc.size(5)), true},
			{"longer file", given(theSrc.isFile, afterListing, theSrc.isLonger), true},
		}.check(t, nil, opened(false, false))
	})
	t.Run("growing", func(t *testing.T) {
		sceneRows{
			{"unchanged", nil, false},
			{"longer", theSrc.isLonger, false},
			{"shorter", theSrc.size(1), true},
		}.check(t, given(theSrc.isFile, afterListing), opened(true, true))
	})
}

func TestSeemsDecoded(t *testing.T) {
	longer := given(afterListing, theSrc.size(5))
	sceneRows{
		{"same size", nil, false},
		{"same ETag", longer, true},
		{"not pinned", given(srcIgnoresETags, longer), false},
		{"other ETag", given(longer, theSrc.etag("e")), false},
		{"no ETag, same time", given(longer, theSrc.etag("")), true},
		{"no ETag, other time", given(longer, theSrc.etag(""), theSrc.at(0)), false},
		{"no ETag or time", given(longer, theSrc.etag(""), theSrc.hasNoTime), false},
	}.check(t, nil, func(s *scene) any { return s.copier().source.seemsDecoded(s.sourceNow()) })
}

func TestOnlyGrew(t *testing.T) {
	grows := given(afterListing, theSrc.isLonger)
	isRegular := theSrc.with(func(o *sceneSide) { o.Kind = store.KindObject })
	isPinned := given(theSrc.etag("e"), theSrc.with(func(o *sceneSide) { o.mem.Caps.Pinned = true }))
	sceneRows{
		{"longer file", given(theSrc.isFile, grows), true},
		{"same size", theSrc.isFile, false},
		{"bucket", given(srcIgnoresETags, grows), false},
		{"pinned", given(theSrc.isFile, isPinned, grows), false},
		{"was a link", given(theSrc.isFile, theSrc.isLink, grows, isRegular), false},
		{"has become a link", given(theSrc.isFile, grows, theSrc.isLink), false},
	}.check(t, nil, func(s *scene) any { return s.copier().source.onlyGrew(s.sourceNow()) })
}

func TestKeepsGrowing(t *testing.T) {
	for _, row := range []struct {
		name    string
		size    int64
		growing bool
		failure error
		sent    int64
		round   int
		want    bool
	}{
		{name: "grew before the read", size: 5, failure: handler.ErrVersionChanged, round: 1},
		{name: "grew in an earlier round", size: 5, growing: true, failure: handler.ErrVersionChanged, round: 1, want: true},
		{name: "grew during the read", size: 5, failure: errInScene, round: 1, want: true},
		{name: "grew between two parts", size: 5, failure: handler.ErrVersionChanged, sent: 1, round: 1, want: true},
		{name: "one round is left", size: 5, failure: handler.ErrVersionChanged, round: maxRounds - 1, want: true},
		{name: "shrank", size: 3, growing: true, failure: errInScene, round: 1},
	} {
		s := newScene(t, theSrc.isFile, afterListing, theSrc.size(row.size))
		source := s.copier().source
		source.changes.growing = row.growing
		source.sent.Store(row.sent)
		if got := source.keepsGrowing(s.sourceNow(), row.failure, row.round); got != row.want {
			t.Errorf("%s: keepsGrowing() = %t, want %t", row.name, got, row.want)
		}
	}
}

func TestMayBeModified(t *testing.T) {
	coarse, fine := hour(0), hour(0).Add(time.Millisecond)
	for _, row := range []struct {
		name       string
		ctime, now time.Time
		age        time.Duration // of the ctime, when it was recorded
		identity   int64
		want       bool
	}{
		{name: "unchanged", ctime: fine, now: fine, age: proof.CtimeStep},
		{name: "no recorded ctime", now: fine, age: time.Hour},
		{name: "no ctime in the response", ctime: fine, age: time.Hour},
		{name: "other ctime", ctime: fine, now: fine.Add(1), age: time.Hour, want: true},
		{name: "other file", ctime: fine, now: fine, age: time.Hour, identity: 1, want: true},
		{name: "same tick", ctime: fine, now: fine, age: proof.CtimeStep - 1, want: true},
		{name: "same coarse tick", ctime: coarse, now: coarse, age: coarseCtimeStep - 1, want: true},
		{name: "earlier coarse tick", ctime: coarse, now: coarse, age: coarseCtimeStep},
	} {
		state := sourceState{ctime: row.ctime, ctimeSeen: row.ctime.Add(row.age)}
		now := &store.Object{Written: row.now, Identity: row.identity}
		if got := state.mayBeModified(now); got != row.want {
			t.Errorf("%s: mayBeModified() = %t, want %t", row.name, got, row.want)
		}
		if got := state.readProvesUnchanged(now); got == row.want {
			t.Errorf("%s: readProvesUnchanged() = %t, want %t", row.name, got, !row.want)
		}
		state.changes.growing = true
		if state.readProvesUnchanged(now) {
			t.Errorf("%s: readProvesUnchanged() = true for a growing file, want false", row.name)
		}
	}
}
