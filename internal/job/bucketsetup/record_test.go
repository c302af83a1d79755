package bucketsetup

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestLaterJobsUseTheRecordOfABucket(t *testing.T) {
	const existed, inUse = "tags: not copied: " + bucketExisted, "*may rely on it"
	created, copied := do(begin, nextJob, copies(tagsA)), do(installed(tagsA), nextJob, sourceHas(tagsB))
	otherSource := func(s *scene) { s.Ends.Source = bucketOn("third") }
	prefix := func(s *scene) { s.Destination.At.Path = "part/" }
	frozen := do(migrates, changedRules(fsm.Ask), copies(writable), begin, nextJob, sourceHas(readOnly))
	play(t, []script{
		{"whole bucket", do(created, otherSource, begin), "put tagging", "tags: copied"},
		{"prefix", do(created, prefix, begin), "put tagging", "tags: copied"},
		{"prefix from another source", do(created, prefix, otherSource, begin), "", existed},
		{"record of another server", do(created, func(s *scene) { s.Ends.Destination = bucketOn("third") }, begin), "", existed},
		{"recreated", do(created, createdByOthers, begin), "", existed},
		{"recreated and adopted", do(created, createdByOthers, existing(fsm.ExistingConfigure), begin, sourceHas(tagsB), begin), "put tagging", "tags: copied"},
		{"adoption forgets old values", do(installed(tagsA), createdByOthers, destinationHas(tagsA),
			existing(fsm.ExistingConfigure), sourceHas(tagsB), begin), "", "*" + bucketReplaced},
		{"newer record of another job", do(begin, func(s *scene) {
			own := s.Job.Bucket
			do(createdByOthers, existing(fsm.ExistingConfigure), begin, nextJob)(s)
			s.Job.Bucket = own
		}, existing(fsm.Ask), copies(tagsA), begin), "put tagging", "tags: copied"},
		{"value from the same source", do(copied, begin), "put tagging", "tags: copied"},
		{"value from another source", do(copied, otherSource, begin), "", "*changed at the destination"},
		{"value that is not requested", do(copied, unrequested, begin), "", "tags: not copied: " + fsm.ReasonNotRequested + "*"},
		{"rule of any rehearsal", do(migrates, installed(publicAll), nextJob, otherSource, begin), "delete policy", "policy: pending*"},
		{"switched by another job", do(copied, func(s *scene) { s.Job.BucketRecords[0].Writers[0].Protected = 1 }, begin), "", inUse},
		{"ready to switch", do(copied, func(s *scene) { s.Job.Watch = &fsm.Watch{Cutover: fsm.Cutover{Ready: 1}} }, begin), "", inUse},
		{"earlier policy", do(frozen, begin), "", stopsWrites},
		{"earlier policy of another source", do(frozen, otherSource, begin), "", "policy: pending*"},
	})
}
