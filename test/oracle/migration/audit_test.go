//go:build integration

package migration

import (
	"slices"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/bucketbrigade/brigade/test/account"
)

func TestAuditFindsEachDifference(t *testing.T) {
	until := time.Date(2090, time.January, 1, 0, 0, 0, 0, time.UTC)
	newBucket := func() *account.Bucket {
		latest := account.Version{SHA256: "new", Lock: account.Lock{Mode: "GOVERNANCE", RetainUntil: until, LegalHold: true}}
		return &account.Bucket{
			Settings: map[string]string{account.Versioning: "Enabled"}, Keys: map[string][]account.Version{"k": {{SHA256: "old"}, latest}},
		}
	}
	expiry := types.LifecycleRule{Status: types.ExpirationStatusEnabled, Expiration: &types.LifecycleExpiration{Days: aws.Int32(1)}}
	type bucket = *account.Bucket
	for _, c := range []struct {
		code    string
		change  func(b bucket, latest *account.Version)
		promise Promise // the promise that the change breaks; listing the code repairs only Announces
	}{
		{"object.versions", func(_ bucket, v *account.Version) { v.SHA256 = "other" }, Delivers},
		{"object.versions", func(b bucket, _ *account.Version) { b.Keys["k"] = b.Keys["k"][1:] }, Announces},
		{"object.surplus", func(b bucket, _ *account.Version) { b.Keys["k"] = append([]account.Version{{}}, b.Keys["k"]...) }, Announces},
		{"object.tags", func(_ bucket, v *account.Version) { v.Tags = map[string]string{"a": "b"} }, Announces},
		{"object.header", func(_ bucket, v *account.Version) { v.Headers.Language = "de" }, Announces},
		{"object.upload_time", func(_ bucket, v *account.Version) { v.Modified = until }, Announces},
		{"object.markers", func(b bucket, _ *account.Version) { b.Keys["dir/"] = []account.Version{{}} }, Delivers},
		{"object.redirects", func(_ bucket, v *account.Version) { v.Redirect = "/a" }, Announces},
		{"object.encryption", func(_ bucket, v *account.Version) { v.Encryption = "AES256" }, Announces},
		{"object.legal_hold", func(_ bucket, v *account.Version) { v.Lock.LegalHold = false }, Announces},
		{"object.retention", func(_ bucket, v *account.Version) { v.Lock.RetainUntil = until.Add(-time.Hour) }, Announces},
		{"bucket.notifications", func(b bucket, _ *account.Version) { b.Settings[account.Notifications] = "rule" }, Announces},
		{"bucket.retention", func(_ bucket, v *account.Version) { v.Lock.Mode = "COMPLIANCE" }, Protects},
		{"bucket.policy", func(_ bucket, v *account.Version) { v.Public = true }, Protects},
		{"bucket.lifecycle", func(b bucket, _ *account.Version) { b.Rules = []types.LifecycleRule{expiry} }, Protects},
	} {
		after := newBucket()
		c.change(after, &after.Keys["k"][1])
		for _, cause := range []string{"pending", "unsupported"} {
			breaches := Audit(Migration{
				Source: account.State{"b": newBucket()}, After: account.State{"b": after}, Leftovers: []Leftover{{c.code, cause, "b"}},
			})
			want := c.promise != Announces || cause == "pending"
			if got := slices.ContainsFunc(breaches, func(b Breach) bool { return b.Promise == c.promise }); got != want {
				t.Errorf("Audit() with %s %s has %s; want a breach of %q: %t", c.code, cause, Summary(breaches), c.promise, want)
			}
		}
	}
}
