package users

import (
	"strings"
	"testing"
	"time"
)

func TestUsersStayDisabledUntilTheirRulesAreStored(t *testing.T) {
	loses := func(lose func(*memoryServer)) func(*scene) {
		return func(s *scene) {
			s.src.Groups["team"], s.src.Groups["empty"] = group{Members: []string{"app"}, Policies: []string{"write"}}, group{}
			s.dst.afterImport = func() {
				if s.dst.has("app") {
					lose(s.dst)
				}
			}
		}
	}
	losesPolicy := loses(func(d *memoryServer) { d.edit("app", func(k *key) { k.Policies = nil }) })
	checkInstall(t, []installCase{
		{"nothing lost", loses(func(*memoryServer) {}), "app", "", ""},
		{"policy of a user", losesPolicy, "", "not stored: key app", ""},
		{"membership", loses(func(d *memoryServer) { d.Groups["team"] = group{Policies: []string{"write"}} }), "", "not stored: key app", ""},
		{"policy of a group", loses(func(d *memoryServer) { d.Groups["team"] = group{Members: []string{"app"}} }), "", "not stored: group team", ""},
		{"group", loses(func(d *memoryServer) { delete(d.Groups, "empty") }), "", "not stored: group empty", ""},
		{"statements", loses(func(d *memoryServer) { d.Policies["write"] = allow("*", "*") }), "", "not stored: policy write", ""},
		{"status", loses(func(d *memoryServer) { d.edit("app", disable) }), "", "not stored: key app", ""},
		{"second attempt", func(s *scene) {
			losesPolicy(s)
			s.install()
			s.dst.afterImport = nil
		}, "app", "", ""},
	})
}

func TestInstall(t *testing.T) {
	checkInstall(t, []installCase{
		{"service account", func(s *scene) { s.src.addAccount("app", expiresIn(time.Hour)) }, "app svc", "", ""},
		{"older releases", func(s *scene) {
			s.src.addAccount("app", expiresIn(time.Hour))
			s.src.omits, s.dst.omits = "expiration", "expiration"
		}, "app svc", "", ""},
		{"disabled user", func(s *scene) { s.src.edit("app", disable) }, "", "", ""},
		{"disabled group", func(s *scene) { s.src.Groups["team"] = group{Disabled: true} }, "app", "", ""},
		{"after the switch", func(s *scene) { s.Switched = true }, "", "", "missing since the switch: app"},
		{"other access", func(s *scene) { s.dst.readOnly = true }, "app", "app (bucket photos)", ""},
		{"name of root", func(s *scene) { s.src.addUser("root") }, "", "root is the root user", ""},
		{"name of root, found by signing in", func(s *scene) {
			s.src.addUser("root")
			s.signInAsUser()
		}, "job", "root is the root user", ""},
		{"half-written user is not root", func(s *scene) {
			s.signInAsUser()
			s.dst.Keys["app"], s.Stored.Pending = key{secret: secretMark}, digest("key", "app")
		}, "app job", "", ""},
	})
}

func TestDisabledKeyIsNeverUsable(t *testing.T) {
	s := newScene(t)
	s.src.addAccount("root", disable, func(k *key) { k.Inline = allow("s3:GetObject", "photos/*") })
	s.dst.afterImport = func() {
		if s.dst.Keys["svc"].secret == secretMark {
			t.Error("an import enabled the key with its real secret, want a random one")
		}
	}
	s.install()
	if got, want := s.dst.Keys["svc"], s.src.Keys["svc"]; !got.equals(want) {
		t.Errorf("Install() stored %+v, want %+v", got, want)
	}
}

func TestSurveyTestsThePermissionsOfTheImport(t *testing.T) {
	const exported, identified = "export-iam", "export-iam, accountinfo"
	for name, c := range map[string]struct {
		prepare           func(*scene)
		requests, problem string
	}{
		"as root":            {func(s *scene) { s.src.Groups["team"] = group{} }, identified + ", import-iam", ""},
		"as a user":          {(*scene).signInAsUser, identified + ", accountinfo as app, import-iam", ""},
		"denied":             {func(s *scene) { s.dst.failures["import-iam"] = errDenied }, identified + ", import-iam", "cannot create"},
		"nothing is missing": {func(s *scene) { s.dst.addUser("app") }, exported, ""},
		"after the switch":   {func(s *scene) { s.Switched = true }, exported, ""},
		"plan": {func(s *scene) {
			s.signInAsUser()
			s.Plan = true
		}, identified, ""},
		"disabled group": {func(s *scene) {
			s.src.Groups["team"], s.dst.failures["set-group-status"] = group{Disabled: true}, errDenied
		}, identified + ", set-group-status", "cannot create"},
		"existing disabled group": {func(s *scene) {
			s.src.Groups["team"], s.dst.Groups["team"] = group{Disabled: true, Members: []string{"app"}}, group{Disabled: true}
		}, identified + ", import-iam", ""},
	} {
		s := newScene(t)
		c.prepare(s)
		s.survey()
		checkPart(t, name+": Problem", s.Stored.Problem, c.problem)
		if got := strings.Join(s.dst.requests, ", "); got != c.requests {
			t.Errorf("%s: Survey() sent %q, want %q", name, got, c.requests)
		}
	}
}

func TestDifference(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(*scene, *key)
		want    string
	}{
		"same":                      {func(*scene, *key) {}, ""},
		"rejected":                  {func(s *scene, _ *key) { clear(s.dst.Keys) }, "rejected"},
		"accepted":                  {func(_ *scene, k *key) { k.Disabled = true }, "accepted although disabled"},
		"expired":                   {func(s *scene, k *key) { s.dst.Keys, k.Expires = nil, time.Now() }, ""},
		"expires later":             {func(s *scene, k *key) { s.dst.Keys, k.Expires = nil, time.Now().Add(time.Hour) }, "rejected"},
		"restored":                  {func(s *scene, _ *key) { s.src.edit("app", disable) }, ""},
		"renamed":                   {func(s *scene, _ *key) { s.Buckets[0].Destination = "new" }, "bucket new"},
		"renamed, and accepted":     {func(s *scene, _ *key) { s.Buckets[0].Destination, s.Spec.UsersOtherBuckets = "new", true }, ""},
		"only renaming is accepted": {func(s *scene, _ *key) { s.dst.readOnly, s.Spec.UsersOtherBuckets = true, true }, "bucket photos"},
	} {
		s := newScene(t)
		s.dst.addUser("app")
		want, k := s.src.clone(), s.src.Keys["app"]
		c.prepare(s, &k)
		got, err := (&comparison{Config: s.Config, want: want, source: s.src.directory}).difference(t.Context(), "app", k)
		if got != c.want || err != nil {
			t.Errorf("%s: difference() = %q, %v, want %q", name, got, err, c.want)
		}
	}
}
