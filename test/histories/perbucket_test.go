//go:build integration

package histories_test

import (
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/s3op"
)

var unlimited = []string{"--yes", "--set", "delete.max_share=100%"}

// history returns the entries of a key in the notation of write, with "v" for every version.
func (b bucket) history(key string) (entries string) {
	b.t.Helper()
	for _, v := range b.read().Keys[key] {
		entries += map[bool]string{true: "-", false: "v"}[v.Marker]
	}
	return entries
}

// repeatUntil runs a command until the destination has the given history of key. A pass does not
// delete an object that may be newer than the pass.
func (w *world) repeatUntil(key, want string, args []string) (output string) {
	w.Helper()
	for range 30 {
		output = w.exec(0, args...)
		if w.dst.history(key) == want {
			return output
		}
		time.Sleep(time.Second)
	}
	w.Fatalf("the history of %s is %q, want %q:\n%s", key, w.dst.history(key), want, output)
	return output
}

func (w *world) wantNoTemporaryKeys() {
	w.Helper()
	for key, history := range w.dst.read().Keys {
		if strings.Contains(key, ".brigade-") {
			w.Errorf("the destination has %s with the entries %v, want no temporary object", key, history)
		}
	}
}

func unversionedBucketIsOrdinary(w *world) {
	w.create(account.Unversioned, account.Unversioned)
	w.src.write("changed", "a")
	w.dst.write("changed", "b")
	w.dst.write("gone", "c")
	w.repeatUntil("gone", "", w.args("sync", append([]string{"--backup-dir", ".old"}, unlimited...)...))
	saved := 0
	for key := range w.dst.read().Keys {
		saved += strings.Count(key, ".old/")
	}
	if saved != 2 {
		w.Errorf("the destination has %v, want backups of the 2 objects", w.dst.read().Keys)
	}
}

func onlyDestinationHasVersioning(w *world) {
	w.create(account.Unversioned, account.Enabled)
	w.src.write("key", "a")
	w.dst.write("dir/key", "b") // Only a probe shows that dir/ is not the source.
	w.repeatUntil("dir/key", "v-", w.args("sync", unlimited...))
	w.wantNoTemporaryKeys()
	w.runReadOnly(0, "check")
}

func syncAddsOnlyMarkers(w *world) {
	w.create(account.Enabled, account.Enabled)
	w.src.write("key", "ab-c")
	w.src.write("purged", "a")
	flags := append([]string{"--update", "--backup-dir", ".old"}, unlimited...)
	w.run(0, "sync", flags...)
	w.wantEqual()
	w.src.remove("purged", 0)
	w.repeatUntil("purged", "v-", w.args("sync", flags...))
	w.runReadOnly(0, "sync", flags...)
	if keys := w.dst.read().Keys; len(keys) != 2 || len(keys["key"]) != 4 {
		w.Errorf("the destination has %v, want only key with 4 entries and purged", keys)
	}
	w.runReadOnly(4, "check")
	w.runReadOnly(0, "check", "--set", "unsupported=skip")
}

func syncUnderDefaultRetention(w *world) {
	w.create(account.Unversioned, account.Locked)
	w.src.write("key", "a")
	w.dst.write("gone", "b")
	must(w.T, w.dst.SetSetting(w.Context(), w.dst.name, account.Retention, 1))
	w.repeatUntil("gone", "v-", w.args("sync", unlimited...))
	w.wantNoTemporaryKeys()
	if n := w.proxy.Count(s3op.PutObject); n != 1 {
		w.Errorf("sync sent %d PUT requests, want only that of the copy", n)
	}
}

func passWithoutVersions(w *world) {
	w.create(account.Enabled, account.Enabled)
	w.src.write("key", "a")
	w.run(0, "copy")
	w.src.write("key", "bc")
	w.wantText(w.runReadOnly(2, "copy", "--versions", "current", "--dry-run"), "would spoil")
	w.wantText(w.runReadOnly(2, "copy", "--versions", "current"), "would spoil")

	// A job that skips what is unsupported must not fall back either.
	must(w.T, w.dst.SetVersioning(w.Context(), w.dst.name, account.Suspended))
	w.wantText(w.runReadOnly(1, "copy", "--set", "unsupported=skip"), "would spoil")
	must(w.T, w.dst.SetVersioning(w.Context(), w.dst.name, account.Enabled))
	w.run(0, "copy")
	w.wantEqual()
	w.run(0, "copy", "--versions", "current", "--restart")
}

func skipsUnsupported(w *world) {
	w.create(account.Locked, account.Unversioned)
	w.src.write("key", "ab")
	w.src.write("deleted", "a-")
	flags := append([]string{"--set", "unsupported=skip"}, locks...)
	w.wantText(w.run(0, "sync", append(flags, unlimited...)...), "older versions")
	if keys := w.dst.read().Keys; len(keys) != 1 || len(keys["key"]) != 1 {
		w.Errorf("the destination has %v, want only the current version of key", keys)
	}
	w.runReadOnly(0, "check", flags...)
}

func remoteTestLeavesNoVersions(w *world) {
	w.create(account.Unversioned, account.Locked)
	w.program.Env = append(w.program.Env, "AK="+w.dst.server.AccessKey, "SK="+w.dst.server.SecretKey)
	w.exec(0, "remote", "add", "new", "--endpoint", w.proxy.URL, "--region", w.dst.server.Region, "--access-key", "env:AK", "--secret-key", "env:SK")
	w.exec(0, "remote", "test", "new:"+w.dst.name, "--write")
	must(w.T, w.dst.SetSetting(w.Context(), w.dst.name, account.Retention, 1))
	w.wantText(w.exec(0, "remote", "test", "new:"+w.dst.name, "--write"), "default retention")
	w.wantNoTemporaryKeys()
}
