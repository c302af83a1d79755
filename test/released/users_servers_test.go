//go:build integration

package released

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/servers"
)

// TestReleasedUsers finishes the migration with users that each release began; see make/users.go.
// The job must remember that the disabled user could write.
func TestReleasedUsers(t *testing.T) {
	busy.Parallel(t)
	forEachArchive(t, binary.Releases, "users", func(o *opened) {
		o.startMinIO("old")
		to := o.startMinIO("new")
		o.program.Env = append(o.program.Env, driver.Credentials(ServerAccessKey, ServerSecretKey, "SRC", "DST")...)
		final := []string{"migrate", ServerURL("old"), ServerURL("new"), "--users", "--yes", "--final", "--state-dir", "state"}
		app := account.New(&servers.S3Server{URL: to.URL, Region: to.Region, AccessKey: "app", SecretKey: UserSecretKey})
		write := func() error {
			_, err := app.Put(o.t.Context(), "photos", "b", account.Object{Data: []byte("b")})
			return err
		}

		if code := o.exitCode(append(final, "-o", "undecided.html")...); code == 0 || write() == nil {
			o.t.Errorf("migrate --final exited with %d, want it to fail and to give the disabled user no access", code)
		}
		code := o.exitCode(append(final, "-o", "restored.html", "--set", "migration.users_revoked=restore")...)
		o.wantCode("migrate --final that restores access", code, 0)
		if err := write(); err != nil {
			o.t.Errorf("the restored user's write to the destination failed: %v", err)
		}
	})
}

func (o *opened) startMinIO(name string) *servers.S3Server {
	o.t.Helper()
	server, err := o.store.StartMinIO(o.dir, name)
	o.must("", err)
	o.t.Cleanup(func() { server.Stop() })
	return server
}

// TestReleasedRemovals goes back after each release's switch; see make/removals.go. That must not revive
// the user that the old server has removed.
func TestReleasedRemovals(t *testing.T) {
	busy.Parallel(t)
	forEachArchive(t, binary.Releases, "imports-removals", func(o *opened) {
		old := o.startMinIO("old")
		o.startMinIO("new")
		o.program.Env = append(o.program.Env, driver.Credentials(ServerAccessKey, ServerSecretKey, "SRC", "DST")...)
		back := []string{"migrate", ServerURL("new"), ServerURL("old"), "--users", "--yes", "--final", "--state-dir", "state"}
		app := account.New(&servers.S3Server{URL: old.URL, Region: old.Region, AccessKey: "app", SecretKey: UserSecretKey})
		write := func() error {
			_, err := app.Put(o.t.Context(), "photos", "b", account.Object{Data: []byte("b")})
			return err
		}

		if code := o.exitCode(append(back, "-o", "refused.html")...); code == 0 || write() == nil {
			o.t.Errorf("going back exited with %d, want it to fail and to give the removed user no access", code)
		}
		code := o.exitCode(append(back, "-o", "revived.html", "--set", "migration.users_revive=app")...)
		o.wantCode("going back with migration.users_revive", code, 0)
		if err := write(); err != nil {
			o.t.Errorf("the revived user's write to the old server failed: %v", err)
		}
	})
}
