package leftbehind

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

func checkList(t *testing.T, list []client.Leftover, want ...string) {
	t.Helper()
	var got []string
	for _, e := range list {
		got = append(got, fmt.Sprintf("%s %s %d", e.Code, e.Cause, e.Count))
	}
	if !slices.Equal(got, want) {
		t.Errorf("List() = %q, want %q", got, want)
	}
}

func TestListHasOneEntryForEachProperty(t *testing.T) {
	spec := &fsm.Spec{Type: fsm.TypeCopy, Preserve: fsm.Preserve{Tags: true}, Buckets: fsm.BucketsSpec{All: true}}
	checkList(t, List(spec, Facts{
		Features: []string{"legal hold", "older versions"}, Lost: map[string]int64{"legal hold": 2, "tag": 3},
		Settings: []fsm.BucketSetting{
			{Name: "cors", Outcome: fsm.OutcomeCopied},
			{Name: "lifecycle", Outcome: fsm.OutcomeNotCopied, Reason: "the destination rejected it"},
			{Name: "policy", Outcome: fsm.OutcomePending},
		},
	}),
		"object.legal_hold not_requested 2", "object.tags not_stored 3", "object.versions not_requested 0",
		"bucket.lifecycle failed 0", "bucket.policy pending 0",
		"server.quotas unknown 0", "server.tiers unknown 0", "server.users unknown 0")
}

func TestListNamesOmittedMarkers(t *testing.T) {
	job := &fsm.Job{Type: fsm.TypeCopy, Spec: []byte(`{}`), Counts: fsm.Counts{Omitted: 1}}
	checkList(t, Of(job, nil), "object.markers unsupported 0")
}

func TestSurveyCompletesTheList(t *testing.T) {
	type facts = map[string]fsm.Fact
	survey := &fsm.Survey{
		NoHistories: true,
		Source: fsm.BucketFacts{Settings: facts{
			"notifications": fsm.FactSet, "replication": fsm.FactUnknown, "policy": fsm.FactSet, "lifecycle": fsm.FactAbsent,
		}},
		Destination: fsm.BucketFacts{Settings: facts{"policy": fsm.FactAbsent, "lifecycle": fsm.FactSet}, Expires: true},
	}
	f := Facts{Survey: survey, Features: []string{"older versions"}}
	checkList(t, List(&fsm.Spec{Type: fsm.TypeCopy, Versions: fsm.VersionsAll}, f),
		"object.versions unsupported 0", "bucket.lifecycle only_destination 0", "bucket.notifications manual 0",
		"bucket.policy bucket_existed 0", "bucket.replication unknown 0")
	if got := Hazards(survey, nil); len(got) != 1 {
		t.Errorf("Hazards() = %q, want one for the lifecycle rules", got)
	}
}

func TestStoredReasonsKeepTheirCause(t *testing.T) {
	for _, want := range []string{
		CauseNotRequested, CauseBucketExisted, CauseNeedsTags, CauseNeedsLocks, CauseNeedsVersioning, CauseCoversBackups,
		CauseCoversRetained, CauseServersDiffer, CauseOtherPrefix, CauseOnlyDestination,
	} {
		if got, _ := causeOf(fsm.BucketSetting{Reason: Reason(want)}); got != want {
			t.Errorf("causeOf(%q) = %s, want %s", Reason(want), got, want)
		}
	}
}

func TestShortenedListKeepsTheTotals(t *testing.T) {
	var buckets []Facts
	for i := range 25 {
		buckets = append(buckets, Facts{Bucket: fmt.Sprint("b", i), Lost: map[string]int64{"tag": 2}})
	}
	short := Shorten(List(&fsm.Spec{}, buckets...))
	groups := Groups(Translate(short, "zh"))
	if g := groups[0]; len(short) != 11 || len(groups) != 1 || g.Count != 50 || len(g.Buckets) != 10 || g.MoreBuckets != 15 {
		t.Errorf("Groups() of %d entries = %+v, want 50 objects in 10 named and 15 more buckets", len(short), groups)
	}
	if g := groups[0]; g.What != "对象标签" || !strings.Contains(g.Remedy, "使用 preserve.tags=true") {
		t.Errorf("Translate(zh) = %+v, want Chinese text with the job key", g)
	}
}

func TestRemedyQuotesACompleteCommand(t *testing.T) {
	job := &fsm.Job{ID: "photos", Type: fsm.TypeCopy, Spec: []byte(`{"preserve":{"tags":true}}`), Lost: map[string]int64{"tag": 1}}
	for _, lang := range []string{"en", "zh"} {
		if got := Translate(Of(job, nil), lang)[0].Remedy; !strings.HasSuffix(got, "brigade ctl report photos --lost") {
			t.Errorf("the remedy in %s is %q, want a command with the job's ID", lang, got)
		}
	}
}

func TestLeftoverCopiesAreDeletedByTheJob(t *testing.T) {
	for _, e := range List(&fsm.Spec{}, Facts{Retained: Retained{Objects: 1, Versions: 1}}) {
		if byJob := strings.Contains(e.Remedy, "delete.mode=apply"); byJob != (e.Code == CodeExtra) {
			t.Errorf("the remedy for %s is %q, want delete.mode=apply only for %s", e.Code, e.Remedy, CodeExtra)
		}
	}
}

func TestUncheckedEntriesShareOneRow(t *testing.T) {
	hidden := &fsm.Survey{Source: fsm.BucketFacts{Settings: map[string]fsm.Fact{"replication": fsm.FactUnknown, "quota": fsm.FactUnknown}}}
	limited := &fsm.Survey{Source: fsm.BucketFacts{Settings: map[string]fsm.Fact{"quota": fsm.FactSet}}}
	rows := Rows(List(&fsm.Spec{}, Facts{Bucket: "a", Survey: hidden}, Facts{Bucket: "b", Survey: hidden}, Facts{Bucket: "c", Survey: limited}), "en")
	if len(rows) != 2 || !slices.Equal(rows[0].Buckets, []string{"c"}) || rows[1].What != "replication rules; quotas" || rows[1].Reason != "not checked" {
		t.Errorf("Rows() = %+v, want the quota of c, and one row for what was not checked", rows)
	}
}
