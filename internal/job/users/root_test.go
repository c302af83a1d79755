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
