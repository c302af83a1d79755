package users

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestGainOfARootKey(t *testing.T) {
	empty := surroundings{root: rootUser{name: "root"}}
	shared, staffed, renamed := empty, empty, empty
	shared.otherBuckets = []store.Bucket{{Name: "payroll"}}
	staffed.otherKeys = true
	renamed.migrated = []fsm.BucketPair{{Source: "a", Destination: "b"}}
	otherRoot := surroundings{root: rootUser{name: "admin"}}
	for _, c := range []struct {
		around surroundings
		inline policy
		want   string
	}{
		{empty, "", ""},
		{otherRoot, "", ""},
		{shared, "", "payroll"},
		{shared, allow("s3:GetObject", "p*"), "payroll"},
		{shared, allow("s3:*", "${aws:username}/*"), "payroll"},
		{shared, allow("s3:*", "photos/*"), ""},
		{staffed, "", "users"},
		{staffed, allow("admin:CreateUser", "a"), "users"},
		{staffed, allow("*", "a"), "users"},
		{staffed, allow("s3:*", "*"), ""},
		{staffed, rule("Deny", "admin:*", "*", ""), ""},
		{renamed, allow("s3:*", "b/*"), "a becomes b"},
		{renamed, "", ""},
		{otherRoot, allow("s3:*", "home/${aws:username}/*"), "name"},
		{empty, allow("s3:*", "home/${aws:username}/*"), ""},
	} {
		got := c.around.gain(key{Parent: "root", OfRoot: true, Inline: c.inline})
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("gain(%s) in %+v = %q, want %q", c.inline, c.around, got, c.want)
		}
	}
}

func TestMayBeRoot(t *testing.T) {
	d := &directory{Keys: map[string]key{"app": {}}, federated: map[string]bool{"openid": true}}
	for name, want := range map[string]bool{"admin": true, "": false, "app": false, "openid": false, "uid=a,dc=b": false} {
		if got := d.mayBeRoot(name); got != want {
			t.Errorf("mayBeRoot(%q) = %v, want %v", name, got, want)
		}
	}
}

func TestKeysOfRoot(t *testing.T) {
	with := func(steps ...func(*scene)) func(*scene) {
		return func(s *scene) {
			clear(s.src.Keys)
			s.src.addAccount("root")
			for _, step := range steps {
				step(s)
			}
		}
	}
	shared, asUser := (*scene).share, (*scene).signInAsUser
	carry := func(s *scene) { s.Spec.UsersRootKeys = fsm.RootKeysCarry }
	leave := func(s *scene) { s.Spec.UsersRootKeys = fsm.RootKeysLeave }
	otherRoot := func(s *scene) { s.dst.root, s.dst.self = "admin", "admin" }
	disabled := func(s *scene) { s.src.edit("svc", disable) }
	limited := func(s *scene) { s.dst.addAccount("root", func(k *key) { k.Inline = allow("s3:*", "photos/*") }) }
	checkInstall(t, []installCase{
		{"no gain", with(), "svc", "", ""},
		{"another root", with(otherRoot), "svc", "", ""},
		{"gains a bucket", with(shared), "", "svc (bucket payroll)", ""},
		{"gains users", with(asUser), "job", "control of the destination's own users", ""},
		{"only carried users", with(func(s *scene) {
			s.src.addUser("app")
			s.dst.addUser("app")
		}), "app svc", "", ""},
		{"carry", with(shared, carry), "svc", "", ""},
		{"leave", with(shared, leave), "", "", "it would gain"},
		{"leave without a gain", with(leave), "svc", "", ""},
		{"disabled", with(shared, disabled), "", "", "it would gain"},
		{"after the switch", with(shared, func(s *scene) { s.Switched = true }), "", "", "it would gain"},
		{"unknown root", with(otherRoot, asUser, carry), "job", "root user is unknown", ""},
		{"unknown root, leave", with(otherRoot, asUser, leave), "job", "", "root user is unknown"},
		{"a user has the name of root", with(otherRoot, asUser, carry, func(s *scene) { s.dst.addUser("root") }), "job root", "root user is unknown", ""},
		{"root among former owners", with(asUser, carry, func(s *scene) { s.dst.Keys["old"] = key{Parent: "gone"} }), "job old svc", "", ""},
		{"already carried", with((*scene).install, shared), "svc", "", ""},
		{"carried by an admin, and verified", with(func(s *scene) {
			s.dst.addAccount("root")
			s.dst.readOnly = true
		}), "svc", "other access", ""},
		{"limited by an admin", with(shared, limited), "svc", "", ""},
		{"limited, but enabled", with(limited, disabled), "svc", "other rights", ""},
		{"changed after a rehearsal", with((*scene).install, limited), "svc", "other rights", ""},
		{"root is excluded", with(func(s *scene) { s.Spec.UsersExclude, s.dst.failures["accountinfo"] = "root", errDenied }), "", "", "excluded"},
		{"of an earlier root", with(func(s *scene) { s.src.addAccount("gone") }), "", "", "cannot sign in"},
		{"no keys of root", func(s *scene) {
			clear(s.src.Keys)
			s.src.failures["accountinfo"], s.dst.failures["accountinfo"] = errDenied, errDenied
		}, "", "", ""},
	})
}

func TestNotActionMayAdminister(t *testing.T) {
	if p := policy(`{"Statement":[{"Effect":"Allow","NotAction":["s3:PutObject"]}]}`); !mayAdminister(p) {
		t.Errorf("mayAdminister(%s) = false, want true", p)
	}
}
