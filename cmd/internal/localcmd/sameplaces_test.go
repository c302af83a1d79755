//go:build integration

package localcmd_test

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file"
)

// fileURL returns the canonical URL of a directory, followed by query.
func fileURL(dir, query string) string {
	return store.Location{Scheme: "file", Path: "/" + strings.TrimPrefix(filepath.ToSlash(dir), "/")}.String() + query
}

// oldID returns the ID that releases up to 0.5.0 derived for a copy job.
func oldID(source, destination string) string {
	sum := sha256.Sum256([]byte("copy\n" + source + "\n" + destination))
	return fmt.Sprintf("import-%x", sum[:6])
}

func TestRejectedDeletionsSurviveChangedURLOptions(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.App.Stores = job.Providers()
	precious := filepath.Join(b.Dst, "precious")
	mustSucceed(t, os.MkdirAll(b.Dst, 0o755), os.WriteFile(precious, []byte("text"), 0o600))
	awaitSelected(b, 1, deleteAll...)
	sync := []string{"sync", "--set", "delete.max_share=50%"}
	first := b.Document(exitcode.Failed, append(sync, b.Src, b.Dst)...)
	for _, args := range [][]string{
		{b.Src, b.Dst, "--empty-dirs"},
		{b.Src, b.Dst, "--links", "--restart"},
		{fileURL(b.Src, "?links=skip"), fileURL(b.Dst, "?empty_dirs=true")},
		{b.Src, b.Dst, "--links", "--id", first.ID},
		{b.Src, b.Dst},
	} {
		if d := b.Document(exitcode.Failed, slices.Concat(sync, args)...); d.ID != first.ID {
			t.Errorf("sync %q ran job %s, want %s", args, d.ID, first.ID)
		}
		if _, err := os.Stat(precious); err != nil {
			t.Fatalf("Stat after sync %q: %v, want the file to exist", args, err)
		}
	}
}

// Releases up to 0.5.0 derived a job's ID from its URLs including their options.
func TestJobWithOptionsInItsIDIsResumed(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.App.Stores = job.Providers()
	source := fileURL(b.Src, "?links=keep")
	id := oldID(source, fileURL(b.Dst, ""))
	b.Run(exitcode.Fatal, "import", source, b.Dst, "--id", id, "--stop-after", "objects=4")
	for i, args := range [][]string{{source}, {source, "--empty-dirs"}, {b.Src}} {
		d := b.Document(exitcode.OK, slices.Concat([]string{"import"}, args, []string{b.Dst})...)
		if d.ID != id || d.Pass != uint64(i+1) {
			t.Errorf("import %q ran pass %d of %s, want pass %d of %s", args, d.Pass, d.ID, i+1, id)
		}
	}
}

// withLocalBucket returns a bench whose directory Dir is every bucket of s3://.
func withLocalBucket(t *testing.T) *treetest.Bench {
	t.Helper()
	b := treetest.NewBench(t)
	b.App.Stores["s3"] = store.Provider{
		Validate: func(store.Location) error { return nil },
		Open: func(ctx context.Context, cfg store.Config) (store.Destination, error) {
			cfg.Location = store.Location{Scheme: "file", Path: filepath.Join(b.Dir, cfg.Location.Path)}
			return file.Open(ctx, cfg)
		},
	}
	return b
}

func TestRejectedDeletionsSurviveOtherSpellings(t *testing.T) {
	t.Parallel()
	b := withLocalBucket(t)
	mustSucceed(t, os.MkdirAll(b.Dst, 0o755), os.WriteFile(filepath.Join(b.Dst, "precious"), []byte("text"), 0o600))
	awaitSelected(b, 1, deleteAll...)
	for i, sides := range [][]string{
		{"s3://a/src/", "s3://b/dst/?endpoint=http://localhost"},
		{"s3://a/src/", "s3://b/dst?endpoint=http://localhost"},
		{"s3://a/src", "s3://b/dst?endpoint=http://LOCALHOST:80/"},
	} {
		d := b.Document(exitcode.Failed, append([]string{"sync", "--set", "delete.max_share=50%"}, sides...)...)
		if d.Pass != uint64(i+1) {
			t.Errorf("sync %q ran pass %d, want %d", sides, d.Pass, i+1)
		}
		if _, err := os.Stat(filepath.Join(b.Dst, "precious")); err != nil {
			t.Fatalf("Stat after sync %q: %v, want the file to exist", sides, err)
		}
	}
}

func TestRejectedDeletionsBindAJobWithAnotherID(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	precious := filepath.Join(b.Dst, "precious")
	mustSucceed(t, os.MkdirAll(b.Dst, 0o755), os.WriteFile(precious, []byte("text"), 0o600))
	awaitSelected(b, 1, deleteAll...)
	for _, id := range []string{"first", "second"} {
		b.Run(exitcode.Failed, "sync", "--set", "delete.max_share=50%", "--id", id, b.Src, b.Dst)
		if _, err := os.Stat(precious); err != nil {
			t.Fatalf("Stat after job %s: %v, want the file to exist", id, err)
		}
	}

	out, _ := b.Run(exitcode.OK, "ctl", "destinations", "--local", "--json")
	var list client.DestinationList
	mustSucceed(t, json.Unmarshal([]byte(out), &list))
	if len(list.Destinations) != 1 || list.Destinations[0].Writers[0].Uncounted != 10 {
		t.Fatalf("ctl destinations --local = %s, want one destination with 10 uncounted copies", out)
	}
	b.Run(exitcode.Fatal, "ctl", "destinations", "release", "--local", "--yes", "../"+list.Destinations[0].ID)
	b.Run(exitcode.OK, "ctl", "destinations", "release", "--local", "--yes", list.Destinations[0].ID)
	if d := b.Document(exitcode.OK, "sync", "--set", "delete.max_share=50%", "--id", "third", b.Src, b.Dst); d.Objects.Deleted != 1 {
		t.Errorf("objects after the release = %+v, want 1 deleted", d.Objects)
	}
}

func TestRejectedDeletionsSurviveOtherPasses(t *testing.T) {
	t.Parallel()
	sync := []string{"sync", "--set", "delete.max_share=30%"}
	anyShare := []string{"sync", "--set", "delete.max_share=100%", "--include", "/logs/**"}
	for name, between := range map[string][]string{
		"copy":                {"copy"},
		"sync that hides":     append(slices.Clone(sync), "--exclude", "precious", "--exclude", "/logs/**"),
		"sync that deletes":   anyShare,
		"sync with --restart": append(slices.Clone(anyShare), "--restart"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := treetest.NewBench(t)
			precious, logs := filepath.Join(b.Dst, "precious"), filepath.Join(b.Dst, "logs")
			mustSucceed(t, os.MkdirAll(logs, 0o755), os.WriteFile(precious, nil, 0o600), os.WriteFile(filepath.Join(logs, "old"), nil, 0o600))
			b.Write("logs/new", "text")
			awaitSelected(b, 2, deleteAll...)
			b.Run(exitcode.Failed, append(slices.Clone(sync), b.Src, b.Dst)...)
			for i := range 10 {
				b.Write(fmt.Sprint("more/", i), "text")
			}
			b.Run(exitcode.OK, append(slices.Clone(between), b.Src, b.Dst)...)
			b.Run(exitcode.Failed, append(slices.Clone(sync), b.Src, b.Dst)...)
			if _, err := os.Stat(precious); err != nil {
				t.Errorf("Stat after the last sync: %v, want the file to exist", err)
			}
		})
	}
}

// A bucket can hold both the object "src" and the prefix "src/", which belong to the same job.
func TestRejectedDeletionsSurviveASingleObjectSource(t *testing.T) {
	t.Parallel()
	b := withLocalBucket(t)
	precious, aside := filepath.Join(b.Dst, "precious"), filepath.Join(b.Dir, "aside")
	mustSucceed(t, os.MkdirAll(b.Dst, 0o755), os.WriteFile(precious, []byte("text"), 0o600))
	awaitSelected(b, 1, deleteAll...)
	sync := []string{"sync", "--set", "delete.max_share=50%"}
	b.Run(exitcode.Failed, append(sync, "s3://a/src/", b.Dst)...)

	mustSucceed(t, os.Rename(b.Src, aside), os.WriteFile(b.Src, []byte("text"), 0o600))
	_, errs := b.Run(exitcode.Fatal, append(sync, "s3://a/src", b.Dst)...)
	output.Contains(t, "sync of a single object", errs, "the source is a single object")

	mustSucceed(t, os.Remove(b.Src), os.Rename(aside, b.Src))
	b.Run(exitcode.Failed, append(sync, "s3://a/src/", b.Dst)...)
	if _, err := os.Stat(precious); err != nil {
		t.Errorf("Stat after the last sync: %v, want the file to exist", err)
	}
}

func TestPassIsResumedWithAnotherSlashAfterTheDestination(t *testing.T) {
	t.Parallel()
	b := withLocalBucket(t)
	id := oldID(fileURL(b.Src, ""), "s3://b/dst")
	b.Run(exitcode.Fatal, "import", b.Src, "s3://b/dst", "--id", id, "--stop-after", "objects=4")
	if d := b.Document(exitcode.OK, "import", b.Src, "s3://b/dst/"); d.ID != id || d.Pass != 1 {
		t.Errorf("import ran pass %d of %s, want pass 1 of %s", d.Pass, d.ID, id)
	}
	b.CheckCopied()
}

func TestSyncChoosesTheOldJobWithRejectedDeletions(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.App.Stores = job.Providers()
	withLinks := oldID(fileURL(b.Src, "?links=keep"), fileURL(b.Dst, ""))
	rejected := oldID(fileURL(b.Src, ""), fileURL(b.Dst, ""))
	b.Run(exitcode.OK, "sync", b.Src, b.Dst, "--links", "--id", withLinks)
	mustSucceed(t, os.Rename(filepath.Join(b.Src, "d"), filepath.Join(b.Src, "wrong")))
	awaitSelected(b, 10, deleteAll...)
	sync := []string{"sync", b.Src, b.Dst, "--set", "delete.max_share=60%"}
	b.Run(exitcode.Failed, append(sync, "--id", rejected)...)
	_, errs := b.Run(exitcode.Failed, append(sync, "--links")...)
	output.Contains(t, "sync --links", errs, "using job "+rejected+" instead of "+withLinks)
	b.CheckCopied()
	if d := b.Document(exitcode.OK, "copy", b.Src, b.Dst, "--links"); d.ID != withLinks {
		t.Errorf("copy --links ran job %s, want its own job %s", d.ID, withLinks)
	}
}

func TestCheckAndSyncExplainAStaleLink(t *testing.T) {
	t.Parallel()
	b := mirrored(t, "a", "b")
	b.App.Stores = job.Providers()
	if err := os.Symlink("a", filepath.Join(b.Src, "link")); err != nil {
		t.Skipf("cannot create a symbolic link: %v", err)
	}
	b.Run(exitcode.OK, "sync", b.Src, b.Dst, "--links")
	removeFromSource(b, "link")
	out, _ := b.Run(exitcode.OK, "sync", b.Src, b.Dst, "--links", "--set", "delete.max_share=100%")
	output.Contains(t, "sync", out, "it is a symbolic link")
	wantTree(b, "a", "b", "link")
	out, _ = b.Run(exitcode.Differs, "check", b.Src, b.Dst, "--links")
	output.Contains(t, "check", out, "except for symbolic links")
}

// A pass that skips links does not visit the files behind them, so it cannot settle their failures.
func TestBadCopyBehindALinkIsRemembered(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	disks := b.App.Stores["file"]
	disks.Options = job.Providers()["file"].Options // Otherwise links=follow would name another place.
	b.App.Stores["file"] = disks
	outside := filepath.Join(b.Dir, "outside")
	mustSucceed(t, os.Rename(filepath.Join(b.Src, "d"), outside))
	if err := os.Symlink(outside, filepath.Join(b.Src, "d")); err != nil {
		t.Skipf("cannot create a symbolic link: %v", err)
	}
	b.Write("a", "text")
	following := fileURL(b.Src, "?links=follow")
	leaveBadCopyOf(t, b, following)
	b.Run(exitcode.OK, "import", b.Src, b.Dst)
	b.Run(exitcode.OK, "import", b.Src, b.Dst)
	b.Run(exitcode.OK, "import", following, b.Dst)
	if got, err := os.ReadFile(filepath.Join(b.Dst, "d/1")); err != nil || string(got) == "corrupt 1" {
		t.Errorf("d/1 contains %q, %v, want the source's content", got, err)
	}
}
