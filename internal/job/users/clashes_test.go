package users

import (
	"testing"
	"time"
)

var (
	existing    = nameUse{exists: true}
	interrupted = nameUse{exists: true, pending: true}
)

func TestJudgeKey(t *testing.T) {
	user, account, off := key{}, key{Parent: "app"}, key{Parent: "app", Disabled: true}
	placeholder, expiring := key{Parent: "app", secret: "random"}, key{Expires: time.Unix(1, 0)}
	for name, c := range map[string]struct {
		want, got key
		use       nameUse
		verdict   verdict
	}{
		"new":                           {user, key{}, nameUse{}, needsWrite},
		"new, with orphaned policies":   {user, key{}, nameUse{hasPolicies: true}, hasOrphans},
		"new, with orphaned keys":       {user, key{}, nameUse{ownsKeys: true}, hasOrphans},
		"identical, with its own keys":  {user, user, nameUse{exists: true, ownsKeys: true}, needsNothing},
		"other secret":                  {user, key{secret: "x"}, existing, otherSecret},
		"other status":                  {user, key{Disabled: true}, existing, otherRights},
		"other policies":                {user, key{Policies: []string{"p"}}, existing, otherRights},
		"other own policy":              {account, key{Parent: "app", Inline: "{}"}, existing, otherRights},
		"other owner":                   {account, key{Parent: "root"}, existing, otherRights},
		"expires earlier":               {user, expiring, existing, otherRights},
		"expires later":                 {expiring, user, existing, expiresLater},
		"half-written user":             {user, key{Disabled: true}, interrupted, needsWrite},
		"interrupted, found an account": {user, account, interrupted, otherRights},
		"interrupted, found a user":     {account, user, interrupted, otherRights},
		"half-written disabled account": {off, placeholder, interrupted, needsWrite},
		"finished disabled account":     {off, off, interrupted, needsNothing},
		"someone else's account":        {off, placeholder, existing, otherSecret},
		"interrupted, other secret":     {account, placeholder, interrupted, otherSecret},
	} {
		if got := judgeKey(c.want, c.got, c.use, true); got != c.verdict {
			t.Errorf("%s: judgeKey() = %d, want %d", name, got, c.verdict)
		}
	}
	if got := judgeKey(user, user, existing, false); got != otherRights {
		t.Errorf("judgeKey() with other groups = %d, want %d", got, otherRights)
	}
}

func TestJudgeGroup(t *testing.T) {
	with := func(members ...string) group { return group{Members: members, Policies: []string{"p"}} }
	source, carried := with("app", "excluded"), with("app")
	for name, c := range map[string]struct {
		want, got group
		use       nameUse
		verdict   verdict
	}{
		"new":                           {carried, group{}, nameUse{}, needsWrite},
		"new and empty":                 {with(), group{}, nameUse{}, needsWrite},
		"new, with orphaned policies":   {carried, group{}, nameUse{hasPolicies: true}, otherGroup},
		"empty, and exists":             {with(), with("eve"), existing, isOmitted},
		"empty, with orphaned policies": {with(), group{}, nameUse{hasPolicies: true}, isOmitted},
		"empty, with an owner's name":   {with(), group{}, nameUse{ownsKeys: true}, isOmitted},
		"identical":                     {carried, carried, existing, needsNothing},
		"named like an LDAP user":       {carried, carried, nameUse{exists: true, hasPolicies: true}, needsNothing},
		"has an excluded member":        {carried, source, existing, needsNothing},
		"lacks a member":                {carried, with(), existing, needsWrite},
		"differs only in members":       {carried, with("app", "eve"), existing, otherGroup},
		"differs only in policies":      {carried, group{Members: carried.Members}, existing, otherGroup},
		"differs only in status":        {carried, group{true, carried.Members, carried.Policies}, existing, otherGroup},
		"half-written":                  {carried, group{Members: carried.Members}, interrupted, needsWrite},
		"interrupted, other members":    {carried, with("eve"), interrupted, otherGroup},
	} {
		if got := judgeGroup(source, c.want, c.got, c.use); got != c.verdict {
			t.Errorf("%s: judgeGroup() = %d, want %d", name, got, c.verdict)
		}
	}
}

func TestJudgePolicy(t *testing.T) {
	for name, c := range map[string]struct {
		got            policy
		used, dangling bool
		verdict        verdict
	}{
		"new":                     {"", true, false, needsWrite},
		"identical":               {"wanted", true, false, needsNothing},
		"differs":                 {"other", true, false, otherStatements},
		"differs, but is unused":  {"other", false, false, needsNothing},
		"attached":                {"", true, true, attachedToOthers},
		"attached, but is unused": {"", false, true, needsNothing},
	} {
		if got := judgePolicy("wanted", c.got, c.used, c.dangling); got != c.verdict {
			t.Errorf("%s: judgePolicy() = %d, want %d", name, got, c.verdict)
		}
	}
}

func TestGroupOfTheDestinationIsNeverOverwritten(t *testing.T) {
	write := []string{"write"}
	existsAs := func(g group) func(*scene) {
		return func(s *scene) {
			s.dst.addUser("eve")
			s.src.Groups["team"], s.dst.Groups["team"] = group{Members: []string{"app"}, Policies: write}, g
		}
	}
	checkInstall(t, []installCase{
		{"same policies", existsAs(group{Policies: write}), "app eve", "", ""},
		{"other members", existsAs(group{Members: []string{"eve"}, Policies: write}), "eve", "group team", ""},
		{"other policies", existsAs(group{}), "eve", "group team", ""},
		{"written by an interrupted attempt", func(s *scene) {
			existsAs(group{})(s)
			s.Stored.Pending = digest("group", "team")
		}, "app eve", "", ""},
		{"all members excluded", func(s *scene) {
			existsAs(group{})(s)
			s.Spec.UsersExclude = "app"
		}, "eve", "", "excluded"},
	})
}

func TestClashesStopTheInstallation(t *testing.T) {
	removeAfterRehearsal := func(s *scene) {
		s.install()
		delete(s.src.Keys, "app")
	}
	checkInstall(t, []installCase{
		{"repeated", (*scene).install, "app", "", ""},
		{"other secret", func(s *scene) { s.dst.Keys["app"] = key{secret: "x"} }, "app", "key app (another secret)", ""},
		{"orphaned key", func(s *scene) { s.dst.addAccount("app") }, "svc", "the name has policies or keys", ""},
		{"other policy", func(s *scene) { s.dst.Policies["write"] = allow("s3:*", "*") }, "", "other statements", ""},
		{"dangling policy", func(s *scene) { s.dst.Keys["eve"] = s.src.Keys["app"] }, "eve", "attached to others", ""},
		{"other groups", func(s *scene) {
			s.install()
			s.dst.Groups["admins"] = group{Members: []string{"app"}}
		}, "app", "other rights", ""},
		{"later expiry", func(s *scene) {
			s.dst.addUser("app")
			s.dst.addAccount("app")
			s.src.addAccount("app", expiresIn(time.Hour))
		}, "app svc", "later or never", ""},
		{"removed", removeAfterRehearsal, "app", "key app (removed at the source)", ""},
		{"removed and disabled", func(s *scene) {
			removeAfterRehearsal(s)
			s.dst.edit("app", disable)
		}, "", "", ""},
		{"removed and excluded", func(s *scene) {
			removeAfterRehearsal(s)
			s.Spec.UsersExclude = "app"
		}, "app", "", ""},
		{"removed after the switch", func(s *scene) {
			removeAfterRehearsal(s)
			s.Switched = true
		}, "app", "", "differing since the switch"},
		{"equal after the switch", func(s *scene) {
			s.install()
			s.Switched = true
		}, "app", "", ""},
	})
}
