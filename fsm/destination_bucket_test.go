package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// createBucket lets a new job create the bucket "to", install a setting, and finish a pass.
func (b *bench) createBucket(id, setting string) {
	b.tb.Helper()
	b.must(submit(id))
	bucket := Bucket{
		Stage: StageReady, Revision: b.job(id).Revision, Intent: 1, Created: true,
		Settings: []BucketSetting{{Name: setting, Outcome: OutcomeCopied, Digest: id}},
	}
	b.must(SetBucket{Job: id, Nonce: testNonce, Bucket: bucket})
	b.copyPass(id, endsAt("from/", "to/"), Counts{Listed: 1, Skipped: 1})
}

func (b *bench) wantInstalled(when string, entries int, want ...string) {
	b.tb.Helper()
	var got []string
	n := 0
	for _, d := range b.m.state.BucketRecords("to") {
		for _, w := range d.Writers {
			n++
			for _, v := range w.Bucket.Settings {
				got = append(got, v.Name+"="+v.Digest)
			}
		}
	}
	if slices.Sort(got); n != entries || !slices.Equal(got, want) {
		b.tb.Errorf("%s, BucketRecords has %d entries with %v, want %d with %v", when, n, got, entries, want)
	}
}

func TestRecordRemembersCreatedBuckets(t *testing.T) {
	b := newBench(t)
	b.must(RaiseLevel{Level: 3})
	b.createBucket("forgotten", SettingTags)
	b.must(RemoveJob{Job: "forgotten", Nonce: testNonce})
	b.wantInstalled("after a removal at level 3", 0)

	b.createBucket("first", SettingPolicy)
	b.must(RaiseLevel{Level: 4})
	b.wantInstalled("after the upgrade", 1, "policy=first")
	b.must(RemoveJob{Job: "first", Nonce: testNonce}, ReleaseDestination{At: endsAt("", "to/").Destination})
	b.wantInstalled("after a removal and a release", 1, "policy=first")

	b.createBucket("second", SettingCORS)
	b.must(RemoveJob{Job: "second", Nonce: testNonce})
	b.wantInstalled("after another removal", 1, "cors=second", "policy=first")
}

func TestCreatedBucketsNeverFillTheRecords(t *testing.T) {
	b := newBench(t)
	b.must(RaiseLevel{Level: 4})
	b.createBucket("j", SettingPolicy)
	s := b.m.state
	var others destinations
	for i := range MaxFormerWriters {
		at := endsAt("", fmt.Sprintf("b%05d/", i)).Destination
		others = append(others, &Destination{at, []Writer{{Job: "old", Left: 1, Disowned: true, Bucket: &Bucket{Created: true}}}})
	}
	s.destinations = append(others, s.destinations...)
	if err := s.removeJob(s.jobs["j"], RemoveJob{Automatic: true}); err != nil {
		t.Fatalf("removeJob() = %v, want nil", err)
	}
	if len(s.destinations) != MaxFormerWriters || len(s.BucketRecords("b00000")) != 0 {
		t.Errorf("there are %d records, want %d without the oldest", len(s.destinations), MaxFormerWriters)
	}
	b.wantInstalled("with full records", 1, "policy=j")
}

func TestBaselineGrowsWithFollowedChanges(t *testing.T) {
	for name, test := range map[string]struct {
		level    int
		pass     Counts
		followed Counts
		want     string
	}{
		"new objects":       {4, Counts{}, Counts{Copied: 100}, "deleting 90 of 200 "},
		"overwrites":        {4, Counts{}, Counts{Copied: 100, Held: 100}, "deleting 90 of 100 "},
		"pending deletions": {4, Counts{Extra: 80, ToDelete: 80}, Counts{Copied: 100}, "deleting 90 of 180 "},
		"level 3":           {3, Counts{}, Counts{Copied: 100}, "deleting 90 of 100 "},
	} {
		b, limits := newBench(t), watchLimits
		limits.Delete = DeleteLimits{Apply: true, Max: 1000, Percent: 35}
		b.must(RaiseLevel{Level: test.level}, SubmitJob{ID: "p", Nonce: testNonce, Kind: TypeCopy, Spec: []byte("{}"), Limits: limits, At: 1})
		b.watchedPass(test.pass)
		b.must(b.dispatch("p", "a", "b", 0))
		b.endTask(b.m.state.LastTask(), test.followed)
		b.must(CollectChanges{Job: FollowerID("p"), Nonce: testNonce, At: b.now()})
		if got := b.m.state.DeleteBudget(b.job("p"), b.now()).ExceededBy(90, 0); !strings.HasPrefix(got, test.want) {
			t.Errorf("%s: Exceeded(90) = %q, want %q", name, got, test.want)
		}
	}
}
