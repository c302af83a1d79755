//go:build integration

package localcmd_test

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/fakes/memory"
)

func TestEscapedNamesSurviveARoundTrip(t *testing.T) {
	b := realStoresBench(t)
	keys := []string{"/lead", "12:30?", "12%3A30%3F", "120", "a//b", "a/b", "con", "dot./x", "nul\x00", strings.Repeat("long", 100) + "/x"}
	slices.Sort(keys)
	from, fromURL := seededBucket(t, "", keys...)
	escaped := "file://" + b.Dst + "/?names=escape"

	for _, args := range [][]string{{"plan", fromURL, b.Dst}, {"copy", fromURL, b.Dst, "--dry-run"}} {
		if out, _ := b.Run(0, args...); !strings.Contains(out, "names=escape") {
			t.Errorf("%v printed\n%s\nwant it to name names=escape", args, out)
		}
	}
	if out, errs := b.Run(3, "copy", fromURL, b.Dst); !strings.Contains(out+errs, "names=escape") {
		t.Errorf("the copy printed\n%s%s\nwant it to name names=escape", out, errs)
	}
	if err := os.RemoveAll(b.Dst); err != nil {
		t.Fatal(err)
	}
	wantCounts(t, b, 0, objectCounts{"copied": 10}, "copy", fromURL, escaped)
	wantCounts(t, b, 0, objectCounts{"copied": 0, "skipped": 10, "extra": 0}, "copy", fromURL, escaped)
	wantCounts(t, b, 0, objectCounts{"skipped": 10}, "check", fromURL, escaped)

	to, toURL := seededBucket(t, "")
	wantCounts(t, b, 0, objectCounts{"copied": 10}, "copy", escaped, toURL)
	objects, _ := to.List("", "", 100)
	if !slices.EqualFunc(objects, keys, func(o *memory.Object, key string) bool { return o.Key == key }) {
		t.Errorf("the second bucket has %d objects, want exactly the keys %q", len(objects), keys)
	}
	from.Delete("a//b")
	if out, _ := b.Run(4, "check", fromURL, escaped); !strings.Contains(out, "a//b") {
		t.Errorf("check printed\n%s\nwant it to name the extra key a//b", out)
	}
}

func TestMarkersWithContentBecomeDirectories(t *testing.T) {
	b := realStoresBench(t)
	_, from := seededBucket(t, "p/", "p/", "p/a", "p/empty/", "p/sub/", "p/sub/b")
	if err := os.MkdirAll(filepath.Join(b.Dst, "sub"), 0o755); err != nil {
		t.Fatal(err)
	}
	wantCounts(t, b, 0, objectCounts{"copy": 4, "refused": 0}, "copy", from, b.Dst, "--dry-run")
	if out, _ := b.Run(0, "copy", from, b.Dst, "--dry-run"); strings.Count(out, "marker with content") < 2 {
		t.Errorf("the dry run printed\n%s\nwant it to predict the loss for both markers", out)
	}
	got := wantCounts(t, b, 0, objectCounts{"copied": 4, "lossy": 2, "filtered": 1}, "copy", from, b.Dst)
	if got.Lost["marker content"] != 2 {
		t.Errorf("lost = %v, want the content of two markers", got.Lost)
	}
	if info, err := os.Stat(filepath.Join(b.Dst, "empty")); err != nil || !info.IsDir() {
		t.Errorf("Stat(empty) = %v, %v, want a directory", info, err)
	}
	wantCounts(t, b, 0, objectCounts{"copied": 0, "skipped": 4}, "copy", from, b.Dst)
	for _, mode := range []string{"size", "checksum", "reread"} {
		wantCounts(t, b, 4, objectCounts{"failed": 2, "skipped": 2}, "check", from, b.Dst, "--verify", mode)
	}
}

func TestCopyingADirectoryBackKeepsItsMarkersContent(t *testing.T) {
	b := realStoresBench(t)
	_, bucket := seededBucket(t, "p/", "p/a", "p/empty/")
	b.Run(0, "copy", bucket, b.Dst)
	b.Run(0, "copy", b.Dst, bucket, "--empty-dirs")
	if got := wantCounts(t, b, 0, objectCounts{"copied": 2}, "copy", bucket, t.TempDir()); got.Lost["marker content"] != 1 {
		t.Errorf("lost = %v, want the marker to still have content", got.Lost)
	}
}

// writeFiles creates files in dir that each hold their own name.
func writeFiles(t *testing.T, dir string, names ...string) {
	t.Helper()
	for _, name := range names {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(name), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestDeletionFromADirectoryKeepsMarkersWithContent(t *testing.T) {
	b := realStoresBench(t)
	writeFiles(t, b.Src, "m/f")
	server, to := seededBucket(t, "", "m/", "stale")
	wantCounts(t, b, 0, objectCounts{"copied": 1}, "sync", b.Src, to, "--delete", "--yes", "--set", "delete.max_share=100%")
	if objects, _ := server.List("", "", 10); len(objects) != 2 || objects[0].Key != "m/" {
		t.Errorf("the bucket has %d objects, want m/ and m/f", len(objects))
	}
}

func TestTurningEscapeOnKeepsTheFilesOfOtherKeys(t *testing.T) {
	b := realStoresBench(t)
	_, from := seededBucket(t, "", "k", "12:30", "12%3A30", "twin:", "twin%3A", "what%3F")
	old := []string{"12%3A30", "twin:", "twin%3A", "what%3F"}
	writeFiles(t, b.Dst, old...)
	escaped := "file://" + b.Dst + "/?names=escape"
	sync := []string{"sync", from, escaped, "--delete", "--yes", "--set", "delete.max_share=100%", "--exclude", "*%3*"}
	wantCounts(t, b, 3, objectCounts{"copied": 1, "failed": 2}, sync...)

	// Without failures, the pass goes on to delete. It selects the file once that is no longer new.
	sync = append(sync, "--exclude", "*:*", "-v")
	for deadline := time.Now().Add(time.Minute); ; {
		out, errs := b.Run(0, sync...)
		if strings.Contains(out+errs, "may be a copy") {
			break
		}
		if _, err := os.Stat(filepath.Join(b.Dst, "what%3F")); err != nil || time.Now().After(deadline) {
			t.Fatalf("sync printed\n%s%s\nwant it to keep what%%3F as the copy of another key", out, errs)
		}
	}
	for _, name := range old {
		if data, err := os.ReadFile(filepath.Join(b.Dst, name)); string(data) != name {
			t.Errorf("%s holds %q, %v, want it unchanged", name, data, err)
		}
	}
	// Once the other key has a file of its own, the old file may be replaced.
	wantCounts(t, b, 0, objectCounts{"copied": 1}, "copy", from, escaped, "--include", "12%3A30")
	wantCounts(t, b, 0, objectCounts{"copied": 1}, "copy", from, escaped, "--include", "12:30")
}

func TestEmptyMarkerOfTheSourceItselfIsFiltered(t *testing.T) {
	b := realStoresBench(t)
	server, from := seededBucket(t, "p/", "p/a")
	if err := server.Put(&memory.Object{Key: "p/", ETag: server.ETag(nil), Modified: time.Now(), Header: http.Header{}}, nil); err != nil {
		t.Fatal(err)
	}
	wantCounts(t, b, 0, objectCounts{"copied": 1, "filtered": 1}, "copy", from, b.Dst)
	wantCounts(t, b, 0, objectCounts{"failed": 0}, "check", from, b.Dst)
}

func TestDryRunPredictsBlockedKeysWithoutDeletion(t *testing.T) {
	b := realStoresBench(t)
	_, from := seededBucket(t, "", "both", "both.txt", "both/x", "dir", "file/x")
	if err := os.MkdirAll(filepath.Join(b.Dst, "dir", "kept"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(b.Dst, "file"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	wantCounts(t, b, 0, objectCounts{"copy": 2, "refused": 3}, "copy", from, b.Dst, "--dry-run")
	wantCounts(t, b, 3, objectCounts{"copied": 2, "failed": 3}, "copy", from, b.Dst)
}
