package objectcopy

import (
	"os"
	"strconv"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func lossesOfMove(s *scene) any { return lossNames(LossesOfMove(s.ctx, s.Env, s.src, s.dst)) }

func (i sideOfScene) hasType(name string) sceneFact {
	return func(s *scene) { s.sides[i].Meta.ContentType = name }
}

func TestLossesOfAMove(t *testing.T) {
	sameTime := given(theSrc.mtime(-10), theDst.mtime(-10))
	keepsMD5s := func(s *scene) { s.job.Keep.MD5, s.job.Keep.MD5Hex = true, true }
	sceneRows{
		{"no properties", theDst.gets(0, "stat"), ""},
		{"equal", given(sameTime, theSrc.hasHeader, theDst.hasHeader), ""},
		{"missing header", theSrc.hasHeader, "header Content-Language"},
		{"the copy was taken", given(theSrc.hasHeader, theDst.isMissing), ""},
		{"other value", given(theSrc.meta("a", "1"), theDst.meta("a", "2")), "metadata a"},
		{"missing empty value", theSrc.meta("a", ""), "metadata a"},
		{"unreadable copy", given(theSrc.hasHeader, theDst.fails("stat")), store.Changed},
		{"the source's MD5", theSrc.meta(store.MD5Key, "x"), ""},
		{"MD5s that the job adds", keepsMD5s, ""},
		{"encryption is judged separately", given(theSrc.usesKMS, jobKeepsEncryption), ""},
		{"equal type", given(theSrc.hasType("text/html"), theDst.hasType("text/html")), ""},
		{"other type", given(theSrc.hasType("text/html"), theDst.hasType("text/plain")), "header Content-Type"},
		{"default type", given(theSrc.hasType("application/octet-stream"), theDst.hasType("text/plain")), ""},
		{"inferred type", given(keyIs("k.html"), func(s *scene) { s.job.Keep.ContentType = true }, theDst.hasType("text/plain")), ""},
		{"unknown type", given(theSrc.hasType("text/html"), theDst.hasNoMetadata), ""},
	}.check(t, given(jobMoves, bothStatted), lossesOfMove)
}

// ownedStore is a disk whose files all have one owner, or an unknown one if that is nil.
type ownedStore struct {
	*memstore.Store
	owner *store.Owner
}

func (s ownedStore) Owner(string) (store.Owner, bool) {
	if s.owner == nil {
		return store.Owner{UID: os.Geteuid() + 1}, false
	}
	return *s.owner, true
}

func TestWhenAMoveLosesTheOwner(t *testing.T) {
	other := store.Owner{UID: os.Geteuid() + 1}
	fileOf := func(owner *store.Owner) sceneFact {
		return func(s *scene) { s.job.Source = ownedStore{s.sides[theSrc].mem, owner} }
	}
	recorded := given(theSrc.meta(store.UIDKey, strconv.Itoa(other.UID)), theSrc.meta(store.GIDKey, "0"))
	sceneRows{
		{"a file of another user", fileOf(&other), "owner"},
		{"a file of an unknown user", fileOf(nil), ""},
		{"an object with a recorded owner", recorded, ""},
		{"that, with preserve.owner", given(recorded, func(s *scene) { s.job.Keep.Owner = true }), "owner"},
	}.check(t, given(jobMoves, bothStatted), func(s *scene) any {
		s.job.Destination = ownedFiles{Store: s.sides[theDst].mem, status: &store.FileStatus{Owner: store.Owner{UID: os.Geteuid()}}}
		return lossNames(s.copier().meta.lostAccess(), nil)
	})
}
