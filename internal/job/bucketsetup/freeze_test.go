package bucketsetup

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
)

var (
	stopsWrites  = "policy: not copied: " + leftbehind.Reason(leftbehind.CauseStopsWrites)
	deniesWrites = leftbehind.Reason(leftbehind.CauseDeniesWrites)
)

func TestPolicyThatStopsWrites(t *testing.T) {
	const restored = "policy: adapted: " + reverted + "*"
	changes := func(choice string, from, to document) step {
		return do(migrates, changedRules(choice), copies(tagsA), copies(from), begin, sourceHas(to), sourceHas(without(tagsA)), begin, finish)
	}
	none := without(writable)
	play(t, []script{
		{"copy", changes("", writable, readOnly), "put policy", "policy: copied: " + deniesWrites},
		{"ask", changes(fsm.Ask, writable, readOnly), "", stopsWrites},
		{"ignore", changes(fsm.RulesIgnore, writable, readOnly), "", stopsWrites},
		{"revert", changes(fsm.RulesRevert, writable, readOnly), "put policy", restored},
		{"revert to none", changes(fsm.RulesRevert, none, readOnly), "", restored},
		{"stays reverted", do(changes(fsm.RulesRevert, writable, readOnly), switched, changedRules(fsm.Ask), begin), "", restored},
		{"added", changes(fsm.Ask, none, readOnly), "", stopsWrites},
		{"removed", changes(fsm.Ask, writable, none), "", stopsWrites},
		{"only reads change", changes(fsm.Ask, publicAll, publicWWW), "put policy", madePublic},
		{"seen first", changes(fsm.Ask, readOnly, readOnly), "put policy", "policy: copied: " + deniesWrites},
		{"existing bucket", do(createdByOthers, changes(fsm.Ask, writable, readOnly)), "", "policy: not copied: " + bucketExisted},
		{"set by an admin", do(changes(fsm.Ask, writable, readOnly), destinationHas(writable), finish), "", "*changed at the destination"},
	})
}

func TestGoingBackToABucketThatStopsWrites(t *testing.T) {
	kept := "policy: destination only: " + leftbehind.Reason(leftbehind.CauseOnlyDestination)
	warned := "policy: destination only: " + deniesWrites + "*"
	// after records an earlier migration, which saw the given policy at its source.
	after := func(from, to, policy string) step {
		return do(createdByOthers, destinationHas(readOnly), unrequested, changedRules(fsm.RulesRevert), func(s *scene) {
			writers := []fsm.Writer{{Source: bucketOn(from)}, {Source: bucketOn(from), Bucket: &fsm.Bucket{Policy: policy}}}
			s.Job.BucketRecords = []fsm.Destination{{At: bucketOn(to), Writers: writers}}
		})
	}
	back := do(migrates, after("new", "old", "{}"))
	play(t, []script{
		{"revert", do(back, begin), "delete policy", ""},
		{"plan", do(back, plan), "", ""},
		{"denied", do(back, writesFail(errDenied), begin), "delete policy", "policy: not copied: " + deniesWrites},
		{"ask", do(back, changedRules(fsm.Ask), begin), "", stopsWrites},
		{"ignore", do(back, changedRules(fsm.RulesIgnore), begin), "", warned},
		{"switched", do(back, switched, begin), "", kept},
		{"no migration", do(after("new", "old", "{}"), begin), "", kept},
		{"unreadable", do(migrates, after("new", "old", writable.text), readsFail(errDenied), begin), "", "*policy: not compared*"},
		{"from another bucket", do(migrates, after("third", "old", "{}"), begin), "", warned},
		{"to another bucket", do(migrates, after("new", "third", "{}"), begin), "", warned},
		{"policy was not seen", do(migrates, after("new", "old", ""), begin), "", warned},
		{"policy is unchanged", do(migrates, after("new", "old", readOnly.text), changedRules(fsm.Ask), begin), "", warned},
	})
}
