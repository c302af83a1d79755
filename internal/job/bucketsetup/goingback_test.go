package bucketsetup

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
)

// reverse replaces the job by a local one in the other direction, which has the record of a switch.
func reverse(s *scene) {
	entry := fsm.Writer{Source: s.Ends.Source, Protected: 1, Bucket: s.Job.Bucket}
	s.Job = &fsm.Job{Type: fsm.TypeCopy, BucketRecords: []fsm.Destination{{At: s.Ends.Destination, Writers: []fsm.Writer{entry}}}}
	s.Ends.Source, s.Ends.Destination = s.Ends.Destination, s.Ends.Source
	s.src.documents, s.dst.documents = s.dst.documents, s.src.documents
	s.dst.writeErr, s.dst.keys, s.Source.Bucket, s.OwnCredentials = nil, []string{"key"}, nil, true
}

// preset gives the job the keys of a migration.
func preset(s *scene) {
	do(migrates, existing(fsm.Ask), changedRules(fsm.Ask))(s)
	s.Spec.Buckets.Settings = append(fsm.EarlySettings(), fsm.LateSettings()...)
}

// finalPass does the work of migrate --final, which protects the destination before it installs the late settings.
func finalPass(s *scene) {
	begin(s)
	before := s.dst.writes
	switched(s)
	finish(s)
	s.dst.writes = append(before, s.dst.writes...)
}

// question adds the answer to the job's open question, if it has one, to the result.
func question(s *scene) {
	if q := leftbehind.OpenQuestion(s.Spec.Buckets, s.Job.Bucket.Settings); q != nil {
		s.result = []string{fmt.Sprint("asks for ", q.Yes)}
	}
}

func recordOfSwitch(change func(*fsm.Writer)) step {
	return func(s *scene) { change(&s.Job.BucketRecords[0].Writers[0]) }
}

// switchedAgain dates the switch after an earlier return, whose protection of the old server remains.
func switchedAgain(s *scene) {
	switched(s)
	s.Job.BucketRecords[0].Writers[0].Protected = s.Job.Guard.Since + 1
}

func inCluster(s *scene) { s.OwnCredentials = false }

var (
	expiresSoon = lifecycleOf("<Expiration><Days>1</Days></Expiration>")
	expiresLate = lifecycleOf("<Expiration><Days>9</Days></Expiration>")
	stopped     = document{fsm.SettingPolicy, policyOf("Allow GetObject b/*", "Deny PutObject b/*")}
)

// bothStopWrites stops the writes to each server with the same policy, before it is left.
func bothStopWrites(s *scene) {
	do(preset, sourceHas(publicAll), begin, sourceHas(stopped), changedRules(fsm.RulesRevert), finalPass)(s)
	do(destinationHas(stopped), reverse, changedRules(fsm.Ask))(s)
}

// changedSinceSwitch migrates a bucket with a setting, changes that at the new server, and turns around.
func changedSinceSwitch(from, to document) step {
	return do(preset, sourceHas(from), finalPass, destinationHas(to), reverse)
}

func TestGoingBackCarriesSettings(t *testing.T) {
	private := changedSinceSwitch(publicAll, without(publicAll))
	play(t, []script{
		{"removed before the objects", do(private, begin), "delete policy", ""},
		{"stays removed", do(private, begin, finalPass, question), "", ""},
		{"plan", do(private, plan), "", ""},
		{"expiry rule", do(changedSinceSwitch(expiresSoon, without(expiresSoon)), begin), "delete lifecycle", ""},
		{"new rule waits", do(changedSinceSwitch(expiresSoon, expiresLate), begin, question), "delete lifecycle", "lifecycle: pending*"},
		{"replaced", do(changedSinceSwitch(expiresSoon, expiresLate), finalPass), "delete lifecycle, put lifecycle", "lifecycle: copied"},
		{"added", do(changedSinceSwitch(without(publicWWW), publicWWW), finalPass), "put policy", madePublic},
		{"tags", do(changedSinceSwitch(tagsA, tagsB), begin), "put tagging", "tags: copied"},
		{"changed twice", do(changedSinceSwitch(tagsA, tagsB), begin, sourceHas(tagsA), begin), "put tagging", "tags: copied"},
		{"versioning", do(changedSinceSwitch(without(enabled), enabled), begin), "put versioning", "versioning: copied"},
		{"adapted value", do(changedSinceSwitch(withKMS, without(withKMS)), begin), "delete encryption", ""},
		{"removed before the comparison", do(preset, sourceHas(publicAll), finalPass, destinationHas(without(publicAll)),
			finalPass, reverse, begin), "delete policy", ""},
		{"crash", do(changedSinceSwitch(expiresSoon, expiresLate), crashAt(fsm.StageReady), func(s *scene) {
			s.Job.Bucket = &fsm.Bucket{}
		}, begin, finalPass), "put lifecycle", "lifecycle: copied"},
		{"admin of a cluster", do(private, inCluster, existing(fsm.ExistingConfigure), begin), "delete policy", ""},
		{"old policy stops writes", do(private, destinationHas(stopped), changedRules(fsm.RulesRevert), begin), "delete policy", ""},
		{"new policy stops writes", do(changedSinceSwitch(publicAll, stopped), begin, question), "delete policy", "*changed_rules=revert"},
		{"both policies stop writes", do(bothStopWrites, begin, question), "delete policy", "*changed_rules=revert"},
		{"both are reverted", do(bothStopWrites, changedRules(fsm.RulesRevert), finalPass), "delete policy, put policy", "*" + reverted + "*"},
		{"private, and stops writes", do(changedSinceSwitch(publicAll, readOnly), changedRules(fsm.RulesRevert), finalPass),
			"delete policy, put policy", "policy: copied: " + deniesWrites},
	})
}

func TestGoingBackLeavesOtherSettings(t *testing.T) {
	private := changedSinceSwitch(publicAll, without(publicAll))
	rejected := do(preset, sourceHas(tagsA), writesFail(errNotImplemented), finalPass, reverse)
	const asToday = "policy: not copied: " + onlyDestinationPublic
	run := do(finalPass, question)
	play(t, []script{
		{"unchanged", do(changedSinceSwitch(publicAll, publicAll), run), "", "policy: same"},
		{"unchanged and adapted", do(changedSinceSwitch(withKMS, withAES), run), "", "*" + bucketExisted},
		{"changed on both sides alike", do(changedSinceSwitch(publicAll, publicWWW), destinationHas(publicWWW), run), "", "policy: same"},
		{"changed only at the old server", do(changedSinceSwitch(tagsA, tagsA), destinationHas(tagsB), run), "", "*" + bucketExisted},
		{"never arrived", do(rejected, run), "", "tags: destination only*"},
		{"withdrawn after a rehearsal", do(preset, installed(publicAll), begin, writesFail(errDenied), finalPass, reverse, run), "", asToday},
		{"not requested", do(private, unrequested, run), "", asToday},
		{"the policy that stops writes is accepted", do(bothStopWrites, changedRules(fsm.RulesIgnore), run), "", "policy: same"},
		{"no switch", do(private, recordOfSwitch(func(w *fsm.Writer) { w.Protected = 0 }), run), "", asToday},
		{"no migration", do(private, func(s *scene) { s.Spec.Buckets.LateSettings = "" }, run), "", asToday},
		{"after it has switched", do(private, switched, run), "", asToday},
		{"record of 0.9.0", do(changedSinceSwitch(withKMS, withAES), recordOfSwitch(func(w *fsm.Writer) { w.Bucket.Baselines = nil }), run),
			"", "*" + bucketExisted},
	})
}

func TestGoingBackHasObstacles(t *testing.T) {
	const (
		accept    = "asks for buckets.changed_rules=ignore"
		refused   = "error: *make both the same, or, to copy objects under it, run buckets.changed_rules=ignore"
		configure = "buckets.existing=configure"
	)
	tagsC := document{fsm.SettingTags, strings.Replace(tags, ">a<", ">c<", 1)}
	retagged, private := changedSinceSwitch(tagsA, tagsB), changedSinceSwitch(publicAll, without(publicAll))
	conflict := do(retagged, destinationHas(tagsC), begin)
	exposed := do(private, destinationHas(publicWWW), begin)
	foreign := do(preset, createdByOthers, sourceHas(publicAll), destinationHas(publicAll), finalPass,
		destinationHas(without(publicAll)), reverse)
	ask := do(begin, question)
	play(t, []script{
		{"changed on both sides", do(conflict, question), "", accept},
		{"made the same", do(conflict, destinationHas(tagsB), ask), "", "tags: same"},
		{"accepted", do(conflict, changedRules(fsm.RulesIgnore), ask), "", "tags: not copied: " + changedSince},
		{"would publish", exposed, "", refused},
		{"publication accepted", do(exposed, changedRules(fsm.RulesIgnore), ask), "", "policy: not copied: " + changedSince},
		{"would expire", do(changedSinceSwitch(expiresSoon, without(expiresSoon)), destinationHas(expiresLate), begin), "", refused},
		{"not installed by Brigade", do(foreign, begin), "", refused},
		{"record without settings", do(private, recordOfSwitch(func(w *fsm.Writer) { w.Bucket = nil }), begin), "", refused},
		{"record of 0.9.0", do(private, recordOfSwitch(func(w *fsm.Writer) { w.Bucket.Baselines = nil }), begin), "", refused},
		{"second time", do(private, switchedAgain, begin), "", refused},
		{"second time, tags", do(retagged, switchedAgain, ask), "", accept},
		{"second time, made the same", do(retagged, switchedAgain, begin, destinationHas(tagsB), ask), "", "tags: same"},
		{"another key", do(changedSinceSwitch(withKMS, document{withKMS.name, strings.Replace(withKMS.text, "kms", "kms:dsse", 1)}), ask),
			"", accept},
		{"Object Lock", do(changedSinceSwitch(without(lockable), lockable), ask), "", accept},
		{"denied", do(retagged, writesFail(errDenied), ask), "put tagging", accept},
		{"rejected at the end", do(changedSinceSwitch(without(writable), writable), begin, writesFail(errNotImplemented), switched,
			finish, question), "put policy", accept},
		{"withheld by choice", do(changedSinceSwitch(without(publicAll), publicAll), func(s *scene) { s.Job.Counts.Surplus = 1 },
			finalPass, question), "", "policy: not copied: " + leftbehind.Reason(leftbehind.CauseCoversRetained)},
		{"unreadable", do(retagged, sourceFails(errDenied), ask), "", accept},
		{"cluster", do(retagged, inCluster, ask), "", "asks for " + configure},
		{"cluster, both stop writes", do(bothStopWrites, inCluster, ask), "", "asks for " + configure},
		{"cluster, public", do(private, inCluster, begin), "", "error: *" + configure},
		{"cluster, adopted earlier", do(retagged, inCluster, func(s *scene) { s.Job.Bucket = &fsm.Bucket{Adopted: true, CreatedBy: 1 << 62} },
			ask), "", "asks for " + configure},
		{"keep", do(retagged, existing(""), ask), "", "asks for " + configure},
	})
}

func TestPlanAnnouncesReplacedSettings(t *testing.T) {
	for to, want := range map[document]int{tagsA: 0, tagsB: 1} {
		s := newScene(t)
		changedSinceSwitch(tagsA, to)(s)
		if _, notes := Preview(t.Context(), s.Config, false); len(notes) != want {
			t.Errorf("Preview() with the tags %s has the notes %v, want %d", to.text, notes, want)
		}
	}
}
