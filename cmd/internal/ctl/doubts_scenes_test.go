//go:build integration

package ctl_test

import (
	"encoding/json"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/job/report"
)

// scene is a migration whose last pass has proven its result, so that its next step is the switch.
type scene struct {
	fsm.Job
	spec       fsm.Spec
	leader     string
	localFlags []string
	records    func(*report.Statement) // adds what the records show
}

func newScene() *scene {
	now := time.Now().Add(-time.Minute).UnixNano()
	return &scene{
		Job: fsm.Job{
			ID: "j", Nonce: make([]byte, 16), Type: fsm.TypeCopy, State: fsm.Succeeded, Pass: 2, Started: now, Finished: now,
			Counts: fsm.Counts{Listed: 1, Skipped: 1}, Proof: &fsm.Proof{Pass: 2, Began: now},
			Attempt: &fsm.Attempt{Began: now, Pass: 2},
			Ends:    &fsm.Ends{Source: fsm.Location{Server: "s3", Path: []byte("old/p/")}},
		},
		spec: fsm.Spec{
			Version: 1, ID: "j", Type: fsm.TypeCopy, Migration: fsm.MigrationSpec{KeepNewer: true},
			Source: fsm.Side{URL: "s3://old/p/"}, Destination: &fsm.Side{URL: "s3://new/p/"},
		},
		leader: "node", records: func(*report.Statement) {},
	}
}

func (s *scene) job() *fsm.Job {
	s.Spec = must(json.Marshal(s.spec))
	return &s.Job
}

// watch turns the job into one that is in sync, before its cutover.
func (s *scene) watch() {
	s.State, s.Attempt, s.Limits.Watch.Source = fsm.Waiting, nil, fsm.WatchAuto
	s.Watch = &fsm.Watch{Feed: fsm.Feed{State: fsm.FeedLive}}
	s.Watch.LastPass.Started, s.Watch.LastPass.Ended = s.Started, s.Finished
}

// check turns the job into a verify job that has selected nothing.
func (s *scene) check() {
	s.Type, s.spec.Type, s.spec.Migration, s.Attempt = fsm.TypeVerify, fsm.TypeVerify, fsm.MigrationSpec{}, nil
	s.Counts = fsm.Counts{Listed: 1, Filtered: 1}
}

func (s *scene) failCheck(c fsm.Check) {
	c.Attempt, c.Pass, s.spec.Migration.Check = s.Attempt.Began, s.Pass, true
	s.Check = &c
}

// ownSetting gives the destination a bucket setting that the job has not copied.
func (s *scene) ownSetting(name, cause string, destination fsm.BucketFacts) {
	setting := fsm.BucketSetting{Name: name, Outcome: fsm.OutcomeNotCopied, Reason: leftbehind.Reason(cause)}
	s.Bucket, s.Survey = &fsm.Bucket{Settings: []fsm.BucketSetting{setting}}, &fsm.Survey{Destination: destination}
}

// showing is how the terminal, the web UI and email must show a doubt.
type showing int

const (
	sentence   showing = iota // with the doubt's own sentence
	status                    // by a status that promises nothing
	leftover                  // in the list of what stays behind
	reportOnly                // not at all, because only the signed report answers that question
)

// doubtScene produces one doubt, and states what must follow, independently of the table.
type doubtScene struct {
	change func(*scene)
	exit   int
	proven bool // the verdict stays positive
	blocks bool // the report rules out switching off the source although the verdict is positive
	shown  showing
}

func unproven(exit int, shown showing, change func(*scene)) doubtScene {
	return doubtScene{change: change, exit: exit, shown: shown}
}

func note(shown showing, change func(*scene)) doubtScene {
	return doubtScene{change: change, proven: true, shown: shown}
}

func noteInRecords(records func(*report.Statement)) doubtScene {
	return note(reportOnly, func(s *scene) { s.records = records })
}

func gapInRecords(records func(*report.Statement)) doubtScene {
	return doubtScene{change: func(s *scene) { s.records = records }, proven: true, blocks: true, shown: reportOnly}
}

// obstacle is a doubt that is known before writes stop.
func obstacle(change func(*scene)) doubtScene {
	return doubtScene{change: func(s *scene) { s.Attempt = nil; change(s) }, proven: true, blocks: true}
}

var doubtScenes = map[fsm.Doubt]doubtScene{
	fsm.DoubtCanceled:    unproven(1, status, func(s *scene) { s.State = fsm.Canceled }),
	fsm.DoubtPaused:      unproven(1, status, func(s *scene) { s.State = fsm.Paused }),
	fsm.DoubtFailed:      unproven(3, status, func(s *scene) { s.State, s.Reason = fsm.Failed, "the pass was abandoned" }),
	fsm.DoubtUnfinished:  unproven(1, status, func(s *scene) { s.State = fsm.Running }),
	fsm.DoubtDifferences: unproven(4, sentence, func(s *scene) { s.failCheck(fsm.Check{Wrong: 2}) }),
	fsm.DoubtCheckFailed: unproven(3, sentence, func(s *scene) { s.failCheck(fsm.Check{Reason: "the pass was abandoned"}) }),
	fsm.DoubtUnchecked:   unproven(0, status, func(s *scene) { s.spec.Migration.Check = true }),
	fsm.DoubtOutdated:    unproven(1, sentence, func(s *scene) { s.Generation = 9 }),
	fsm.DoubtRetryMissed: unproven(3, sentence, func(s *scene) { s.Counts.RetryMissed = 2 }),

	fsm.DoubtNothingCompared: unproven(0, sentence, (*scene).check),
	fsm.DoubtNoDestination: unproven(1, sentence, func(s *scene) {
		s.check()
		s.Places = &fsm.Places{Destination: []byte(`{"missing":1}`)}
	}),

	fsm.DoubtNoEvents: unproven(130, status, func(s *scene) { s.watch(); s.Watch.Feed.State = fsm.FeedDown }),
	fsm.DoubtGap:      unproven(130, status, func(s *scene) { s.watch(); s.Watch.Gap = &fsm.Gap{Reason: "the pass was abandoned"} }),
	fsm.DoubtPending:  unproven(130, status, func(s *scene) { s.watch(); s.Watch.Batches = make([]fsm.ChangeBatch, 1) }),
	fsm.DoubtStuck: unproven(3, status, func(s *scene) {
		s.watch()
		s.Watch.Batches, s.Watch.Queue.Failing = make([]fsm.ChangeBatch, 1), 1
	}),
	fsm.DoubtNoLeader: unproven(130, status, func(s *scene) { s.watch(); s.leader = "" }),

	fsm.DoubtConflicts:    unproven(4, sentence, func(s *scene) { s.Counts.Conflicts = 2 }),
	fsm.DoubtMoving:       unproven(4, sentence, func(s *scene) { s.Counts.Withheld = 2 }),
	fsm.DoubtContested:    unproven(4, sentence, func(s *scene) { s.Counts.Contested = 2 }),
	fsm.DoubtKeptByOption: unproven(0, sentence, func(s *scene) { s.Counts.Kept, s.spec.Update = 2, true }),
	fsm.DoubtNotCompared:  unproven(0, sentence, func(s *scene) { s.spec.Compare = "missing" }),
	fsm.DoubtKeptByPatterns: unproven(0, sentence, func(s *scene) {
		s.Counts.Kept, s.Limits.Delete.Apply, s.spec.Filter.Exclude = 2, true, []string{"tmp/**"}
	}),
	fsm.DoubtUnmoved: unproven(3, sentence, func(s *scene) { s.Limits.Move = true }),

	fsm.DoubtTooNew:    unproven(4, sentence, func(s *scene) { s.Counts.Filtered, s.spec.Filter.MinAge.Nanos = 1, 1 }),
	fsm.DoubtUndeleted: unproven(4, sentence, func(s *scene) { s.Proof.Trial = &fsm.Trial{Job: "trial"} }),
	fsm.DoubtUndecided: unproven(4, sentence, func(s *scene) { s.Bucket = &fsm.Bucket{Undecided: true} }),
	fsm.DoubtRevives:   unproven(4, sentence, func(s *scene) { s.Counts.Revived = 2 }),
	fsm.DoubtUsers: unproven(4, sentence, func(s *scene) {
		s.spec.Migration.Users, s.Buckets = true, &fsm.Buckets{}
		s.Users = &fsm.Users{Attempt: s.Attempt.Began, Problem: "denied"}
	}),
	fsm.DoubtNoObjects:       unproven(4, sentence, func(s *scene) { s.Counts = fsm.Counts{} }),
	fsm.DoubtLostACLs:        unproven(4, sentence, func(s *scene) { s.Lost = map[string]int64{"acl": 2} }),
	fsm.DoubtNothingSelected: unproven(4, sentence, func(s *scene) { s.Counts = fsm.Counts{Listed: 1, Filtered: 1} }),

	doubt.Denied: obstacle(func(s *scene) {
		s.Bucket = &fsm.Bucket{Outlook: &fsm.Outlook{Listing: 1, Denied: []string{"tags"}}}
	}),
	doubt.Emptied: obstacle(func(s *scene) { s.watch(); s.Watch.Queue.Problem = "the listing is now empty" }),
	doubt.Erased: obstacle(func(s *scene) {
		s.watch()
		s.Watch.Queue.Failures = []fsm.FailingKey{{Class: fsm.ErasedClass}}
	}),

	doubt.FailedObjects: gapInRecords(func(r *report.Statement) {
		r.Sums.Outcomes = map[string]report.Amount{"failed": {Objects: 2}}
	}),
	doubt.BucketsIncomplete: gapInRecords(func(r *report.Statement) { r.Buckets = &report.Buckets{Total: 2} }),
	doubt.BucketsUnrecorded: gapInRecords(func(r *report.Statement) { r.Buckets = &report.Buckets{Unrecorded: 2} }),
	doubt.GivenUp:           gapInRecords(func(r *report.Statement) { r.GivenUp = 2 }),
	doubt.Unrecorded:        gapInRecords(func(r *report.Statement) { r.Unread = 2 }),

	fsm.DoubtETagMismatches: note(sentence, func(s *scene) {
		s.Counts.ETagMismatches, s.records = 2, func(r *report.Statement) { r.ETagMismatches = 2 }
	}),
	fsm.DoubtDeniedRead: note(sentence, func(s *scene) {
		s.Counts.DeniedRead, s.records = 2, func(r *report.Statement) { r.Denied.ListedTime = 2 }
	}),
	fsm.DoubtDeniedList: note(sentence, func(s *scene) {
		s.Counts.DeniedList, s.records = 2, func(r *report.Statement) { r.Denied.Unlisted = 2 }
	}),
	// The other surfaces list the links themselves; see TestAcceptedDeadLinksStayVisible.
	fsm.DoubtDeadLinks: noteInRecords(func(r *report.Statement) { r.URLs.Dead.Count = 2 }),
	fsm.DoubtExcludedCopies: note(sentence, func(s *scene) {
		s.ExcludedCopies = []fsm.ExcludedCopies{{Dir: "tmpl/", Pattern: "tmp*"}}
	}),
	fsm.DoubtLossy: note(leftover, func(s *scene) { s.Lost = map[string]int64{"tag": 2} }),
	fsm.DoubtLateCopies: note(reportOnly, func(s *scene) {
		s.Counts.Copied, s.Watch = 2, &fsm.Watch{Cutover: fsm.Cutover{Ready: 1}}
	}),
	fsm.DoubtSelection:   note(reportOnly, func(s *scene) { s.spec.Filter.Include = []string{"*.jpg"} }),
	fsm.DoubtPointInTime: note(reportOnly, func(s *scene) { s.spec.At = 1 }),
	fsm.DoubtEmptyDirs:   note(reportOnly, func(s *scene) { s.Counts.EmptyDirs = 1 }),
	fsm.DoubtExtra:       note(reportOnly, func(s *scene) { s.Counts.Extra = 2 }),
	doubt.LeftOut:        noteInRecords(func(r *report.Statement) { r.Proof.LeftOut = 2 }),
	doubt.EmptySource:    noteInRecords(func(r *report.Statement) { r.Proof = report.Proof{} }),
	doubt.Unproven:       noteInRecords(func(r *report.Statement) { r.Proof.Existing = 2 }),
	doubt.UnprovenLocal: note(reportOnly, func(s *scene) {
		s.localFlags, s.records = []string{"--local"}, func(r *report.Statement) { r.Proof.Existing = 2 }
	}),

	leftbehind.RiskOwnPolicy: note(reportOnly, func(s *scene) {
		s.ownSetting(fsm.SettingPolicy, leftbehind.CauseDiffers, fsm.BucketFacts{Public: true})
	}),
	leftbehind.RiskOwnExpiry: note(reportOnly, func(s *scene) {
		s.ownSetting(fsm.SettingLifecycle, leftbehind.CauseDiffers, fsm.BucketFacts{Expires: true})
	}),
	leftbehind.RiskOwnRetention: note(reportOnly, func(s *scene) {
		s.ownSetting(fsm.SettingRetention, leftbehind.CauseDiffers, fsm.BucketFacts{RetentionDays: 1})
	}),
	leftbehind.RiskPolicyWithheld: note(reportOnly, func(s *scene) {
		s.ownSetting(fsm.SettingPolicy, leftbehind.CauseCoversRetained, fsm.BucketFacts{})
	}),
	leftbehind.RiskRetainedPublic: note(reportOnly, func(s *scene) {
		s.Counts.Extra, s.spec.Buckets.Create = 2, true
		s.Survey = &fsm.Survey{Destination: fsm.BucketFacts{Public: true}}
	}),
	leftbehind.RiskRetainedVersions: note(reportOnly, func(s *scene) { s.Counts.Surplus, s.spec.Buckets.Create = 2, true }),
	leftbehind.RiskPublicACL: note(reportOnly, func(s *scene) {
		s.Survey = &fsm.Survey{Source: fsm.BucketFacts{Settings: map[string]fsm.Fact{fsm.SettingPublicACL: fsm.FactSet}}}
	}),
	leftbehind.RiskVanished: note(reportOnly, func(s *scene) { s.Buckets = &fsm.Buckets{Gone: []string{"logs"}} }),
}
