package leftbehind

import (
	"slices"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// The kinds of Risk. Signed reports store them.
const (
	RiskOwnPolicy        = "own_policy"        // the destination is public under another policy than the source's
	RiskRetainedPublic   = "retained_public"   // a public destination holds data that the source no longer has
	RiskOwnExpiry        = "own_expiry"        // the destination expires objects by other rules than the source's
	RiskOwnRetention     = "own_retention"     // the destination has a stricter default retention
	RiskPolicyWithheld   = "policy_withheld"   // the destination lacks the policy because of retained data
	RiskPublicACL        = "public_acl"        // the source is public by its ACL, and the destination is private
	RiskRetainedVersions = "retained_versions" // only the destination has some versions
	RiskVanished         = "buckets_vanished"  // the source no longer has the bucket
)

// Risk is a way in which the destination exposes, deletes, locks or keeps more than the source does, or
// in which public reads fail there.
type Risk struct {
	Kind    string
	Buckets []string // their names at the source; "" stands for a source without a bucket
}

// RisksOf returns the risks among the entries that Of returns, the gravest first.
func RisksOf(job *fsm.Job, children []*fsm.Job) []Risk {
	spec, buckets := gather(job, children)
	return risks(spec, buckets)
}

func risks(spec *fsm.Spec, buckets []Facts) (all []Risk) {
	found := map[string][]string{}
	for i := range buckets {
		for kind, applies := range build(spec, &buckets[i]).risks() {
			if applies {
				found[kind] = append(found[kind], buckets[i].Bucket)
			}
		}
	}
	for _, kind := range []string{
		RiskOwnPolicy, RiskRetainedPublic, RiskOwnExpiry, RiskOwnRetention, RiskPolicyWithheld, RiskPublicACL,
		RiskRetainedVersions, RiskVanished,
	} {
		if len(found[kind]) > 0 {
			all = append(all, Risk{kind, found[kind]})
		}
	}
	return all
}

// risks maps each kind of Risk to whether the bucket has it.
func (b *builder) risks() map[string]bool {
	var source, destination fsm.BucketFacts
	if b.Survey != nil {
		source, destination = b.Survey.Source, b.Survey.Destination
	}
	// The survey precedes the pass, so it may show a rule that the job has since replaced or removed.
	unlike := func(name string) bool {
		return slices.ContainsFunc(b.entries, func(e client.Leftover) bool {
			return e.Code == "bucket."+name && e.Cause != CauseAdapted && e.Cause != CauseDeniesWrites
		})
	}
	for _, s := range b.Settings {
		if cause, _ := causeOf(s); s.Name == fsm.SettingPolicy && s.Digest == "" && cause == CauseCoversRetained {
			destination.Public = false // Only a bucket without a policy has that outcome.
		}
	}
	stricter := destination.RetentionDays > source.RetentionDays ||
		destination.RetentionMode == "COMPLIANCE" && source.RetentionMode != "COMPLIANCE"
	return map[string]bool{
		RiskOwnPolicy:      destination.Public && unlike(fsm.SettingPolicy),
		RiskRetainedPublic: destination.Public && b.Retained.Any(),
		RiskOwnExpiry:      destination.Expires && unlike(fsm.SettingLifecycle),
		RiskOwnRetention:   stricter && unlike(fsm.SettingRetention),
		RiskPolicyWithheld: HasCause(b.entries, CauseCoversRetained),
		RiskPublicACL: slices.ContainsFunc(b.entries, func(e client.Leftover) bool {
			return e.Code == CodePublicACL && e.Cause == CauseManual
		}),
		RiskRetainedVersions: b.Retained.Versions > 0,
		RiskVanished:         b.Vanished,
	}
}
