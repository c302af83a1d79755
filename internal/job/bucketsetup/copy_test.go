package bucketsetup

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
)

const madePublic = "policy: copied: " + fsm.ReasonPublic

func TestOnlyTheJobsOwnValuesAreReplaced(t *testing.T) {
	const changed = "*not copied: it was changed at the destination"
	play(t, []script{
		{"new", do(copies(tagsA), begin), "create, put tagging", "tags: copied"},
		{"no needless wait", atOnce(installed(tagsA)), "", "tags: copied"},
		{"source without a bucket", do(func(s *scene) { s.Source.At.Bucket = "" }, installed(tagsA)), "", ""},
		{"required, and unknown", do(func(s *scene) { s.src.noSettings = true }, withVersions, begin), "create", "error: *not supported*"},
		{"new value after a removal", do(installed(tagsA), destinationHas(without(tagsA)), sourceHas(tagsB), begin), "put tagging", "tags: copied"},
		{"adapted value follows", do(installed(withKMS), sourceHas(without(withKMS)), begin), "delete encryption", ""},
		{"not requested", do(sourceHas(tagsA), begin), "create", ""},
		{"plan", do(copies(tagsA), plan), "", ""},
		{"unchanged", do(installed(tagsA), begin), "", "tags: copied"},
		{"changed at the source", do(installed(tagsA), sourceHas(tagsB), begin), "put tagging", "tags: copied"},
		{"changed during the last pass", do(copies(tagsA), begin, sourceHas(tagsB), finish), "", "tags: copied"},
		{"removed at the source", do(installed(tagsA), sourceHas(without(tagsA)), begin), "delete tagging", ""},
		{"changed at the destination", do(installed(tagsA), destinationHas(tagsB), begin), "", changed},
		{"removed at the destination", do(installed(tagsA), destinationHas(without(tagsA)), begin), "", changed},
		{"added at the destination", do(begin, copies(tagsA), destinationHas(tagsB), begin), "", changed},
		{"changed on both sides", do(installed(publicWWW), sourceHas(readOnly), destinationHas(publicAll), begin, finish), "", changed},
		{"in use", do(installed(tagsA), switched, sourceHas(tagsB), begin), "", "*applications may rely on it"},
		{"in use, but lacking", do(begin, switched, copies(tagsA), begin), "put tagging", "tags: copied"},
		{"versioning in use", do(installed(enabled), switched, sourceHas(suspended), begin), "put versioning", "versioning: copied"},
		{"versioning stays", do(installed(enabled), sourceHas(without(enabled)), begin), "", "*cannot be removed"},
		{"adapted", do(copies(suspended), withVersions, begin), "create, put versioning", "versioning: adapted*"},
		{"retention", do(copies(lockable), installed(retained)), "put object-lock", "object_lock: copied, retention: copied"},
		{"retention alone", installed(retained), "", "*requires object_lock in buckets.settings"},
		{"policy waits", do(copies(publicAll), begin), "create", "policy: pending*"},
		{"policy", installed(publicAll), "put policy", madePublic},
		{"private policy", installed(readOnly), "put policy", "policy: copied"},
		{"other prefix", do(func(s *scene) { s.Destination.At.Path = "moved/" }, installed(publicAll)), "", "policy: not copied*"},
		{"destination without settings", do(func(s *scene) { s.dst.noSettings = true }, installed(tagsA)), "", "tags: not copied: not supported*"},
		{"source without settings", do(func(s *scene) { s.src.noSettings = true }, installed(tagsA)), "", "tags: not compared: cannot be read from s3 locations"},
	})
}

func TestSettingThatIsNoLongerRequestedIsOnlyCompared(t *testing.T) {
	dropped := do(installed(tagsA), unrequested)
	play(t, []script{
		{"same", do(dropped, begin), "", "tags: copied"},
		{"changed at the source", do(dropped, sourceHas(tagsB), begin), "", "*it differs from the source's; add tags*"},
		{"changed at the destination", do(dropped, destinationHas(tagsB), begin), "", "*it differs from the source's"},
		{"removed at the source", do(dropped, sourceHas(without(tagsA)), begin), "", "*still applies*"},
		{"removed at the destination", do(dropped, destinationHas(without(tagsA)), begin), "", "*only the source has it"},
		{"in a migration", do(migrates, dropped, sourceHas(tagsB), begin), "", "*add tags*"},
		{"policy", do(installed(publicAll), unrequested, sourceHas(publicWWW), begin), "", "*add policy*"},
		{"dropped during the last pass", do(migrates, installed(publicWWW), unrequested, sourceHas(publicAll), finish), "", madePublic},
		{"in a recreated bucket", do(dropped, createdByOthers, destinationHas(tagsA), sourceHas(tagsB), begin), "", "*it differs from the source's"},
		{"policy that was due", do(migrates, copies(publicAll), begin, unrequested, begin, finish), "", "*add policy*"},
	})
}

func TestRulesAreWithdrawnBeforeAPass(t *testing.T) {
	const pending, outdated, unread = "policy: pending*", "error: *may be out of date*", "*policy: not copied: cannot read*"
	rehearsed, ignores := do(migrates, installed(publicAll)), changedRules(fsm.RulesIgnore)
	crashed := do(migrates, copies(publicAll), begin, crashAt(fsm.StageClosed), finish)
	gone := destinationHas(without(publicAll))
	play(t, []script{
		{"unchanged", do(installed(lifecycleOf(expireCurrent)), begin), "", "lifecycle: copied"},
		{"widened", do(installed(publicWWW), sourceHas(publicAll), begin), "", pending},
		{"narrowed", do(installed(publicAll), sourceHas(publicWWW), begin), "delete policy", pending},
		{"other expiry", do(installed(lifecycleOf(expireCurrent)), sourceHas(lifecycleOf(expireOld)), begin), "delete lifecycle", "*pending*"},
		{"other expiry of versions", do(installed(lifecycleOf(expireOld)), sourceHas(lifecycleOf(expireCurrent)), begin), "delete lifecycle", "*pending*"},
		{"retention removed", do(copies(lockable), installed(retained), sourceHas(lockable), begin), "put object-lock", "object_lock: copied"},
		{"first pass", do(migrates, copies(publicAll), begin), "create", pending},
		{"rehearsed", do(rehearsed, begin), "delete policy", pending},
		{"rehearsed, and no longer requested", do(rehearsed, unrequested, begin), "delete policy", "*add policy*"},
		{"plan", do(rehearsed, plan), "", madePublic},
		{"finished twice", do(rehearsed, finish), "", madePublic},
		{"edited by an admin", do(rehearsed, destinationHas(publicWWW), begin), "", "*changed at the destination"},
		{"in a recreated bucket", do(rehearsed, createdByOthers, destinationHas(publicAll), begin), "", "policy: same"},
		{"written before a crash", do(crashed, sourceHas(without(publicAll)), begin), "delete policy", ""},
		{"withdrawn by another job", do(rehearsed, gone, begin), "", pending},
		{"adapted, and withdrawn by another job", do(func(s *scene) { s.Destination.At.Bucket = "c" }, rehearsed, gone, begin), "", pending},
		{"removed during the cutover", do(rehearsed, gone, finish), "", "*changed at the destination"},
		{"removed after the switch", do(rehearsed, switched, gone, begin, finish), "", "*changed at the destination"},
		{"removed after a copy", do(installed(publicAll), gone, begin, finish), "", "*changed at the destination"},
		{"switched", do(rehearsed, switched, begin), "", madePublic},
		{"switched and narrowed", do(rehearsed, switched, sourceHas(publicWWW), begin), "", "error: *changed since the cutover*"},
		{"switched, narrowed and ignored", do(rehearsed, switched, ignores, sourceHas(publicWWW), begin), "", "*may rely on it"},
		{"removal denied", do(rehearsed, writesFail(errDenied), begin), "delete policy", "error: *cannot remove*"},
		{"removal denied and ignored", do(rehearsed, ignores, writesFail(errDenied), begin), "delete policy", madePublic},
		{"outage is not ignored", do(rehearsed, ignores, writesFail(errOutage), begin), "delete policy, delete policy", "error: *outage*"},
		{"source unreadable", do(rehearsed, sourceFails(errDenied), begin), "", outdated},
		{"destination unreadable", do(rehearsed, readsFail(errDenied), begin), "", outdated},
		{"unreadable for another job", do(rehearsed, nextJob, sourceHas(without(publicAll)), readsFail(errDenied), begin), "", outdated},
		{"unreadable and ignored", do(rehearsed, ignores, readsFail(errDenied), begin), "", unread},
		{"unreadable after the pass", do(rehearsed, readsFail(errDenied), finish), "", unread},
		{"unreadable after the switch", do(rehearsed, switched, readsFail(errDenied), begin), "", unread},
	})
}

func TestFailedWrites(t *testing.T) {
	again := func(d document, err error) step { return do(writesFail(err), installed(d), writesFail(nil), begin) }
	asMinIO := document{fsm.SettingPolicy, strings.Replace(publicAll.text, `"*"`, `{"AWS":["*"]}`, 1)}
	play(t, []script{
		{"denied", again(tagsA, errDenied), "put tagging", "tags: copied"},
		{"invalid", again(tagsA, errInvalid), "", "tags: not copied: the destination rejected it*"},
		{"not implemented", again(tagsA, errNotImplemented), "", "tags: not copied: " + leftbehind.ReasonNotImplemented + "*"},
		{"not implemented in a rehearsal", do(migrates, again(publicAll, errNotImplemented)), "", "policy: not copied*"},
		{"outage", do(copies(tagsA), writesFail(errOutage), begin), "create, put tagging, put tagging", "error: *outage*"},
		{"public policy denied", do(writesFail(errDenied), installed(asMinIO)), "put policy", "*Block Public Access*"},
		{"private policy denied", do(writesFail(errDenied), installed(readOnly)), "put policy", "*rejected it*"},
		{"other spelling", do(writesFail(errInvalid), installed(asMinIO)), "put policy, put policy", "*rejected it*"},
		{"ignored", do(copies(tagsA), storesInstead(document{text: "<ListBucketResult/>"}), atOnce(begin)), "create, put tagging", "*does not return it"},
		{"altered tags", do(copies(tagsA), storesInstead(tagsB), begin), "create, put tagging", "*stored a different value"},
		{"altered policy", do(storesInstead(publicAll), installed(publicWWW)), "put policy, delete policy", "*removed again"},
		{"lost policy", do(installed(publicWWW), sourceHas(publicAll), storesInstead(without(publicAll)), finish), "put policy", "*stored a different value"},
		{"ignored removal", do(installed(tagsA), sourceHas(without(tagsA)), storesInstead(tagsA), begin, begin), "delete tagging", ""},
	})
}
