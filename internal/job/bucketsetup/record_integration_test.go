//go:build integration

package bucketsetup_test

import (
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/test/account"
)

// migrating returns a rig with the bucket keys of the preset.
func migrating(t *testing.T, kind account.Kind, settings ...string) *rig {
	r := newRig(t, kind, settings...)
	b := &r.spec.Buckets
	r.job.ID, b.LateSettings, b.Existing, b.ChangedRules = "j", fsm.LateAtCutover, fsm.Ask, fsm.Ask
	return r
}

// replaceJob starts a new job, and returns the entry that the record has of the old one.
func (r *rig) replaceJob() *fsm.Writer {
	spec := r.spec
	spec.Version = fsm.SpecVersion
	spec.Source, spec.Destination = fsm.Side{URL: r.sides.Source.At.String()}, &fsm.Side{URL: r.sides.Destination.At.String()}
	text, err := job.EncodeSpec(spec)
	r.must(err)
	ends := job.LocateStored(job.Providers(), &fsm.Job{Spec: text})
	record := fsm.Destination{At: ends.Destination, Writers: []fsm.Writer{{Source: ends.Source, Bucket: r.job.Bucket}}}
	r.job = fsm.Job{ID: "j", Type: fsm.TypeCopy, BucketRecords: []fsm.Destination{record}}
	return &record.Writers[0]
}

func (r *rig) expectUndecided(want bool) {
	r.t.Helper()
	if got := r.job.Bucket.Undecided; got != want {
		r.t.Errorf("Undecided = %t with the settings %+v, want %t", got, r.job.Bucket.Settings, want)
	}
}

func TestLaterJobWithdrawsRulesUnlessTheyAreInUse(t *testing.T) {
	r := migrating(t, account.Unversioned, "policy")
	r.expect("PUT", "policy:pending")
	r.endPass(true)
	r.expect("PUT policy", "policy:adapted")
	first := r.job

	entry := r.replaceJob()
	entry.Protected = 1
	r.expect("", "policy:adapted")
	entry.Protected, r.job.Bucket = 0, nil
	r.expect("DELETE policy", "policy:pending")

	r.job = first // It still believes that its policy is installed.
	r.expect("", "policy:pending")
	r.endPass(true)
	r.expect("PUT policy", "policy:adapted")

	r.replaceJob().Bucket.CreatedBy = 1 // Someone has replaced the bucket since.
	r.expect("", "policy:same")
}

func TestExistingBucketGetsOnlyItsMissingSettings(t *testing.T) {
	r := migrating(t, account.Enabled, "cors", "tags", "policy")
	r.spec.Versions = fsm.VersionsAll
	r.must(r.CreateBucket(t.Context(), "new", account.Unversioned))
	r.must(r.SetSetting(t.Context(), "new", "tags", 2))
	_, err := r.S3.PutObject(t.Context(), &s3.PutObjectInput{Bucket: aws.String("new"), Key: aws.String("unversioned")})
	r.must(err)
	r.expect("", "versioning:not copied, cors:not copied, tags:not copied, policy:not copied")
	r.expectUndecided(true)

	r.spec.Buckets.Existing = fsm.ExistingConfigure
	r.expect("PUT cors", "versioning:not copied, cors:copied, tags:not copied, policy:pending")
	r.expectUndecided(false)
	r.endPass(true)
	r.expect("PUT policy", "versioning:not copied, cors:copied, tags:not copied, policy:adapted")
	r.spec.Buckets.Existing = fsm.Ask
	r.replaceJob()
	r.expect("DELETE policy", "versioning:not copied, cors:copied, tags:not copied, policy:pending")
}

func TestWriteFreezeIsNotInstalledUnasked(t *testing.T) {
	const freeze = `{"Version":"2012-10-17","Statement":[` +
		`{"Effect":"Deny","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::old/*"}]}`
	r := migrating(t, account.Unversioned, "policy")
	r.expect("PUT", "policy:pending")
	earlier := r.job.Bucket.Settings[0].Due
	_, err := r.S3.PutBucketPolicy(t.Context(), &s3.PutBucketPolicyInput{Bucket: aws.String("old"), Policy: aws.String(freeze)})
	r.must(err)
	r.replaceJob()
	r.expect("", "policy:not copied")
	r.endPass(true)
	r.expect("", "policy:not copied")
	r.expectUndecided(true)

	r.spec.Buckets.ChangedRules = fsm.RulesRevert
	r.endPass(true)
	r.expect("PUT policy", "policy:adapted")
	if got := r.job.Bucket.Settings[0].Digest; got != earlier {
		t.Errorf("the installed policy has the digest %s, want %s of the earlier one", got, earlier)
	}
	r.spec.Buckets.ChangedRules, r.job.Guard = fsm.Ask, &fsm.Guard{Since: 1}
	r.expect("", "policy:adapted")
	r.expectUndecided(false)
}

func TestOutdatedRuleHasARemedy(t *testing.T) {
	r := migrating(t, account.Locked, "object_lock", "retention")
	r.expect("PUT", "object_lock:copied, retention:pending")
	r.endPass(true)
	r.expect("PUT object-lock", "object_lock:copied, retention:copied")
	r.job.Guard = &fsm.Guard{Since: 1}
	r.must(r.SetSetting(t.Context(), "old", "retention", 2))
	r.expectError("", "run brigade ctl edit j --set buckets.changed_rules=ignore")
	r.spec.Buckets.ChangedRules = fsm.RulesIgnore
	r.expect("", "object_lock:copied, retention:not copied")
}
