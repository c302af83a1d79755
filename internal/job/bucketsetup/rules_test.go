package bucketsetup

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/bucketsetup/setting"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	objectLock    = "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>"
	expireCurrent = "<Expiration><Days>30</Days></Expiration>"
	expireOld     = "<NoncurrentVersionExpiration><NoncurrentDays>30</NoncurrentDays></NoncurrentVersionExpiration>"
	expireTagged  = "<Filter><Tag><Key>scratch</Key></Tag></Filter>" + expireCurrent
)

func (*laggingBucket) Abilities() store.Capabilities { return store.Capabilities{Tags: true} }

func (s *simulation) setLifecycle(rule string) {
	s.src.documents = map[store.BucketConfig]string{
		store.ConfigVersioning: versioning, store.ConfigObjectLock: objectLock,
		store.ConfigLifecycle: "<LifecycleConfiguration><Rule><Status>Enabled</Status>" + rule + "</Rule></LifecycleConfiguration>",
	}
}

func TestLifecycleIsWithheldIfItWouldDeleteMore(t *testing.T) {
	all := []string{fsm.SettingVersioning, fsm.SettingObjectLock, fsm.SettingLifecycle}
	for name, c := range map[string]struct {
		rule     string
		settings []string
		preserve fsm.Preserve
		pass     uint64
		want     string // a part of the reason; "" if the rule is installed
	}{
		"with locks":          {expireOld, all, fsm.Preserve{ObjectLock: true}, 1, ""},
		"without locks":       {expireOld, all, fsm.Preserve{}, 1, "locked at the source"},
		"only delete markers": {expireCurrent, all, fsm.Preserve{}, 1, ""},
		"without versioning":  {expireCurrent, all[2:], fsm.Preserve{}, 1, "for good"},
		"without tags":        {expireTagged, all, fsm.Preserve{Refresh: true}, 1, "object tags"},
		"fresh tags":          {expireTagged, all, fsm.Preserve{Tags: true}, 1, ""},
		"old tags":            {expireTagged, all, fsm.Preserve{Tags: true}, 2, "object tags"},
		"refreshed tags":      {expireTagged, all, fsm.Preserve{Tags: true, Refresh: true}, 2, ""},
	} {
		simulate(t, c.settings, func(t *testing.T, s *simulation) {
			s.setLifecycle(c.rule)
			s.spec.Preserve, s.job.Pass = c.preserve, c.pass-1
			s.expect("")
			s.job.Pass++
			s.endLastPass()
			s.expect("")
			got, installed := s.job.Bucket.Settings[len(s.job.Bucket.Settings)-1], s.dst.documents[store.ConfigLifecycle] != ""
			if installed != (c.want == "") || !strings.Contains(got.Reason, c.want) {
				t.Errorf("%s: the rule is installed: %t, with %+v; want a reason with %q", name, installed, got, c.want)
			}
		})
	}
}

func TestLossesWithholdTheRulesThatNeedThem(t *testing.T) {
	for kind, rule := range map[string]string{"tag": expireTagged, "legal hold": expireOld} {
		simulate(t, []string{fsm.SettingVersioning, fsm.SettingLifecycle}, func(_ *testing.T, s *simulation) {
			s.setLifecycle(rule)
			s.spec.Preserve = fsm.Preserve{Tags: true, Refresh: true, ObjectLock: true}
			s.expect("versioning: copied, object_lock: copied, lifecycle: pending")
			s.job.Lost = map[string]int64{kind: 1}
			s.endLastPass()
			s.expect("versioning: copied, object_lock: copied, lifecycle: not copied")
		})
	}
}

func TestPassWithoutLocksDoesNotWriteUnderAnExpiryRule(t *testing.T) {
	simulate(t, []string{fsm.SettingVersioning, fsm.SettingLifecycle}, func(t *testing.T, s *simulation) {
		s.setLifecycle(expireOld)
		s.spec.Preserve.ObjectLock = true
		s.expect("")
		s.endLastPass()
		s.expect("versioning: copied, object_lock: copied, lifecycle: copied")
		s.spec.Preserve.ObjectLock = false
		if err := s.run(); err == nil || !strings.Contains(err.Error(), "could expire versions") {
			t.Errorf("Run() without locks = %v, want a refusal", err)
		}
	})
}

// policyOf returns a policy with one statement for anyone per "EFFECT ACTION RESOURCE".
func policyOf(statements ...string) string {
	var list []string
	for _, s := range statements {
		f := strings.Fields(s)
		list = append(list, fmt.Sprintf(`{"Effect":%q,"Principal":"*","Action":"s3:%s","Resource":"arn:aws:s3:::%s"}`, f[0], f[1], f[2]))
	}
	return `{"Statement":[` + strings.Join(list, ",") + "]}"
}

func TestPolicyIsWithheldIfItWouldPublishRetainedData(t *testing.T) {
	all, www, surplus := policyOf("Allow GetObject b/*"), policyOf("Allow GetObject b/www/*"), fsm.Counts{Surplus: 1}
	for name, c := range map[string]struct {
		old, policy string // old is installed by an earlier pass
		counts      fsm.Counts
		versions    string
		withheld    bool
	}{
		"surplus version":        {"", all, surplus, fsm.VersionsAll, true},
		"kept object":            {"", www, fsm.Counts{Extra: 2, Deleted: 1}, "", true},
		"deleted object":         {"", all, fsm.Counts{Extra: 1, Deleted: 1}, "", false},
		"hidden by a marker":     {"", all, fsm.Counts{Extra: 1, Deleted: 1}, fsm.VersionsAll, true},
		"an application's write": {"", all, fsm.Counts{Extra: 1, ExtraNew: 1}, "", false},
		"only versions":          {"", policyOf("Allow GetObjectVersion b/*"), surplus, "", true},
		"only writes":            {"", policyOf("Allow PutObject b/*"), surplus, "", false},
		"extended to writes":     {all, policyOf("Allow GetObject b/*", "Allow PutObject b/*"), surplus, "", false},
		"widened":                {www, all, surplus, "", true},
		"denial removed":         {policyOf("Allow GetObject b/*", "Deny * b/private/*"), all, surplus, "", true},
	} {
		simulate(t, []string{fsm.SettingPolicy}, func(t *testing.T, s *simulation) {
			s.spec.Versions = c.versions
			install := func(policy string, counts fsm.Counts) bool {
				s.src.documents[store.ConfigPolicy] = policy
				s.expect("")
				before := s.dst.documents[store.ConfigPolicy]
				s.job.Counts = counts
				s.endLastPass()
				s.expect("")
				return s.dst.documents[store.ConfigPolicy] != before
			}
			if c.old != "" {
				install(c.old, fsm.Counts{})
			}
			if installed := install(c.policy, c.counts); installed == c.withheld {
				t.Errorf("%s: the policy is installed: %t, want %t", name, installed, !c.withheld)
			}
			if c.withheld && !install(c.policy, fsm.Counts{}) {
				t.Errorf("%s: a pass without retained data left %+v, want the policy installed", name, s.job.Bucket.Settings)
			}
		})
	}
}

func TestMigrationAsksAboutRetainedVersions(t *testing.T) {
	public := policyOf("Allow GetObject b/*")
	for name, c := range map[string]struct {
		counts fsm.Counts
		asks   bool
	}{
		"none":                  {fsm.Counts{}, false},
		"deleted at the source": {fsm.Counts{Surplus: 1}, true},
	} {
		simulate(t, []string{fsm.SettingPolicy}, func(t *testing.T, s *simulation) {
			b := &s.spec.Buckets
			b.LateSettings, b.ChangedRules, b.Retained = fsm.LateAtCutover, fsm.Ask, fsm.Ask
			s.src.documents[store.ConfigPolicy] = public
			s.expect("")
			s.job.Pass = 1
			s.expect("")
			s.job.Counts, s.job.Bucket.Stage = c.counts, fsm.StageClosing
			s.expect("")
			if got := s.job.Bucket.Undecided; got != c.asks {
				t.Errorf("%s: Undecided = %t, want %t", name, got, c.asks)
			}
			if c.asks {
				b.Retained = fsm.RetainedPublish
			}
			s.endLastPass()
			s.expect("")
			if s.job.Bucket.Undecided || s.dst.documents[store.ConfigPolicy] == "" {
				t.Errorf("%s: the last pass left %+v, want the policy installed", name, s.job.Bucket)
			}
		})
	}
}

func TestPendingPolicyPredictsTheQuestionAboutRetainedData(t *testing.T) {
	for policy, want := range map[string]bool{"Allow GetObject b/*": true, "Deny GetObject b/*": false} {
		simulate(t, []string{fsm.SettingPolicy}, func(t *testing.T, s *simulation) {
			s.spec.Buckets.LateSettings, s.spec.Buckets.Retained = fsm.LateAtCutover, fsm.Ask
			s.src.documents[store.ConfigPolicy] = policyOf(policy)
			s.expect("")
			if q := leftbehind.ComingQuestion(s.spec.Buckets, s.job.Bucket.Settings); (q != nil) != want {
				t.Errorf("%s: ComingQuestion(%+v) = %v, want one: %t", policy, s.job.Bucket.Settings, q, want)
			}
		})
	}
}

func TestPassDoesNotWriteUnderAPolicyThatTheSourceHasNarrowed(t *testing.T) {
	simulate(t, []string{fsm.SettingPolicy}, func(t *testing.T, s *simulation) {
		for _, policy := range []string{policyOf("Allow GetObject b/*"), policyOf("Allow GetObject b/www/*")} {
			s.src.documents[store.ConfigPolicy] = policy
			s.expect("")
			if got := s.dst.documents[store.ConfigPolicy]; got != "" {
				t.Errorf("the pass began under the policy %s, want none", got)
			}
			s.endLastPass()
			s.expect("")
			if s.dst.documents[store.ConfigPolicy] == "" {
				t.Errorf("the pass left %+v, want the policy installed", s.job.Bucket.Settings)
			}
		}
	})
}

func TestNegatedTagConditionIsWithheldFromAnotherServer(t *testing.T) {
	policy := setting.Value{Digest: "set", Document: []byte(`{"Statement":[{"Effect":"Deny","Principal":"*","Action":"s3:GetObject",
		"Resource":"arn:aws:s3:::b/*","Condition":{"StringNotEquals":{"s3:ExistingObjectTag/public":"yes"}}}]}`)}
	for other, want := range map[bool]string{false: "", true: leftbehind.CauseServersDiffer} {
		if got := withhold(fsm.SettingPolicy, policy, conditions{scope: "b/", otherServer: other}); got != want {
			t.Errorf("withhold() with another server: %t = %q, want %q", other, got, want)
		}
	}
}

func TestRulesThatDependOnTags(t *testing.T) {
	const put, copied, withheld = "put lifecycle", "lifecycle: copied", "lifecycle: not copied*"
	withTags, refreshes := func(s *scene) { s.Spec.Preserve.Tags = true }, func(s *scene) { s.Spec.Preserve.Refresh = true }
	noTags := func(s *scene) { s.Spec.Preserve.Tags = false }
	first := do(withTags, copies(lifecycleOf(expireTagged)), begin)
	later := do(withTags, begin, finish, first)
	tagged := document{fsm.SettingPolicy, strings.Replace(publicAll.text, `"Action"`,
		`"Condition":{"StringEquals":{"s3:ExistingObjectTag/public":"yes"}},"Action"`, 1)}
	negated := document{fsm.SettingPolicy, strings.Replace(tagged.text, "Equals", "NotEquals", 1)}
	play(t, []script{
		{"before the first pass", first, "create", "lifecycle: pending*"},
		{"objects existed", do(first, func(s *scene) { s.Job.Counts.Skipped = 1 }, finish), "", withheld},
		{"begun without tags", do(first, func(s *scene) { s.Job.Bucket.Untagged = true }, finish), "", withheld},
		{"refreshed once", do(later, func(s *scene) { s.Job.RefreshesProperties = true }, finish), put, copied},
		{"losses of the previous pass", do(later, refreshes, func(s *scene) { s.Job.Lost = map[string]int64{"tag": 1} }, begin), "", "*pending*"},
		{"since", do(later, refreshes, func(s *scene) { s.Spec.Filter.Since = 1 }, finish), "", withheld},
		{"key list", do(later, refreshes, func(s *scene) { s.Spec.Filter.KeysFrom = "keys" }, finish), "", withheld},
		{"maximum age", do(later, refreshes, func(s *scene) { s.Spec.Filter.MaxAge = fsm.Age{Nanos: 1} }, finish), "", withheld},
		{"unseen objects", do(later, refreshes, func(s *scene) { s.Job.Unseen = true }, finish), "", withheld},
		{"only missing objects", do(later, refreshes, func(s *scene) { s.Spec.Compare = "missing" }, finish), "", withheld},
		{"destination without tags", do(first, func(s *scene) { s.dst.noTags = true }, finish), "", withheld},
		{"negated, on equal servers", do(withTags, func(s *scene) { s.src.software, s.dst.software = "a", "a" }, installed(negated)), "put policy", madePublic},
		{"negated, on different servers", do(withTags, func(s *scene) { s.src.software, s.dst.software = "a", "b" }, installed(negated)), "", "policy: not copied*"},
		{"the destination's own policy", do(createdByOthers, destinationHas(tagged), begin), "", ""},
		{"negated, on unknown servers", do(withTags, installed(negated)), "", "policy: not copied*"},
		{"pass without tags under a policy", do(withTags, installed(tagged), noTags, begin), "", "error: *preserve.tags=true*"},
		{"pass without a refresh", do(withTags, installed(tagged), begin), "", "warning: *"},
		{"pass without tags under a lifecycle", do(first, finish, noTags, begin), "", "warning: *"},
	})
}

func TestRulesThatDependOnVersions(t *testing.T) {
	const put, copied, withheld = "put lifecycle", "*lifecycle: copied", "*lifecycle: not copied*"
	expires, purges := copies(lifecycleOf(expireCurrent)), copies(lifecycleOf(expireOld))
	locked := do(copies(enabled), sourceHas(lockable), withLocks, purges)
	noLocks := func(s *scene) { s.Job.Survey = &fsm.Survey{NoLocks: true} }
	play(t, []script{
		{"suspended at the destination", do(copies(enabled), expires, begin, destinationHas(suspended), finish), "", withheld},
		{"suspended on both sides", do(copies(suspended), expires, begin, finish), put, copied},
		{"only versions expire", do(sourceHas(enabled), purges, begin, finish), put, copied},
		{"source's versioning is unreadable", do(sourceHas(document{enabled.name, "<Other/>"}), expires, begin, finish), "", withheld},
		{"plan with versioning", do(copies(enabled), expires, plan), "", ""},
		{"plan without versioning", do(sourceHas(enabled), expires, plan), "", withheld},
		{"locks were copied", do(locked, begin, func(s *scene) { s.Job.Survey = new(fsm.Survey) }, finish), put, copied},
		{"locks were omitted", do(locked, begin, noLocks, finish), "", withheld},
		{"omitted by the previous pass", do(locked, begin, noLocks, begin), "", "*lifecycle: pending*"},
		{"bucket without locks", do(locked, begin, destinationHas(without(lockable)), finish), "", withheld},
	})
}

func TestPolicyMustNotPublishBackups(t *testing.T) {
	saves := func(s *scene) { s.Spec.BackupDir = "old/" }
	saved := do(copies(publicAll), begin, func(s *scene) { s.Job.Bucket.SaveDirs = []string{"old/"} })
	check := func(d document) step {
		return do(createdByOthers, saves, destinationHas(d), func(s *scene) {
			warning, err := CheckSaveDirs(s.t.Context(), s.Spec, s.Destination)
			s.result = []string{fmt.Sprintf("%q %v", warning, err)}
		})
	}
	play(t, []script{
		{"covered", do(saves, installed(publicAll)), "", "policy: not copied*"},
		{"not covered", do(saves, installed(publicWWW)), "put policy", madePublic},
		{"earlier backups", do(saved, holds("a", "old/a"), finish), "", "policy: not copied*"},
		{"earlier backups are gone", do(saved, holds("a", "z"), finish), "put policy", madePublic},
		{"earlier backups in an outage", do(saved, listingFails(errOutage), finish), "", "error: *outage*"},
		{"private directory", check(publicWWW), "", `"" <nil>`},
		{"public bucket", check(publicAll), "", `"anyone can read*" <nil>`},
		{"public directory", check(document{fsm.SettingPolicy, policyOf("Allow GetObject b/old/*")}), "", `"" *private objects*`},
	})
}
