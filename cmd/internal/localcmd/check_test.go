//go:build integration

package localcmd_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// corrupt changes a file at the destination without changing its size or modification time.
func corrupt(b *treetest.Bench, key string) {
	b.T.Helper()
	path := filepath.Join(b.Dst, key)
	info, err := os.Stat(path)
	mustSucceed(b.T, err)
	mustSucceed(b.T, os.WriteFile(path, []byte(strings.Repeat("x", int(info.Size()))), 0o600), os.Chtimes(path, time.Time{}, info.ModTime()))
}

// recordWrites returns a function that returns the sorted keys written since its last call.
func recordWrites(b *treetest.Bench) func() []string {
	var mu sync.Mutex
	var keys []string
	b.Put = func(_ context.Context, key string) error {
		mu.Lock()
		defer mu.Unlock()
		keys = append(keys, key)
		return nil
	}
	return func() (written []string) {
		written, keys = keys, nil
		slices.Sort(written)
		return written
	}
}

func TestCheckRepairsExactlyTheDifferences(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Write("#odd\nname", "text")
	b.Run(exitcode.OK, "copy", b.Src, b.Dst)
	b.Run(exitcode.OK, "check", b.Src, b.Dst, "--repair")
	for _, key := range []string{"#odd\nname", "d/1", "d/9"} {
		corrupt(b, key)
	}
	mustSucceed(t, os.Remove(filepath.Join(b.Dst, "d", "2")))
	written := recordWrites(b)

	report, _ := b.Run(exitcode.Differs, "check", b.Src, b.Dst, "--exclude", "d/9*")
	repair := printedCommand(t, report)
	b.Run(exitcode.OK, append(repair, "--dry-run")...)
	if keys := written(); len(keys) > 0 {
		t.Errorf("a check and a dry run wrote %q", keys)
	}
	report, _ = b.Run(exitcode.OK, repair...)
	output.Contains(t, "report", report, "repairing 3 objects", "no differences remain")
	if keys, want := written(), []string{"#odd\nname", "d/1", "d/2"}; !slices.Equal(keys, want) {
		t.Errorf("the repair wrote %q, want %q", keys, want)
	}

	// An object that exists only at the destination stays, and is still a difference.
	mustSucceed(t, os.WriteFile(filepath.Join(b.Dst, "extra"), nil, 0o600))
	report, _ = b.Run(exitcode.Differs, "check", b.Src, b.Dst, "--repair", "--json")
	if n := strings.Count(report, "\n"); n != 3 {
		t.Errorf("--json printed %d lines, want one for each of the 3 jobs:\n%s", n, report)
	}
	b.CheckCopied()
	mustSucceed(t, os.Remove(filepath.Join(b.Dst, "extra")))
}

func TestCheckReportsAFailedRepair(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Put = func(_ context.Context, key string) error {
		if key == "d/3" {
			return &store.Error{Op: "put", Class: store.Permanent, Err: errors.New("rejected")}
		}
		return nil
	}
	report, _ := b.Run(exitcode.Differs, "check", b.Src, b.Dst, "--repair")
	output.Contains(t, "report", report, "repairing 10 objects", "rejected", "1 missing at the destination")
	b.Put = nil
	if report, _ = b.Run(exitcode.OK, "check", b.Src, b.Dst, "--repair", "--quiet"); report != "" {
		t.Errorf("--quiet printed %q after a successful repair", report)
	}
	b.CheckCopied()
}

func TestCheckTakesTheFileOfACopyJob(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	file := filepath.Join(b.Dir, "job.yaml")
	text := fmt.Sprintf("id: photos\nsource: {url: %q}\ndestination: {url: %q}\ndelete: {mode: apply}\nbackup_dir: old\n", b.Src, b.Dst)
	mustSucceed(t, os.WriteFile(file, []byte(text), 0o600))
	b.Run(exitcode.OK, "sync", file)
	corrupt(b, "d/1")
	b.Run(exitcode.OK, "check", file, "--repair")
	wantFiles(b, "xxxxxxxxx", "old/*/d/1")
	b.Run(exitcode.OK, "check", file)
	if d := b.Document(exitcode.OK, "sync", file); d.ID != "photos" || d.Pass != 2 {
		t.Errorf("sync ran pass %d of %s, want pass 2 of photos", d.Pass, d.ID)
	}
}

func TestCheckRepairsSingleObjectsAndURLLists(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.App.Stores[store.ListScheme] = job.Providers()[store.ListScheme]
	server := httptest.NewServer(http.FileServer(http.Dir(b.Src)))
	defer server.Close()
	list := filepath.Join(b.Dir, "urls.txt")
	mustSucceed(t, os.WriteFile(list, fmt.Appendf(nil, "%s/d/1?sig=secret\t1\t9\n%[1]s/d/2\n", server.URL), 0o600))
	written := recordWrites(b)
	for _, src := range []string{filepath.Join(b.Src, "d", "1"), "urllist:" + list} {
		b.Run(exitcode.OK, "copy", src, b.Dst)
		corrupt(b, "1")
		written()
		b.Run(exitcode.OK, "check", src, b.Dst, "--repair", "--verify", "reread")
		if keys := written(); !slices.Equal(keys, []string{"1"}) {
			t.Errorf("the repair from %s wrote %q, want only 1", src, keys)
		}
		wantFiles(b, "content 1", "1")
	}
}

func TestRepairRespectsCompareMissing(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	kept := filepath.Join(b.Dst, "d", "1")
	mustSucceed(t, os.MkdirAll(filepath.Dir(kept), 0o755), os.WriteFile(kept, []byte("from an application"), 0o600))
	b.Run(exitcode.Differs, "check", b.Src, b.Dst, "--repair", "--set", "compare=missing")
	if text, err := os.ReadFile(kept); string(text) != "from an application" {
		t.Errorf("d/1 after the repair = %q, %v; want it unchanged", text, err)
	}
	if _, err := os.Stat(filepath.Join(b.Dst, "d", "2")); err != nil {
		t.Errorf("Stat of a missing object after the repair: %v, want it copied", err)
	}
}
