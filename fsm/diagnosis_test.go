package fsm

import (
	"strings"
	"testing"
)

func TestDiagnosisLastsAsLongAsItsReason(t *testing.T) {
	b := bucketJob(t, TypeCopy, SettingTags, JobLimits{})
	b.must(RaiseLevel{Level: DiagnosisLevel})
	expect := func(step string, c Command, want bool) {
		t.Helper()
		b.must(c)
		if got := b.job("j").Diagnosis; (got != nil) != want {
			t.Fatalf("after %s, Diagnosis = %+v; want one: %t", step, got, want)
		}
	}
	d := &Diagnosis{Codes: strings.Repeat("c", maxReason+1), Side: "source", Advice: make([]string, maxAdvice+1)}
	resume := ContinueJob{Job: "j", Nonce: testNonce}
	expect("a failed preflight", PauseJob{Job: "j", Nonce: testNonce, Reason: "denied", Diagnosis: d}, true)
	if got := b.job("j").Diagnosis; len(got.Codes) != maxReason || len(got.Advice) != maxAdvice || got.Side != "source" {
		t.Errorf("Diagnosis = %+v, want the reported one within the limits", got)
	}
	expect("resuming", resume, false)
	b.runBucketPass(false)
	plan := PlanPass{Job: "j", Nonce: testNonce, Pass: 1, Next: b.now(), Reason: "denied", Diagnosis: d}
	expect("a pass that cannot start", plan, true)
	plan.Reason, plan.Diagnosis = "", nil
	expect("planning the next pass", plan, true)
	expect("an operator's pause", PauseJob{Job: "j", Nonce: testNonce, Reason: "lunch", Class: OperatorClass}, false)
	expect("resuming the failed job", resume, true)
	expect("canceling", CancelJob{Job: "j", Nonce: testNonce}, false)
}

func TestCodesAreSentOnlyFromTheirLevel(t *testing.T) {
	bucket := Bucket{Settings: []BucketSetting{{Name: SettingPolicy, Codes: "a_code"}}}
	d := &Diagnosis{Codes: "a_code"}
	for _, level := range []int{DiagnosisLevel - 1, DiagnosisLevel} {
		for _, c := range []Command{SetBucket{Bucket: bucket.At(level)}, PauseJob{Diagnosis: d.At(level)}} {
			data, err := EncodeAt(level, c)
			if want := level == DiagnosisLevel; err != nil || strings.Contains(string(data), "a_code") != want {
				t.Errorf("EncodeAt(%d, %T) = %q, %v; want the code: %t", level, c, data, err, want)
			}
		}
	}
}
