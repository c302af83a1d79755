//go:build integration

package released

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/driver"
)

// TestReleasedGoingBack finishes the return to the old server that each release began; see make/back.go.
func TestReleasedGoingBack(t *testing.T) {
	busy.Parallel(t)
	forEachArchive(t, binary.Releases, "imports-back", func(o *opened) {
		m, ctx := o.startMigration(), o.t.Context()
		o.program.Env = append(o.program.Env, driver.Credentials(ServerAccessKey, ServerSecretKey, "SRC", "DST")...)
		for _, key := range []string{"edited", "erased"} {
			o.must(m.new.Put(ctx, "photos", key, account.Object{Data: []byte("latest")}))
		}
		o.must("", m.new.SetSetting(ctx, "photos", account.Tags, 2))

		code := o.exitCode("migrate", ServerURL("new"), ServerURL("old"), "--yes", "--final", "-o", "back.html",
			"--state-dir", "state")
		o.wantCode("the last pass of going back", code, 0)
		old, err := m.old.ReadBucket(ctx, "photos")
		o.must("", err)
		o.wantHistory(old, "edited", "first", "second", "latest")
		o.wantHistory(old, "erased", "public", "latest")
		want := o.must(m.new.ReadSetting(ctx, "photos", account.Tags))
		if got := old.Settings[account.Tags]; got != want {
			o.t.Errorf("the old bucket has the tags %q, want %q", got, want)
		}
	})
}

// wantHistory checks the contents of a key's versions, oldest first.
func (o *opened) wantHistory(b *account.Bucket, key string, contents ...string) {
	o.t.Helper()
	has := func(v account.Version, content string) bool {
		return v.SHA256 == fmt.Sprintf("%x", sha256.Sum256([]byte(content)))
	}
	if !slices.EqualFunc(b.Keys[key], contents, has) {
		o.t.Errorf("%s has the versions %+v, want the contents %q", key, b.Keys[key], contents)
	}
}
