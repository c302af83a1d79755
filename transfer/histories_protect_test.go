package transfer

import (
	"cmp"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestAppendAfterASwitch(t *testing.T) {
	recent := theDst.at(-1)
	ofOtherJob := entriesAre(sceneEntries{other: true})
	copiedAs := func(id string) sceneFact { return entriesAre(sceneEntries{own: true, copyID: id}) }
	shared := cutoverAt(-5)
	sceneRows{
		{"late version", historiesAre("ab", "a"), record.Copied},
		{"late version from the old source", given(historiesAre("ab", "a"), jobIsRetired), record.Copied},
		{"one marker below a newer version", historiesAre("a-b", "a"), record.Copied},
		{"one marker below a newer version from the old source", given(historiesAre("a-b", "a"), jobIsRetired), errConflict},
		{"nothing to append", given(recent, historiesAre("a", "a")), record.Skipped},
		{"a marker that hides nothing", given(historiesAre("-", ""), jobIsRetired), record.Skipped},
		{"new key", historiesAre("a", ""), record.Copied},
		{"history deleted by an application", given(historiesAre("a", ""), keyWasFilled), errConflict},
		{"entry of an application", given(recent, historiesAre("ab", "a")), errConflict},
		{"entry outside the switched location", given(recent, historiesAre("ab", "a"), keyIsUncovered), record.Copied},
		{"entry of another job", given(recent, historiesAre("ab", "a"), ofOtherJob), errConflict},
		{"own entry", given(recent, historiesAre("ab", "a"), entryIsOwn, jobIsRetired), record.Copied},
		{"own marker", given(recent, historiesAre("a-b", "a-"), entryIsOwn), record.Copied},
		{"the old source undoes no deletion",
			given(recent, historiesAre("a-b", "a-"), entryIsOwn, jobIsRetired), errConflict},
		{"marker from before the switch", given(historiesAre("a-b", "a-"), jobIsRetired), record.Copied},
		{"takeover", given(recent, historiesAre("ab", "a"), inTakeover), record.Copied},
		{"retry", given(recent, historiesAre("ab", "a"), inRetry), record.Copied},
		{"failed earlier", given(recent, historiesAre("ab", "a"), failedEarlier), record.Copied},
		{"retry over other content", given(recent, historiesAre("ab", "x"), inRetry), errConflict},
		{"retry over another job's entry", given(recent, historiesAre("ab", "a"), inRetry, ofOtherJob), errConflict},
		{"deletion of an unknown history", historiesAre("a-", "a"), errConflict},
		{"deletion of an own history", given(historiesAre("a-", "a"), authorIs(AuthorJob)), record.Copied},
		{"the key stays deleted", historiesAre("a-b-", "a-"), record.Copied},
		{"copy deleted by ID", given(historiesAre("ab", "a"), copiedAs("gone")), errConflict},
		{"only copy deleted by ID", given(historiesAre("a", ""), copiedAs("gone")), errConflict},
		{"superseded copy", given(historiesAre("a", "ab"), copiedAs("d0")), record.Copied},
		{"the old source restores no superseded copy",
			given(historiesAre("a", "ab"), copiedAs("d0"), jobIsRetired), errConflict},
		{"it repairs the current copy", given(historiesAre("a", "x"), copiedAs("d0"), jobIsRetired), record.Copied},
		{"unreadable records",
			given(historiesAre("ab", "a"), entriesAre(sceneEntries{copyID: "d0", err: errInScene})), record.Failed},
	}.check(t, shared, func(s *scene) any { return s.outcome() })
}

func TestAppendOverOtherWriters(t *testing.T) {
	older := given(theDst.at(-11), historiesAre("a", "x"))
	hideNewer := func(s *scene) { s.job.HideNewerVersions = true }
	shared := historiesAre("a", "x")
	sceneRows{
		{"newer entry", nil, record.Failed},
		{"older entry", older, record.Copied},
		{"hide_newer", hideNewer, record.Copied},
		{"own entry", entryIsOwn, record.Copied},
		{"entry of another job", entriesAre(sceneEntries{other: true}), record.Failed},
		{"accepted by the previous pass", inSecondPass, record.Copied},
		{"failed in the previous pass", given(inSecondPass, failedEarlier), record.Failed},
		{"rejected since the previous pass", given(inSecondPass, rejectedByCheck), record.Failed},
		{"only headers differ", given(historiesAre("a", "a"), versionsLackHeader), record.Copied},
		{"migration", given(jobKeepsNewer, inSecondPass, hideNewer), errConflict},
		{"migration, own entry", given(jobKeepsNewer, entryIsOwn), record.Copied},
		{"migration, only headers differ", given(jobKeepsNewer, historiesAre("a", "a"), versionsLackHeader), record.Copied},
		{"written since an attempt", given(jobKeepsNewer, older, attemptAt(-12)), errConflict},
		{"written before an attempt", given(jobKeepsNewer, older, attemptAt(-5)), record.Copied},
		{"during the first attempt",
			given(jobKeepsNewer, older, func(s *scene) { s.job.Attempted = hour(-12) }), record.Copied},
		{"interrupted since an attempt", given(jobKeepsNewer, older, attemptAt(-12), inRetry), record.Copied},
		{"copied since an attempt", given(jobKeepsNewer, historiesAre("ab", "a"), attemptAt(-12)), record.Copied},
		{"deleted since an attempt", given(jobKeepsNewer, historiesAre("a", ""), attemptAt(-12), keyWasFilled), errConflict},
	}.check(t, shared, func(s *scene) any { return s.outcome() })
}

func TestMarkerOverAnotherClientsObject(t *testing.T) {
	under := func(rule MarkerRule) sceneFact { return func(s *scene) { s.task.Markers = rule } }
	shared := given(jobKeepsNewer, theDst.at(-11), historiesAre("a-", "x"), under(MarkersWithhold))
	sceneRows{
		{"the pass has conflicts", nil, errConflict},
		{"it may yet find some", under(MarkersPostpone), classPostponed},
		{"it has none", under(""), record.Copied},
		{"below newer versions", historiesAre("ab-", "ax"), errConflict},
		{"own entry", entryIsOwn, record.Copied},
		{"copy of the source's version", historiesAre("a-", "a"), record.Copied},
		{"already hidden", historiesAre("a-", "x-"), record.Copied},
		{"a version follows the marker", historiesAre("a-b", "x"), record.Copied},
		{"no migration", func(s *scene) { s.job.KeepNewer = false }, record.Copied},
	}.check(t, shared, func(s *scene) any {
		switch r := s.runTask(); {
		case r.IsConflict():
			return errConflict
		case r.Class != "":
			return r.Class
		default:
			return r.Outcome
		}
	})
}

func TestAppendOverAMovedObject(t *testing.T) {
	shared := dstWasMoved
	sceneRows{
		{"deleted at the source", historiesAre("a-", "a"), "filtered"},
		{"replaced at the source", historiesAre("ab", "a"), "permanent"},
		{"verify job", given(historiesAre("ab", "a"), jobVerifies), classMissing},
		{"same content", historiesAre("aba", "a"), "copied"},
		{"the source has had it again", given(historiesAre("ab", "a"), movedAs(sceneMoved{held: true})), "copied"},
		{"the other rules still apply", given(historiesAre("a", "x"), movedAs(sceneMoved{held: true})), "mismatch"},
		{"already hidden", historiesAre("a-b", "a-"), "copied"},
		{"free key", historiesAre("a", ""), "copied"},
	}.check(t, shared, func(s *scene) any {
		r := s.runTask()
		return cmp.Or(r.Class, string(r.Outcome))
	})
}

// A check of current objects does not count such an object as extra either.
func TestCheckOfAKeyThatAnotherSourceWasMovedTo(t *testing.T) {
	movedHere := func(s *scene) { s.job.MovedHere = func(*store.Object) bool { return true } }
	sceneRows{
		{"deleted at the source", given(historiesAre("a-", "ax"), movedHere), "filtered"},
		{"not moved", historiesAre("a-", "ax"), classDiffers},
		{"replaced at the source", given(historiesAre("ab", "ax"), movedHere), classDiffers},
	}.check(t, jobVerifies, func(s *scene) any {
		r := s.runTask()
		return cmp.Or(r.Class, string(r.Outcome))
	})
}

func TestSightingOfAHistory(t *testing.T) {
	shared := dstWasMoved
	sceneRows{
		{"no sightings", given(historiesAre("a", "a"), movedAs(nil)), record.Sighting("")},
		{"current on both sides", historiesAre("a", "a"), record.SightingHeld},
		{"deleted at the source", historiesAre("a-", "a"), record.SightingDropped},
		{"deleted at the destination", historiesAre("a", "a-"), record.SightingGone},
		{"free key", historiesAre("a", ""), record.SightingGone},
	}.check(t, shared, func(s *scene) any {
		r, _ := s.newReplay("k")
		defer r.Close()
		_, err := r.Align(s.ctx, s.src, nil)
		return valueOr(s.job.sightingOf(r), err)
	})
}
