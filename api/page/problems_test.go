package page

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

const (
	strayVersion = `the history differs at the destination: its current version "v1" is newer than the source's, ` +
		"and another client may have written it; nothing was deleted; " +
		"to make the source's entry current, run the job with migration.hide_newer=true, which deletes no data"
	deletionsOnHold = "bucket photos: deletions are on hold: deleting 11 of 174 objects in 24 hours would exceed delete.max_share: 1%"
)

// blockedMigration returns a job with held deletions in one bucket, and a stray version in another.
func blockedMigration() *client.Job {
	const refusal = "nothing was deleted: deleting 7 of 174 objects in 24 hours would exceed delete.max_share: 1%"
	return &client.Job{
		ID: "m", State: fsm.Failed, Pass: 2, NextRetryAt: new(time.Unix(1e9, 0)), PendingDeletions: 6,
		Objects: client.Objects{Listed: 2, Found: 2, Failed: 1},
		Watch:   &client.Watch{Held: 10, Problem: deletionsOnHold, LastFullPass: &client.FullPass{}},
		Buckets: &client.BucketSummary{Failed: 2, FirstFailed: []client.Bucket{{Name: "docs", Failed: 1}, {Name: "photos", Reason: refusal}}},
		Errors: []client.KeyError{
			{Key: "docs/d", Class: "mismatch", Reason: strayVersion}, {Key: "photos/", Class: "bucket", Reason: refusal, GivenUp: true},
		},
		Leftovers: []client.Leftover{
			{Code: "object.extra", Cause: "retained", Bucket: "photos", Count: 6}, {Code: "bucket.policy", Cause: "pending", Bucket: "docs"},
		},
	}
}

func TestEachCauseIsOneProblem(t *testing.T) {
	j := blockedMigration()
	d := newDetail(jobHead{jobRow: newRow(j), Operates: true})
	d.Failures.Groups = groupFailures(nil, failedKeys(j), keysPerGroup)
	page := rendered(t, "job.html", d)
	wantVisible(t, page, "because 2 buckets failed", "10 deletions are held", "already carried out in the last 24 hours",
		"Version history differs at the destination\nCause", "Remedy Stop other programs", "Settings that wait for the last pass")
	for text, want := range map[string]int{
		`class="problem`: 2, `id="next" class="button main" href="/jobs/m/deletions"`: 1, "/jobs/m/edit?focus=delete.max": 1,
		"7 of 174": 0, "proxy": 0, "Leftover copies": 0, "What stays behind": 0,
	} {
		if got := strings.Count(page, text); got != want {
			t.Errorf("the page contains %q %d times, want %d", text, got, want)
		}
	}
}

func TestDeletionsAreNotCountedMisleadingly(t *testing.T) {
	j := blockedMigration()
	j.State = fsm.Running
	j.Objects.Extra, j.Objects.Deleted, j.Watch.Objects.Deleted = 530, 525, 581
	wantVisible(t, jobPage(t, j), "Both delete.max and delete.max_share", "in this pass", "destination after a change")
	if got := newRow(j).RemainingExtra(); got != 5 {
		t.Errorf("RemainingExtra() = %d, want 5", got)
	}
}

func TestFailedJobNeedsAttentionDespiteItsRetry(t *testing.T) {
	retry := new(time.Unix(1e9, 0))
	var o overview
	o.addJobs([]client.Job{
		*blockedMigration(), {State: fsm.Failed, NextRetryAt: retry},
		{State: fsm.Failed, NextRetryAt: retry, Reason: "waiting for 2 archived objects to be restored"},
	})
	if o.Attention != 2 {
		t.Errorf("%d jobs need attention, want the 2 that are not waiting for a restore", o.Attention)
	}
}

func TestBlockedMigrationIsTranslated(t *testing.T) {
	for _, text := range []string{strayVersion, deletionsOnHold} {
		if got := TranslateMessage(chinese, text); strings.Contains(got, " the ") || strings.Contains(got, "deleting") {
			t.Errorf("translate(%q) = %q, want no English", text, got)
		}
	}
	g := failureGroup{Keys: blockedMigration().Errors[:1]}
	if g.Name().in(chinese) == g.Name().text || g.Fix().in(chinese) == g.Fix().text {
		t.Errorf("%q or %q has no translation", g.Name().text, g.Fix().text)
	}
}

func TestChangedListOfDeletionsIsShownAgain(t *testing.T) {
	b := signedInAs(t, fsm.Operator)
	review := b.planDeletions()
	a := b.get("/jobs/d/deletions/approve?review=old&after=200")
	a.expect(t, http.StatusConflict, "approve?review="+review)
	wantVisible(t, a.text, "has changed", "1 to 200")
}

func TestReviewOfAParentOpensItsBucket(t *testing.T) {
	s := newStand(t)
	s.planDeletions()
	buckets := []client.Bucket{{Name: "photos", Job: "d"}}
	s.respond("/v1/jobs/p", client.Job{ID: "p", Buckets: &client.BucketSummary{}})
	s.respond("/v1/jobs/p/spec", specBetween("s3://", "s3://"))
	s.respond("/v1/jobs/p/deletions", client.DeletionList{Total: 250})
	s.respond("/v1/jobs/p/buckets", client.BucketList{Buckets: buckets})
	wantVisible(t, s.browser().in(s.token("ann", fsm.Operator, 0)).get("/jobs/p/deletions").text, "Approve all (250)")
}

func TestWaitingSettingsAreMentionedAtTheSwitch(t *testing.T) {
	s := newStand(t)
	s.addWatching()
	s.respond("/v1/jobs/watched/spec", map[string]any{"buckets": map[string]any{"settings": []string{"policy"}}})
	s.browser().in(s.token("ann", fsm.Operator, 0)).get("/jobs/watched/cutover").expect(t, http.StatusOK, `"strict-hint" checked`)

	wantVisible(t, jobPage(t, &client.Job{
		State: fsm.Waiting, Verdict: &client.Verdict{Proven: true}, Leftovers: blockedMigration().Leftovers,
		Watch: &client.Watch{Cutover: &client.Cutover{Stage: client.CutoverReady}},
	}), "installed only afterward")
}

func TestPreflightIsNotASlowdown(t *testing.T) {
	if got := slowdownsOf(&client.Job{State: fsm.Running, Nodes: []client.Node{{Reason: "unchecked", Message: &client.Message{Code: "node.preflight"}}}}); len(got) > 0 {
		t.Errorf("slowdownsOf(starting job) = %v, want none", got)
	}
}

func TestUnmovedObjectsLeadToTheirReasons(t *testing.T) {
	j := client.Job{ID: "m", State: fsm.Failed, Pass: 1, Reason: "2 objects were not moved", Objects: client.Objects{Unmoved: 2}}
	if all := problemsOf(&j); len(all) != 1 || all[0].Link != "unmoved" || statusOf(&j).Next != "unmoved" {
		t.Errorf("problemsOf() = %+v with the next action %q, want one problem that leads to the reasons", all, statusOf(&j).Next)
	}
	s := newStand(t)
	s.addJob("m", specBetween("/a", "/b"))
	s.respond("/v1/jobs/m/report", client.Totals{Job: j, Evidence: client.Evidence{UnmovedFor: map[string]int64{"the copy lacks: tag": 2}}})
	wantVisible(t, s.browser().in(s.token("ann", fsm.Viewer, 0)).get("/jobs/m/unmoved").text, "2 files were not moved", "the copy lacks: tag")
}

func TestBucketsAreNotCountedBeforeTheyAreListed(t *testing.T) {
	if page := jobPage(t, &client.Job{State: fsm.Pending, Buckets: &client.BucketSummary{}}); strings.Contains(page, "0 buckets") {
		t.Error(`the page of a pending job contains "0 buckets", want no count`)
	}
}
