//go:build integration

package bucketsetup_test

import (
	"net/http"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/test/account"
)

func TestLateSettingsWaitForTheLastPass(t *testing.T) {
	r := newRig(t, account.Locked, "object_lock", "cors", "retention", "policy")
	const (
		pending = "object_lock:copied, cors:copied, retention:pending, policy:pending"
		done    = "object_lock:copied, cors:copied, retention:copied, policy:adapted"
	)
	r.expect("PUT, PUT cors", pending)
	r.endPass(false)
	r.expect("", pending)
	r.expect("", pending)
	r.endPass(true)
	r.crashAt = fsm.StageClosed
	r.expectError("PUT object-lock, PUT policy", "crashed")
	r.expect("", done)
	r.expect("", done)
}

func TestSettingsFollowTheSourceUntilTheyAreChangedAtTheDestination(t *testing.T) {
	r := newRig(t, account.Unversioned, "cors", "tags")
	r.expect("PUT, PUT cors, PUT tagging", "cors:copied, tags:copied")
	r.must(r.SetSetting(t.Context(), "old", "tags", 2))
	_, err := r.S3.DeleteBucketCors(t.Context(), &s3.DeleteBucketCorsInput{Bucket: aws.String("old")})
	r.must(err)
	r.expect("DELETE cors, PUT tagging", "tags:copied")
	r.must(r.SetSetting(t.Context(), "new", "tags", 3))
	r.expect("", "tags:not copied")
	r.must(r.SetSetting(t.Context(), "old", "tags", 4))
	r.expect("", "tags:not copied")
}

func TestRuleWrittenBeforeACrashIsWithdrawn(t *testing.T) {
	r := newRig(t, account.Unversioned, "policy")
	r.spec.Buckets.LateSettings = fsm.LateAtCutover
	r.expect("PUT", "policy:pending")
	r.endPass(true)
	r.crashAt = fsm.StageClosed
	r.expectError("PUT policy", "crashed")
	_, err := r.S3.DeleteBucketPolicy(t.Context(), &s3.DeleteBucketPolicyInput{Bucket: aws.String("old")})
	r.must(err)
	r.job.Bucket.Stage = fsm.StageReady
	r.once("GET policy", func(w http.ResponseWriter, req *http.Request) { // It is read twice.
		r.once("GET policy", refuse(http.StatusForbidden, "AccessDenied"))
		refuse(http.StatusForbidden, "AccessDenied")(w, req)
	})
	r.spec.Buckets.Settings = []string{"cors"}
	r.expectError("", "may be out of date")
	r.once("DELETE policy", refuse(http.StatusForbidden, "AccessDenied"))
	r.expectError("DELETE policy", "cannot remove the policy")
	r.expect("DELETE policy", "")
}

func TestOnlyDeniedSettingsAreSentAgain(t *testing.T) {
	r := newRig(t, account.Unversioned, "cors", "tags")
	r.once("PUT cors", refuse(http.StatusNotImplemented, "NotImplemented"))
	r.once("PUT tagging", refuse(http.StatusForbidden, "AccessDenied"))
	r.expect("PUT, PUT cors, PUT tagging", "cors:not copied, tags:not copied")
	r.expect("PUT tagging", "cors:not copied, tags:copied")
}

func TestRejectedPolicyIsSentAgain(t *testing.T) {
	r := newRig(t, account.Unversioned, "policy")
	r.expect("PUT", "policy:pending")
	malformed := refuse(http.StatusBadRequest, "MalformedPolicy") // A principal does not exist yet.
	r.once("PUT policy", func(w http.ResponseWriter, req *http.Request) {
		r.once("PUT policy", malformed) // The second request has the other spelling of "*".
		malformed(w, req)
	})
	r.endPass(true)
	r.expect("PUT policy, PUT policy", "policy:not copied")
	r.expect("", "policy:pending")
	r.endPass(true)
	r.expect("PUT policy", "policy:adapted")
}

func TestAlteredPolicyIsRemoved(t *testing.T) {
	r := newRig(t, account.Unversioned, "policy")
	r.expect("PUT", "policy:pending")
	r.once("PUT policy", func(http.ResponseWriter, *http.Request) {
		if err := r.SetSetting(t.Context(), "new", "policy", 2); err != nil {
			t.Error(err)
		}
	})
	r.endPass(true)
	r.expect("PUT policy, DELETE policy", "policy:not copied")
}

func TestRulesAreNotCopiedToAnotherPrefix(t *testing.T) {
	r := newRig(t, account.Unversioned, "policy")
	r.sides.Destination.At.Path = "moved/"
	r.expect("PUT", "policy:not copied")
	r.endPass(true)
	r.expect("", "policy:not copied")
}

func TestHistoriesGetTheSettingsThatTheyNeed(t *testing.T) {
	for kind, want := range map[account.Kind][2]string{
		account.Unversioned: {"PUT", ""},
		account.Suspended:   {"PUT, PUT versioning", "versioning:adapted"},
		account.Locked:      {"PUT", "versioning:copied, object_lock:copied"},
	} {
		r := newRig(t, kind)
		r.spec.Versions, r.spec.Preserve.ObjectLock = fsm.VersionsAll, true
		r.expect(want[0], want[1])
	}
	r := newRig(t, account.Enabled)
	r.spec.Versions = fsm.VersionsAll
	r.once("PUT versioning", refuse(http.StatusForbidden, "AccessDenied"))
	r.expectError("PUT, PUT versioning", "s3:PutBucketVersioning")
	r.expect("PUT versioning", "versioning:copied")
}

func TestVerifyJobDoesNotTakeADeniedSettingForAbsent(t *testing.T) {
	r := newRig(t, account.Unversioned)
	r.expect("PUT", "")
	r.job.Type, r.spec.Buckets.Settings = fsm.TypeVerify, account.AllSettings()
	r.once("GET policy", refuse(http.StatusForbidden, "AccessDenied"))
	r.expect("", "policy:unreadable")
}

func TestUnrequestedSettingsOfAnExistingBucketAreNamed(t *testing.T) {
	r := newRig(t, account.Locked, "policy", "cors")
	r.spec.Buckets.Settings = []string{"tags"}
	r.must(r.CreateBucket(t.Context(), "new", account.Locked))
	r.must(r.SetSetting(t.Context(), "new", "retention", 1))
	r.once("GET cors", refuse(http.StatusForbidden, "AccessDenied"))
	r.expect("", "cors:not copied, retention:destination only, policy:not copied")
}

func TestAppliedChangesDoNotDisownTheBucket(t *testing.T) {
	r := newRig(t, account.Unversioned, "policy")
	r.expect("PUT", "policy:pending")
	r.job.Bucket.CreatedBy, r.job.Followed = 1, 1 // The write has changed the bucket's time.
	r.expect("", "policy:pending")
}
