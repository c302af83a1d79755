package history

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func (i sideOfScene) retained(mode string, year int) sceneFact {
	return func(s *scene) {
		s.sides[i].lock.Mode, s.sides[i].lock.Until = mode, time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)
	}
}

func (i sideOfScene) governance(year int) sceneFact { return i.retained(store.LockGovernance, year) }
func (i sideOfScene) compliance(year int) sceneFact { return i.retained(store.LockCompliance, year) }
func (i sideOfScene) held(s *scene)                 { s.sides[i].lock.LegalHold = true }

// listsLock makes listings show the present lock, and not the changes that follow.
func (i sideOfScene) listsLock(s *scene) {
	s.Show = store.FeatureRetention
	s.sides[i].last().Listed = &store.Listed{Shown: store.FeatureRetention, Lock: s.sides[i].lock}
}

func (i sideOfScene) readFails(err error) sceneFact {
	return func(s *scene) { s.sides[i].statErr = err }
}

func lockIsFrozen(s *scene)         { s.sides[theDst].lockFrozen = true }
func lockFails(err error) sceneFact { return func(s *scene) { s.sides[theDst].lockErr = err } }

func TestSyncLock(t *testing.T) {
	type result struct {
		changes, losses int
		locked          int64
	}
	kept, set, stricter := result{locked: 1}, result{changes: 1, locked: 1}, result{losses: 1, locked: 1}
	releases := func(s *scene) { s.ReleasesHolds = true }
	byTime := func(s *scene) { s.equalBy = ByTime }
	typed := func(name string) sceneFact {
		return func(s *scene) {
			s.sides[theDst].exists, s.sides[theDst].meta = true, &store.Metadata{ContentType: name}
		}
	}
	eventHold := func(i sideOfScene) sceneFact { return func(s *scene) { s.sides[i].lock.EventHold = true } }
	refused := given(lockIsFrozen, lockFails(errInScene))
	notFound := theSrc.readFails(errNoVersions("key"))
	shared := given(both("a", "a"), func(s *scene) { s.Stores.Locks = true })
	sceneRows{
		{"no locks", releases, result{}},
		{"expired", theSrc.governance(2001), result{}},
		{"equal", given(theSrc.governance(2200), theDst.governance(2200)), kept},
		{"retention", theSrc.governance(2200), set},
		{"longer retention", given(theSrc.governance(2300), theDst.governance(2200), theSrc.held, theDst.held), set},
		{"stricter mode", given(theSrc.compliance(2200), theDst.governance(2200)), set},
		{"hold", theSrc.held, set},
		{"event hold", given(theSrc.governance(2200), eventHold(theSrc)), result{changes: 1, losses: 1, locked: 1}},
		{"event hold without a date", eventHold(theSrc), result{losses: 1}},
		{"both have an event hold", given(eventHold(theSrc), eventHold(theDst)), kept},
		{"markers and surplus versions have none", given(theSrc.held, both("-", "x-")), set},
		{"never shortened", given(theSrc.governance(2200), theDst.governance(2300)), stricter},
		{"never weakened", given(theSrc.governance(2200), theDst.compliance(2200)), stricter},
		{"the hold stays", theDst.held, stricter},
		{"released", given(theDst.held, releases), result{changes: 1}},
		{"still held at the source", given(theSrc.held, theDst.held, releases), kept},
		{"protected hold", given(theDst.held, releases, protected), ErrHoldProtected},
		{"check", verifies, result{}},
		{"check, weaker", given(theSrc.held, verifies), different},
		{"check, stricter", given(theDst.held, verifies), different},
		{"ignored by the server", given(theSrc.held, lockIsFrozen), different},
		{"set despite an error", given(theSrc.governance(2200), lockFails(errInScene)), set},
		{"rejected", given(theSrc.governance(2200), refused, theDst.held, releases), errInScene},
		{"extension rejected", given(theSrc.governance(2300), theDst.governance(2200), refused), errInScene},
		{"change of mode rejected", given(theSrc.compliance(2200), theDst.governance(2200), refused), different},
		{"change of mode times out",
			given(theSrc.compliance(2200), theDst.governance(2200), refused, lockFails(errTimeout)), errTimeout},
		{"unproven copy", given(theSrc.held, byTime), set},
		{"unproven and corrupt", given(theSrc.held, byTime, dropsEntry, onWrite(theDst.isDamaged, nil)), different},
		{"a proven copy is not read", given(theSrc.held, dropsEntry, unreadable), set},
		{"listed as equal", given(theSrc.listsLock, theDst.listsLock, theSrc.readFails(errInScene)), result{}},
		{"outdated listing of the source", given(theSrc.listsLock, theSrc.held, theDst.held, releases), kept},
		{"outdated listing of the copy", given(theDst.listsLock, theSrc.held, theDst.held), kept},
		{"a new copy uses the listing", given(theSrc.held, theSrc.listsLock, theSrc.readFails(errInScene), dropsEntry), set},
		{"directory without a version", given(isFolder, theSrc.isNull, notFound), result{}},
		{"deleted version of a folder", given(isFolder, notFound), store.NotFound},
		{"deleted null version", given(theSrc.isNull, notFound), store.NotFound},
		{"unreadable directory", given(isFolder, theSrc.isNull, theSrc.readFails(errInScene)), errInScene},
		{"the server resets the type", given(theSrc.held, typed("text/html")), result{changes: 1, losses: 1, locked: 1}},
		{"the type stays", given(theSrc.held, typed("binary/octet-stream")), set},
		{"no type", given(theSrc.held, typed("")), set},
		{"no metadata", given(theSrc.held, func(s *scene) { s.sides[theDst].exists = true }), set},
		{"only the copy has a retention", theDst.governance(2200), stricter},
	}.check(t, shared, func(s *scene) any {
		res, err := s.finished()
		if err != nil {
			return err
		}
		changes := s.sides[theDst].lockChanges
		if want := int64(min(changes, 1)); res.LocksSet != want {
			t.Errorf("LocksSet = %d, want %d", res.LocksSet, want)
		}
		return result{changes, len(res.Lost), res.Locked}
	})
}

func TestCheckLock(t *testing.T) {
	sceneRows{
		{"none recorded", nil, nil},
		{"as recorded", given(theSrc.held, theDst.held), nil},
		{"released", theSrc.held, different},
		{"unreadable", given(theSrc.held, theDst.readFails(errInScene)), errInScene},
	}.check(t, nil, func(s *scene) any {
		r := &record.Record{Entry: new(record.Entry)}
		if lock := s.sides[theSrc].lock; lock.LegalHold {
			r.Entry.Lock = (*record.Lock)(&lock)
		}
		return CheckLock(s.ctx, s.Requests.Destination(), s.Stores.Destination, r)
	})
}

func TestLockText(t *testing.T) {
	for name, c := range map[string]struct {
		lock store.VersionLock
		want string
	}{
		"none": {store.VersionLock{}, "none"},
		"both": {store.VersionLock{Mode: "M", Until: hour(0), LegalHold: true}, "M until 2020-01-01T00:00:00Z and a legal hold"},
	} {
		if got := lockText(c.lock); got != c.want {
			t.Errorf("%s: lockText = %v, want %v", name, got, c.want)
		}
	}
}
