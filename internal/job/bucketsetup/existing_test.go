package bucketsetup

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
)

func TestExistingBucketIsOnlyCompletedOnRequest(t *testing.T) {
	const existed = "*not copied: " + bucketExisted
	found := createdByOthers
	adopts := do(found, existing(fsm.ExistingConfigure))
	play(t, []script{
		{"keep", do(found, copies(tagsA), begin), "", existed},
		{"keep private", do(found, installed(publicAll)), "", existed},
		{"same", do(found, copies(tagsA), destinationHas(tagsA), begin), "", "tags: same"},
		{"ask", do(found, existing(fsm.Ask), installed(publicAll)), "", "policy: not copied: " + leftbehind.ReasonMissing},
		{"ask, with its own value", do(found, existing(fsm.Ask), copies(tagsA), destinationHas(tagsB), begin), "", existed},
		{"configure", do(adopts, holds("a"), copies(tagsA), begin), "put tagging", "tags: copied"},
		{"configure a policy", do(adopts, installed(publicAll)), "put policy", madePublic},
		{"update an added value", do(adopts, installed(tagsA), sourceHas(tagsB), begin), "put tagging", "tags: copied"},
		{"keep its own value", do(adopts, copies(tagsA), destinationHas(tagsB), begin, begin), "", existed},
		{"keep a value that was equal", do(adopts, destinationHas(tagsA), installed(tagsA), sourceHas(tagsB), begin), "", existed},
		{"keep its own policy", do(adopts, destinationHas(publicWWW), installed(publicAll)), "", existed + "; *"},
		{"configure no longer", do(adopts, begin, existing(""), copies(tagsA), begin), "", existed},
		{"not implemented", do(adopts, copies(tagsA), destinationHas(document{tagsA.name, "<ListBucketResult/>"}), begin), "", existed},
		{"versioning while empty", do(adopts, copies(enabled), begin), "put versioning", "versioning: copied"},
		{"versioning over objects", do(adopts, holds("a"), copies(enabled), begin), "", existed},
		{"versioning without a listing", do(adopts, listingFails(errDenied), copies(enabled), begin), "", existed},
		{"versioning in an outage", do(adopts, listingFails(errOutage), copies(enabled), begin), "", "error: *outage*"},
		{"a refusal gives no ownership", do(adopts, holds("a"), installed(enabled), begin), "", existed},
		{"refused, and then configured", do(found, holds("a"), installed(enabled), existing(fsm.ExistingConfigure), begin), "", existed},
		{"same encryption", do(found, destinationHas(withAES), installed(withAES)), "", "encryption: same"},
		{"weaker encryption", do(found, destinationHas(withAES), installed(withKMS)), "", "encryption: adapted*"},
		{"same once adapted", do(found, withVersions, destinationHas(enabled), installed(suspended)), "", "versioning: same*"},
		{"its own versioning", do(adopts, copies(enabled), destinationHas(suspended), begin), "", existed},
		{"locks over objects", do(adopts, holds("a"), copies(lockable), begin), "", existed},
	})
}

func TestUnrequestedSettingsAreReported(t *testing.T) {
	const existed = "tags: not copied: " + fsm.ReasonNotRequested + ", and " + bucketExisted
	found := do(createdByOthers, unrequested)
	adopted := do(found, existing(fsm.ExistingConfigure), begin)
	play(t, []script{
		{"new bucket", do(unrequested, sourceHas(tagsA), begin), "create", "*; add tags to buckets.settings"},
		{"set by an admin", do(unrequested, begin, sourceHas(tagsA), destinationHas(tagsA), begin), "", ""},
		{"only at the job's own bucket", do(unrequested, begin, destinationHas(tagsA), begin), "", ""},
		{"lacking", do(found, sourceHas(tagsA), begin), "", existed},
		{"other rule in the job's bucket", do(unrequested, begin, sourceHas(publicAll), destinationHas(publicWWW), begin), "", "*; add policy*"},
		{"rule for another prefix", do(found, func(s *scene) { s.Destination.At.Path = "moved/" }, sourceHas(publicAll), begin), "", "policy: not copied*"},
		{"lacking rule", do(found, sourceHas(publicAll), begin), "", "*" + bucketExisted},
		{"differs", do(adopted, sourceHas(tagsA), destinationHas(tagsB), begin), "", existed},
		{"lacking, and no longer configured", do(adopted, existing(""), sourceHas(tagsA), begin), "", existed},
		{"only at the destination", do(found, destinationHas(tagsA), begin), "", "tags: destination only*"},
		{"public", do(found, destinationHas(publicAll), begin), "", "policy: not copied: " + onlyDestinationPublic},
		{"both public", do(found, sourceHas(publicAll), destinationHas(publicAll), begin), "", ""},
		{"unreadable", do(found, sourceHas(tagsA), readsFail(errDenied), begin), "", "*" + existed + "*policy: not compared*"},
	})
}
