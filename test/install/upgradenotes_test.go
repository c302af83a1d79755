//go:build integration

package install_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/servers"
)

// TestCheckingAnOldMigration migrates a server with 0.6.0, lets applications use the new one, and runs
// the commands of the upgrade notes. They must find what the migration lacks, and keep what is new.
func TestCheckingAnOldMigration(t *testing.T) {
	t.Parallel()
	const notes = "reference/upgrade-notes.md"
	ctx, dir := t.Context(), t.TempDir()
	oldServer, newServer := servers.StartMinIO(t), servers.StartMinIO(t)
	src, dst := account.New(oldServer), account.New(newServer)
	put := func(c *account.Client, bucket, key, content string, o account.Object) {
		o.Data = []byte(content)
		_, err := c.Put(ctx, bucket, key, o)
		check(t, err)
	}
	read := func(c *account.Client) account.State {
		state, err := c.Read(ctx, "")
		check(t, err)
		return state
	}
	program, err := binary.Find(t.TempDir())
	check(t, err)
	check(t, os.Symlink(program, filepath.Join(dir, "brigade")))
	released, err := binary.Released(binary.Releases[2].Commit)
	check(t, err)
	shell := driver.Program{Path: "sh", Dir: dir, Env: []string{
		"HOME=" + dir, "XDG_STATE_HOME=", "XDG_CONFIG_HOME=", "PATH=" + dir + ":" + os.Getenv("PATH"), "RELEASED=" + released,
		"old_AK=" + oldServer.AccessKey, "old_SK=" + oldServer.SecretKey, "new_AK=" + newServer.AccessKey, "new_SK=" + newServer.SecretKey,
	}}
	sh := func(code int, line string) {
		t.Helper()
		got, err := shell.Run(ctx, "-c", line)
		if err != nil || got.Code != code {
			t.Fatalf("%s = %+v, %v; want exit code %d", line, got, err, code)
		}
	}

	check(t, src.CreateBucket(ctx, "photos", account.Unversioned))
	check(t, src.CreateBucket(ctx, "vault", account.Locked))
	check(t, src.SetSetting(ctx, "photos", account.Policy, 1))
	for _, key := range []string{"tagged", "lost", "stale", "updated", "removed"} {
		put(src, "photos", key, "old", account.Object{Tags: map[string]string{"team": "a"}})
	}
	put(src, "vault", "held", "old", account.Object{Lock: account.Lock{LegalHold: true}})
	for name, server := range map[string]*servers.S3Server{"old": oldServer, "new": newServer} {
		sh(0, `"$RELEASED" remote add `+name+" --endpoint "+server.URL+" --access-key env:"+name+"_AK --secret-key env:"+name+"_SK")
	}
	sh(0, `"$RELEASED" copy old: new: --id server --all-buckets --versions all`)
	check(t, src.Delete(ctx, "photos", "stale", ""))
	check(t, dst.Delete(ctx, "photos", "lost", ""))
	// The applications have switched.
	check(t, dst.Delete(ctx, "photos", "removed", ""))
	put(dst, "photos", "updated", "newer", account.Object{Tags: map[string]string{"team": "b"}})
	put(dst, "photos", "created", "newer", account.Object{})

	source, before := read(src), read(dst)
	for _, line := range commands(examples(t, notes, "1. Compare both sides")[0]) {
		sh(4, line)
	}
	wantEqual(t, "the new server after the checks", read(dst), before)
	var found []string
	for _, m := range regexp.MustCompile(`(?m)^(\w+) +photos/(\w+)`).FindAllStringSubmatch(run(t, dir, "cat", "objects.txt"), -1) {
		found = append(found, m[1]+" "+m[2])
	}
	slices.Sort(found)
	wantEqual(t, "objects.txt", found, []string{"differs updated", "extra created", "extra stale", "missing lost", "missing removed"})
	sh(0, "grep 'vault/held.*the lock.*differs' rules.txt && grep 'policy: only the source has' rules.txt")
	sh(0, "brigade ls new:photos/updated -l | grep updated")

	// The list names the updated object by mistake.
	check(t, os.WriteFile(filepath.Join(dir, "fix.list"), []byte("lost\ntagged\nupdated\n"), 0o600))
	sh(0, examples(t, notes, "3. Copy what is missing")[0])
	after := read(dst)
	for _, key := range []string{"lost", "tagged"} {
		got, want := after["photos"].Keys[key], source["photos"].Keys[key][0]
		if len(got) != 1 || got[0].SHA256 != want.SHA256 || got[0].Tags["team"] != "a" {
			t.Errorf("%s is %#v after the repair, want the content and tags of the source", key, got)
		}
		delete(after["photos"].Keys, key)
		delete(before["photos"].Keys, key)
	}
	wantEqual(t, "the other objects after the repair", after, before)
	wantEqual(t, "the old server", read(src), source)
}
