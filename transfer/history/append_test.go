package history

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestAppend(t *testing.T) {
	exists := func(s *scene) { s.sides[theDst].exists = true }
	noID := func(s *scene) { s.sides[theDst].afterWrite = func(string) (string, error) { return "", nil } }
	silentlyRemoves := func(s *scene) {
		s.sides[theDst].afterWrite = func(string) (string, error) {
			keepsOnlyLatest(s)
			return "", nil
		}
	}
	bothExcludeKey := given(dstExcludesKey, func(s *scene) { s.Stores.SourceExcludes = s.Stores.DestinationExcludes })
	becomesMarker := func(s *scene) { s.sides[theDst].last().Marker = true }
	sceneRows{
		{"protected", given(both("ab", "a"), protected), "pc"},
		{"optional marker", both("-", ""), "c"},
		{"ignored by the server", given(both("-", ""), onWrite(dropsEntry, nil)), "o"},
		{"offered before", given(both("-", ""), func(s *scene) { s.Offered = hour(2) }), "o"},
		{"optional and protected", given(both("-", ""), protected), "o"},
		{"optional without versioning", given(both("-", ""), suspended), "o"},
		{"no versioning", given(both("a", ""), suspended), store.Misconfigured},
		{"excluded from versioning", given(both("a", ""), dstExcludesKey), store.Misconfigured},
		{"suspended during the pass", given(both("a", ""), onWrite(theDst.isNull, nil)), store.Misconfigured},
		{"exists, but is not listed", given(both("a", ""), exists), different},
		{"exists and is listed", given(both("ab", "a"), exists), "pc"},
		{"stat fails", given(both("a", ""), func(s *scene) { s.sides[theDst].statErr = errInScene }), errInScene},
		{"marker without an ID", given(both("a-", "a"), noID), "pc"},
		{"rejected marker", given(both("a-", "a"), onWrite(dropsEntry, errInScene)), errInScene},
		{"fenced", given(both("a", ""), onWrite(nil, limit.ErrFenced)), limit.ErrFenced},
		{"lost response", given(both("a-", ""), onWrite(nil, errTimeout)), "cc"},
		{"lost request", given(both("a", ""), onWrite(dropsEntry, errTimeout)), store.Transient},
		{"lost response, other content", given(both("a", ""), onWrite(theDst.isDamaged, errTimeout)), different},
		{"lost response, a marker instead", given(both("0", ""), onWrite(becomesMarker, errTimeout)), different},
		{"acknowledged, but lost", given(both("a", ""), onWrite(dropsEntry, nil)), different},
		{"duplicated", given(both("a", ""), onWrite(theDst.has("a"), nil)), different},
		{"listed with another ID", given(both("a", ""), onWrite(theDst.id("x"), nil)), different},
		{"listed as a marker", given(both("0", ""), onWrite(becomesMarker, nil)), different},
		{"listed with another size",
			given(both("a", ""), onWrite(func(s *scene) { s.sides[theDst].last().Size++ }, nil)), different},
		{"listed with another ETag", given(both("a", ""), onWrite(theDst.isEncrypted, nil)), different},
		{"written without an ETag", given(both("0", ""), onWrite(theDst.isEncrypted, nil)), "c"},
		{"folder with another ETag", given(isFolder, both("a", ""), onWrite(theDst.isEncrypted, nil)), "c"},
		{"a null version is no excuse", given(both("ab", "a"), theDst.isNull, onWrite(theDst.has("b"), nil)), different},
		{"the listing lags",
			given(both("ab", "a"), onWrite(func(s *scene) { s.sides[theDst].hidden = 2 }, errTimeout)), "pc"},
		{"the listing fails",
			given(both("a", ""), onWrite(func(s *scene) { s.sides[theDst].listErr = errInScene }, nil)), errInScene},
		{"lost request for a marker", given(both("a-", "a"), onWrite(dropsEntry, errTimeout)), store.Transient},
		{"a marker is not compared", given(both("-", ""), unreadable), "c"},
		{"after an omitted marker", both("-ab", "a"), "opc"},
		{"check, entries are missing", given(both("ab", "a"), verifies), &Difference{Missing: true}},
		{"check, diverged", given(both("ab", "ax"), verifies), different},
		{"check, optional marker", given(both("-", ""), verifies), "o"},
		{"a copy job appends to a diverged history", both("ab", "ax"), "psc"},
		{"one lost request", given(both("a", ""), onFirstWrite(dropsEntry, errTimeout)), "c"},
		{"a rejection is not repeated", given(both("a-", "a"), onFirstWrite(dropsEntry, errInScene)), errInScene},
		{"written, but not verified", given(both("a", ""), failsVerification), "c"},
		{"that copy cannot be read", given(both("a", ""), failsVerification, unreadable), errInScene},
		{"a new folder without versions", given(isFolder, both("0", ""), onWrite(keepsOnlyLatest, nil)), "c"},
		{"a folder is deleted without a marker",
			given(isFolder, both("0-", "0"), theDst.isNull, silentlyRemoves), "oo"},
		{"excluded in both buckets", given(bothExcludeKey, both("b", "a"), theDst.isNull, onWrite(keepsOnlyLatest, nil)), "c"},
	}.check(t, nil, func(s *scene) any { return s.states() })
}

// onFirstWrite is like onWrite, but later writes succeed.
func onFirstWrite(fact sceneFact, err error) sceneFact {
	return func(s *scene) {
		s.sides[theDst].afterWrite = func(id string) (string, error) {
			s.sides[theDst].afterWrite = nil
			fact(s)
			return id, err
		}
	}
}

// unverifiedCopier is an Engine whose writes are acknowledged, and then fail their verification.
type unverifiedCopier struct{ *scene }

func (e unverifiedCopier) Copy(ctx context.Context, v *store.Version, to store.VersionWriter, r *record.Record) error {
	return cmp.Or(e.scene.Copy(ctx, v, to, r), store.ErrVersionWritten)
}

func failsVerification(s *scene) { s.Engine = unverifiedCopier{s} }

func TestWhichCopiesGetTheirSourcesID(t *testing.T) {
	ignoresStamps := func(s *scene) { s.Stores.Destination = ignoringStore{stampingStore{&s.sides[theDst]}} }
	sceneRows{
		{"the server keeps IDs", stamps, "s0"},
		{"a null version is no sign of suspension", given(stamps, theSrc.isNull), store.NullVersion},
		{"the probe has failed", ignoresStamps, "d0"},
	}.check(t, both("a", ""), func(s *scene) any {
		_, err := s.finished()
		return valueOr(s.sides[theDst].last().ID, err)
	})
}

func dstExcludesKey(s *scene) {
	s.Stores.DestinationExcludes = KeyFunc(func(string) bool { return true })
}

func TestListingsOfAnAppend(t *testing.T) {
	sceneRows{
		{"version", both("ab", "a"), 2},
		{"marker", both("a-", "a"), 2},
		{"marker that may be ignored", both("a--", "a-"), 3},
	}.check(t, nil, func(s *scene) any {
		_, err := s.finished()
		return valueOr(s.sides[theDst].listings, err)
	})
}

func TestWrongLengthNamesItsCause(t *testing.T) {
	shared := both("ab", "a")
	sceneRows{
		{"too long", onWrite(theDst.has("x"), errTimeout), true},
		{"too short", onWrite(dropsEntry, nil), false},
	}.check(t, shared, func(s *scene) any {
		_, err := s.finished()
		return strings.Contains(fmt.Sprint(err), "another client")
	})
}

func TestReplacesFolder(t *testing.T) {
	sceneRows{
		{"existing folder", given(isFolder, both("00", "0"), theDst.isNull), true},
		{"new folder", given(isFolder, both("0", "")), false},
		{"object", both("ab", "a"), false},
	}.check(t, nil, func(s *scene) any {
		_, err := s.finished()
		return valueOr(s.replacesFolder, err)
	})
}

func TestRecheckWriteDeletesOnlyACorruptVersion(t *testing.T) {
	shared := both("a", "a")
	sceneRows{
		{"corrupt", theDst.isDamaged, true},
		{"intact", nil, false},
		{"unreadable", given(theDst.isDamaged, unreadable), false},
	}.check(t, shared, func(s *scene) any {
		src, written := s.sides[theSrc].last(), &modelStore{entries: []byte("a")}
		s.recheckWrite(s.ctx, src, &modelWriter{store: written}, newEntry(record.EntryCopied, src, s.sides[theDst].last()))
		return len(written.entries) == 0
	})
}
