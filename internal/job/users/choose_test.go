package users

import (
	"context"
	"maps"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestIdentitiesThatStayBehind(t *testing.T) {
	excludes := func(name string) func(*scene) {
		return func(s *scene) {
			s.src.addAccount("app")
			s.Spec.UsersExclude = name
		}
	}
	checkInstall(t, []installCase{
		{"excluded key", excludes("svc"), "app", "", "svc (key of app): excluded"},
		{"excluded owner", excludes("other,app"), "", "", "svc (key of app): excluded"},
		{"carried by an admin", func(s *scene) {
			s.dst.addUser("app")
			s.Spec.UsersExclude = "app"
		}, "app", "", ""},
		{"excluded, with another secret", func(s *scene) { s.dst.Keys["app"], s.Spec.UsersExclude = key{}, "app" }, "app", "", "excluded"},
		{"existing keys are compared", func(s *scene) { s.dst.Keys["app"] = key{secret: secretMark} }, "app", "other rights", ""},
		{"site replication", func(s *scene) { s.src.Keys[siteReplicator] = key{Parent: "root"} }, "app", "", "site replication"},
		{"external owner", func(s *scene) { s.src.addAccount("uid=a", disable) }, "app", "", "LDAP"},
		{"owned by a key", func(s *scene) {
			s.src.addAccount("app")
			s.src.Keys["sub"] = key{Parent: "svc"}
		}, "app svc", "", "sub (key of svc): its owner"},
		{"disabled", func(s *scene) {
			s.src.addAccount("app", disable)
			s.src.Keys["top"] = key{Parent: "root", secret: secretMark}
		}, "app top", "", "an import would enable it"},
		{"disabled key of root", func(s *scene) { s.src.addAccount("root", disable) }, "app", "", ""},
		{"disabled key of root, as a user", func(s *scene) {
			s.src.addAccount("root", disable)
			s.signInAsUser()
		}, "app job", "", "an import would enable it"},
		{"disabled after a rehearsal", func(s *scene) {
			s.src.addAccount("app")
			s.install()
			s.src.edit("svc", disable)
		}, "app svc", "key svc (other rights", ""},
		{"expires soon", func(s *scene) { s.src.addAccount("app", expiresIn(19*time.Minute)) }, "app", "", "expires within minutes"},
	})
}

func TestRevokedWriteAccessNeedsADecision(t *testing.T) {
	revoked := func(choice string, revoke func(*scene)) func(*scene) {
		return func(s *scene) {
			s.survey()
			revoke(s)
			s.Spec.UsersRevoked = choice
		}
	}
	disabled, removed := func(s *scene) { s.src.edit("app", disable) }, func(s *scene) { clear(s.src.Keys) }
	checkInstall(t, []installCase{
		{"disabled", revoked("", disabled), "", "earlier rights: app (write)", ""},
		{"disabled, keep", revoked(fsm.RevokedKeep, disabled), "", "", ""},
		{"disabled, restore", revoked(fsm.RevokedRestore, disabled), "app", "", ""},
		{"removed", revoked("", removed), "", "lost write access", "removed at the source"},
		{"removed, restore", revoked(fsm.RevokedRestore, removed), "", "", "removed at the source"},
		{"disabled service account", func(s *scene) {
			s.src.addAccount("app")
			s.survey()
			s.src.edit("svc", disable)
		}, "", "earlier rights: svc", "an import would enable it"},
	})
	s := newScene(t)
	revoked(fsm.RevokedRestore, disabled)(s)
	s.survey()
	checkPart(t, "Restored", s.Stored.Restored, "app")
}

func TestKeysMustNotReachOtherBuckets(t *testing.T) {
	checkInstall(t, []installCase{
		{"another bucket", (*scene).share, "", "app (payroll)", ""},
		{"out of reach", func(s *scene) { s.otherBuckets = []store.Bucket{{Name: "logs"}} }, "app", "", ""},
		{"renamed", func(s *scene) { s.Buckets[0].Source = "images" }, "", "images becomes photos", ""},
		{"accepted", func(s *scene) {
			s.share()
			s.Spec.UsersOtherBuckets = true
		}, "app", "", ""},
		{"unknown buckets", func(s *scene) {
			s.ListBuckets = func(context.Context) ([]store.Bucket, error) { return nil, errDenied }
		}, "", "cannot list", ""},
		{"no new keys", func(s *scene) {
			s.install()
			s.ListBuckets = func(context.Context) ([]store.Bucket, error) { return nil, errDenied }
		}, "app", "", ""},
	})
}

func TestKeysThatOnlyTheDestinationHasAreListed(t *testing.T) {
	s := newScene(t)
	for _, name := range []string{"app", "eve", "excluded", "carried"} {
		s.dst.addUser(name)
	}
	maps.Copy(s.dst.Keys, map[string]key{
		"idle": {}, "of-root": {Parent: "root"}, "off": {Parent: "root", Disabled: true}, "of-excluded": {Parent: "excluded"},
	})
	s.Spec.UsersExclude, s.Stored.Created = "excluded", digest("key", "carried")
	s.survey()
	if want := "eve (write), of-root (key of root)"; s.Stored.Extra != want {
		t.Errorf("Survey().Extra = %q, want %q", s.Stored.Extra, want)
	}
}
