package bucketsetup

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestPassNeedsItsRequiredSettings(t *testing.T) {
	const refused, reported = "error: *needs the bucket setting versioning*versions=current*", "versioning: not copied*"
	needs := do(sourceHas(enabled), withVersions)
	play(t, []script{
		{"rejected", do(needs, writesFail(errInvalid), begin), "create, put versioning", refused},
		{"rejected and skipped", do(needs, skipping, writesFail(errInvalid), begin), "create, put versioning", reported},
		{"denied", do(begin, needs, skipping, writesFail(errDenied), begin), "put versioning", refused},
		{"not visible", do(needs, skipping, storesInstead(without(enabled)), begin), "create, put versioning", refused},
		{"changed by an admin", do(needs, begin, destinationHas(suspended), begin), "", reported},
		{"existing bucket", do(createdByOthers, needs, readsFail(errDenied), begin), "", reported},
	})
}

func TestVerifyJobOnlyCompares(t *testing.T) {
	verifies := do(createdByOthers, copies(tagsA), func(s *scene) { s.Job.Type = fsm.TypeVerify })
	play(t, []script{
		{"same", do(verifies, destinationHas(tagsA), begin), "", "tags: same"},
		{"adapted", do(verifies, sourceHas(without(tagsA)), copies(suspended), withVersions, destinationHas(enabled), begin), "", "versioning: same: *"},
		{"differs", do(verifies, destinationHas(tagsB), begin), "", "tags: differs: the values differ"},
		{"outage", do(verifies, readsFail(errOutage), begin), "", "error: *outage*"},
		{"source without a bucket", do(verifies, func(s *scene) { s.Source.At.Bucket = "" }, begin), "", ""},
		{"source without settings", do(verifies, func(s *scene) { s.src.noSettings = true }, begin), "", "tags: not compared*"},
		{"same keys", do(verifies, copies(withKMS), destinationHas(withKMS), begin), "", "*encryption: same"},
		{"default encryption", do(verifies, copies(without(withAES)), destinationHas(withAES), begin), "", "*encryption: same*"},
		{"lacking", do(verifies, begin), "", "tags: differs: only the source*"},
		{"surplus", do(verifies, sourceHas(without(tagsA)), destinationHas(tagsB), begin), "", "tags: differs: only the destination*"},
		{"denied", do(verifies, readsFail(errDenied), begin), "", "tags: unreadable*"},
		{"without settings", do(verifies, func(s *scene) { s.dst.noSettings = true }, begin), "", "tags: not compared*"},
		{"rule for another prefix", do(verifies, copies(publicAll), func(s *scene) { s.Destination.At.Path = "moved/" }, begin), "", "*policy: differs*"},
	})
}
