//go:build integration

package histories_test

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/servers"
)

// contents returns each key's history in the notation of write.
func (b bucket) contents() map[string]string {
	b.t.Helper()
	letters := map[string]string{}
	for c := byte('a'); c <= 'z'; c++ {
		letters[fmt.Sprintf("%x", sha256.Sum256([]byte{c}))] = string(c)
	}
	all := map[string]string{}
	for key, history := range b.read().Keys {
		for _, v := range history {
			all[key] += map[bool]string{true: "-", false: letters[v.SHA256]}[v.Marker]
		}
	}
	return all
}

func (w *world) wantContents(want map[string]string) {
	w.Helper()
	if got := w.dst.contents(); !maps.Equal(got, want) {
		w.Fatalf("the destination has the histories %v, want %v", got, want)
	}
}

func (b bucket) writeAll(histories map[string]string) {
	for key, entries := range histories {
		b.write(key, entries)
	}
}

var final = slices.Concat([]string{"--final"}, unlimited)

// The second command has no state, as in a new container.
func markerOverAnotherWrite(w *world) {
	w.create(account.Enabled, account.Enabled)
	w.src.writeAll(map[string]string{"deleted": "a", "edited": "a", "untouched": "a"})
	w.run(0, "migrate", final...)
	w.dst.writeAll(map[string]string{"deleted": "x", "edited": "x"})
	time.Sleep(account.ClockError) // The deletion must be visibly newer than the write.
	w.src.writeAll(map[string]string{"deleted": "-", "untouched": "-"})
	anew := slices.Concat(unlimited, []string{"-v", "--state-dir", w.TempDir()})
	for range 2 {
		w.wantText(w.run(4, "migrate", anew...), "2 in conflict")
		w.wantContents(map[string]string{"deleted": "ax", "edited": "ax", "untouched": "a-"})
	}

	w.dst.remove("edited", 1)
	if output := w.run(0, "migrate", anew...); strings.Contains(output, "failed") {
		w.Errorf("a pass without conflicts printed a failure:\n%s", output)
	}
	w.wantContents(map[string]string{"deleted": "ax-", "edited": "a", "untouched": "a-"})
}

func changedHistories(w *world) {
	w.create(account.Enabled, account.Enabled)
	w.src.writeAll(map[string]string{"replaced": "a", "reverted": "ab", "restored": "a-", "thinned": "abc", "foreign": "a"})
	w.run(0, "migrate", unlimited...)
	w.src.write("replaced", "b")
	for key, index := range map[string]int{"replaced": 0, "reverted": 1, "restored": 1, "thinned": 1} {
		w.src.remove(key, index)
	}
	w.dst.write("foreign", "x")
	w.wantText(w.runReadOnly(0, "migrate", "--dry-run"), "conflict")
	w.run(4, "migrate", final...)
	want := map[string]string{"replaced": "ab", "reverted": "aba", "restored": "a-a", "thinned": "abc", "foreign": "ax"}
	w.wantContents(want)

	w.wantText(w.run(0, "migrate", append([]string{"--release"}, final...)...), "leftover versions")
	want["foreign"] = "axa"
	w.wantContents(want)
	w.run(0, "migrate", final...)
	w.wantContents(want)
}

func protectedHistories(w *world) {
	w.create(account.Enabled, account.Enabled)
	w.src.writeAll(map[string]string{
		"late": "a", "emptied": "a", "reverted": "ab", "written": "a", "deleted": "a", "deleted by ID": "ab", "purged": "a", "shared": "a",
	})
	w.run(0, "migrate", final...)
	w.src.writeAll(map[string]string{"late": "b", "emptied": "-", "written": "b", "deleted": "-b", "deleted by ID": "c", "new": "n"})
	w.src.remove("reverted", 1)
	w.dst.writeAll(map[string]string{"written": "x", "deleted": "-"})
	w.dst.remove("deleted by ID", 1)
	w.dst.remove("purged", 0)
	w.run(4, "migrate", unlimited...)
	want := map[string]string{
		"late": "ab", "new": "n", "emptied": "a", "reverted": "ab", "written": "ax", "deleted": "a-", "deleted by ID": "a", "shared": "a",
	}
	w.wantContents(want)

	w.dst.remove("late", 1)
	w.run(4, "migrate", unlimited...)
	w.run(4, "copy", "--id", "other")
	want["late"] = "a"
	w.wantContents(want)

	// A later job with another source is one of the applications.
	w.src.name += "-later"
	must(w.T, w.src.CreateBucket(w.Context(), w.src.name, account.Enabled))
	w.src.writeAll(map[string]string{"own": "ab", "extended": "a", "shared": "a"})
	w.run(0, "copy")
	w.src.remove("own", 0)
	w.run(0, "copy")
	w.src.writeAll(map[string]string{"own": "-", "extended": "b-c", "shared": "-"})
	w.run(0, "copy")
	want["own"], want["extended"], want["shared"] = "ab-", "ab-c", "a-"
	w.wantContents(want)
}

func movedObjectStaysCurrent(w *world) {
	w.create(account.Enabled, account.Enabled)
	w.src.writeAll(map[string]string{"moved": "a", "other": "a"})
	w.run(0, "move", "--versions", "current", "--include", "moved", "--yes")
	w.run(0, "sync", unlimited...)
	w.runReadOnly(0, "check")
	w.src.write("moved", "b")
	w.wantText(w.runReadOnly(3, "sync", unlimited...), "--moved")
	w.wantContents(map[string]string{"moved": "a", "other": "a"})
}

func rollback(w *world) {
	w.create(account.Enabled, account.Enabled)
	w.src.writeAll(map[string]string{"same": "aa-b", "updated": "a", "deleted": "a"})
	time.Sleep(account.ClockError) // The copies must be visibly newer than their originals.
	w.run(0, "migrate", final...)
	w.dst.writeAll(map[string]string{"updated": "x", "deleted": "-", "new": "n"})
	back := w.args("migrate", final...)
	back[1], back[2] = back[2], back[1]
	w.program.Env = append(w.program.Env, credentials(w.dst.server, w.src.server)...)
	w.exec(0, back...)
	w.wantEqual()
}

func TestDamagedVersionIsCopiedAgain(t *testing.T) {
	t.Parallel()
	server := servers.StartVersityGW(t)
	w := newWorld(t, server, server)
	w.create(account.Enabled, account.Enabled)
	w.src.writeAll(map[string]string{"current": "ab", "older": "a"})
	w.run(0, "migrate", unlimited...)
	for _, key := range []string{"current", "older"} {
		must(t, os.WriteFile(filepath.Join(server.Dir, w.dst.name, key), []byte("z"), 0o600))
	}
	w.src.write("older", "b")
	w.run(0, "migrate", unlimited...)
	w.runReadOnly(4, "check", "--verify", "reread")
	for range 2 {
		w.run(0, "migrate", final...)
		versions, err := w.dst.List(t.Context(), w.dst.name)
		must(t, err)
		if len(versions["current"]) != 3 || len(versions["older"]) != 4 {
			t.Fatalf("after the repair, the destination has %v, want 3 versions of current and 4 of older", versions)
		}
	}
	w.runReadOnly(0, "check", "--verify", "reread")
}

// MinIO keeps only the latest write of a folder marker, and of a key under an excluded prefix.
func TestMinIOOverwritesUnversionedKeys(t *testing.T) {
	t.Parallel()
	server := servers.StartMinIO(t)
	w := newWorld(t, server, server)
	w.create(account.Enabled, account.Enabled)
	for _, b := range []bucket{w.src, w.dst} {
		must(t, b.ExcludeFromVersioning(t.Context(), b.name, "work/"))
	}
	w.src.put("folder/", account.Object{ContentType: "application/x-directory"})
	for _, content := range []string{"a", "b"} {
		w.src.write("work/state", content)
		w.run(0, "copy")
		w.wantStates("work/state", "copied")
		w.wantEqual()
	}
	w.runReadOnly(0, "copy")
	w.runReadOnly(0, "check")
}
