package fsm

import (
	"fmt"
	"slices"
	"testing"
)

// bucketJob returns a bench with the pending job j, which handles one bucket setting.
func bucketJob(t *testing.T, kind, setting string, limits JobLimits) *bench {
	b := newBench(t)
	spec := fmt.Appendf(nil, `{"version":1,"buckets":{"create":%t,"settings":[%q]}}`, kind == TypeCopy, setting)
	b.must(RaiseLevel{Level: 2}, SubmitJob{ID: "j", Nonce: testNonce, Kind: kind, Spec: spec, Limits: limits})
	return b
}

// setBucketTo returns the command that replaces the current state of the bucket of j.
func (b *bench) setBucketTo(next Bucket) SetBucket {
	j := b.job("j")
	next.Revision = j.Revision
	if j.Bucket != nil {
		next.Index = j.Bucket.Index
	}
	return SetBucket{Job: "j", Nonce: testNonce, Bucket: next}
}

// runBucketPass runs the first pass of j up to and including a FinishPass.
func (b *bench) runBucketPass(fails bool) {
	b.must(StartPass{Job: "j", Nonce: testNonce, Pass: 1, At: b.now(), Clock: b.now()})
	id := slices.Collect(b.m.state.TasksOf("j"))[0].ID
	epoch := b.lease(id)
	if fails {
		b.must(FailTask{Task: id, Epoch: epoch, Class: "transient", Reason: "timeout", GiveUp: true})
	} else {
		b.must(AdvanceTask{Task: id, Epoch: epoch, Done: true, Counts: Counts{Listed: 1, Skipped: 1}})
	}
	b.must(FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: b.now()})
}

func TestSetBucketRejectsStaleAndInvalidStates(t *testing.T) {
	b := bucketJob(t, TypeCopy, SettingTags, JobLimits{})
	first := b.setBucketTo(Bucket{Stage: StageCreating})
	beforeEdit := first
	beforeEdit.Bucket.Revision++
	b.refuses(beforeEdit, ErrOutdated)
	b.must(first)
	b.refuses(first, ErrOutdated)
	b.refuses(b.setBucketTo(Bucket{Stage: StageClosed}), ErrJobState)
	b.refuses(b.setBucketTo(Bucket{Stage: StageClosing}), ErrInvalid)
	b.refuses(b.setBucketTo(Bucket{Settings: make([]BucketSetting, maxBucketSettings+1)}), ErrInvalid)
}

func TestBucketIsPreparedBeforeEachPass(t *testing.T) {
	b := bucketJob(t, TypeCopy, SettingTags, JobLimits{})
	got := []bool{b.job("j").BucketUnprepared()}
	for _, stage := range []BucketStage{StageCreating, StageReady} {
		b.must(b.setBucketTo(Bucket{Stage: stage, Pass: 1, Created: true}))
		got = append(got, b.job("j").BucketUnprepared())
	}
	b.runBucketPass(false)
	b.must(b.setBucketTo(Bucket{Stage: StageClosed, Pass: 1, Created: true}), FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: b.now()})
	got = append(got, b.job("j").BucketUnprepared())
	if want := []bool{true, true, false, true}; !slices.Equal(got, want) {
		t.Errorf("BucketUnprepared() when submitted, creating, ready and finished = %v, want %v", got, want)
	}
	if j := b.job("j"); j.State != Succeeded || !j.Bucket.Created || !j.Bucket.Untagged {
		t.Errorf("job is %s with %+v, want succeeded with a created, untagged bucket", j.State, j.Bucket)
	}
}

func TestBucketIsFinalOnlyAfterTheLastSuccessfulPass(t *testing.T) {
	for name, c := range map[string]struct {
		existed, fails, final bool
		schedule              Schedule
	}{
		"succeeded": {final: true},
		"failed":    {fails: true},
		"existed":   {existed: true},
		"unsettled": {schedule: Schedule{UntilSettled: true}},
	} {
		b := bucketJob(t, TypeCopy, SettingPolicy, JobLimits{Schedule: c.schedule})
		b.must(b.setBucketTo(Bucket{Stage: StageReady, Pass: 1, Created: !c.existed}))
		b.runBucketPass(c.fails)
		if j := b.job("j"); j.Bucket.Final != c.final || j.BucketClosing() == c.existed {
			t.Errorf("%s: bucket = %+v, want final %t and closing %t", name, j.Bucket, c.final, !c.existed)
		}
	}
}

func TestBucketSettingsDecideAVerifyJob(t *testing.T) {
	for outcome, want := range map[string]JobState{
		OutcomeSame: Succeeded, OutcomeNotCompared: Succeeded, OutcomeDiffers: Failed, OutcomeUnreadable: Failed,
	} {
		b := bucketJob(t, TypeVerify, SettingTags, JobLimits{})
		b.runBucketPass(false)
		b.must(b.setBucketTo(Bucket{Stage: StageClosed, Settings: []BucketSetting{{Name: SettingTags, Outcome: outcome}}}),
			FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: b.now()})
		if got := b.job("j").State; got != want {
			t.Errorf("with the outcome %q, the job is %s, want %s", outcome, got, want)
		}
	}
}
