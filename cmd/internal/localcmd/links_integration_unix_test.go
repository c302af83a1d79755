//go:build integration && unix

package localcmd_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

const (
	keepLinks    = "--set=preserve.hard_links=true"
	keepDirTimes = "--set=preserve.dir_times=true"
)

// linkNames adds names for an existing file below root.
func linkNames(t *testing.T, root, from string, names ...string) {
	t.Helper()
	for _, name := range names {
		path := filepath.Join(root, name)
		mustSucceed(t, os.MkdirAll(filepath.Dir(path), 0o755), os.Link(filepath.Join(root, from), path))
	}
}

// snapshots returns a bench whose source has one file with three names, and one with a single name.
func snapshots(t *testing.T) *treetest.Bench {
	t.Helper()
	b := sourceOf(t, "mon/f", "single")
	linkNames(t, b.Src, "mon/f", "tue/f", "wed/f")
	return b
}

// wantLinks checks which names at the destination share a file. Each group lists its names.
func wantLinks(b *treetest.Bench, want ...string) {
	b.T.Helper()
	names := map[uint64][]string{}
	mustSucceed(b.T, fs.WalkDir(os.DirFS(b.Dst), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		info, err := e.Info()
		if err == nil {
			inode := info.Sys().(*syscall.Stat_t).Ino
			names[inode] = append(names[inode], name)
		}
		return err
	}))
	var got []string
	for _, group := range names {
		if len(group) > 1 {
			got = append(got, strings.Join(group, " "))
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		b.T.Errorf("the destination has the links %q, want %q", got, want)
	}
}

func copyLinks(b *treetest.Bench, flags ...string) client.Job {
	b.T.Helper()
	return b.Document(exitcode.OK, append([]string{"import", b.Src, b.Dst, "--id", "nas", keepLinks}, flags...)...)
}

// awaitTick waits until the latest change to the source is older than a tick of the file system's
// clock. A file that changed more recently is copied once for each name.
func awaitTick() { time.Sleep(30 * time.Millisecond) }

func TestHardLinksAreCopiedOnce(t *testing.T) {
	t.Parallel()
	b := snapshots(t)
	awaitTick()
	if lost := dryRun(b, keepLinks).Lost; len(lost) > 0 {
		t.Errorf("a dry run predicts the losses %v, want none", lost)
	}
	d := copyLinks(b, "--set=task.objects=1")
	wantLinks(b, "mon/f tue/f wed/f")
	if d.Objects.Copied != 4 || d.Objects.Lossy != 0 || d.Bytes.Moved != 2*int64(len("text")) {
		t.Errorf("objects %+v and bytes %+v, want 4 copied, none lossy and the bytes of 2 moved", d.Objects, d.Bytes)
	}
	file := filepath.Join(b.Dir, "report.jsonl")
	b.Run(exitcode.OK, "ctl", "report", "nas", "-o", file)
	out, _ := b.Run(exitcode.OK, "verify-report", file, "--against", b.Dst, "--reread")
	output.Contains(t, "verify-report", out, "4  same checksum")
	b.Run(exitcode.OK, "check", b.Src, b.Dst)

	before := lstat(t, b.Dst, "wed/f")
	if d := copyLinks(b); d.Objects.Skipped != 4 || !os.SameFile(before, lstat(t, b.Dst, "wed/f")) {
		t.Errorf("the second pass has the objects %+v, want 4 skipped and no new file", d.Objects)
	}
}

func TestHardLinksFollowTheSource(t *testing.T) {
	t.Parallel()
	b := snapshots(t)
	output.Contains(t, "report without the option", importWith(b, exitcode.OK, "--id", "nas"), "hard links of 3 objects", "preserve.hard_links=true")
	wantLinks(b)
	if d := copyLinks(b); d.Objects.Copied != 0 {
		t.Errorf("turning the option on copied %d objects, want 0", d.Objects.Copied)
	}
	wantLinks(b, "mon/f tue/f wed/f")

	linkNames(t, b.Src, "mon/f", "fri/f", "thu/f")
	copyLinks(b)
	wantLinks(b, "fri/f mon/f thu/f tue/f wed/f")

	// Three names become two other files, which no comparison can tell from the first.
	mtime := lstat(t, b.Src, "mon/f").ModTime()
	removeFromSource(b, "fri/f", "thu/f", "wed/f")
	for _, name := range []string{"fri/f", "wed/f"} {
		b.Write(name, "text")
		mustSucceed(t, os.Chtimes(filepath.Join(b.Src, name), mtime, mtime))
	}
	linkNames(t, b.Src, "fri/f", "thu/f")
	copyLinks(b)
	wantLinks(b, "fri/f thu/f", "mon/f tue/f")
	wantFiles(b, "text", "fri/f", "wed/f")
	if got := lstat(t, b.Dst, "wed/f"); !got.ModTime().Equal(mtime) || got.Mode() != 0o600 {
		t.Errorf("the separated file has the time %v and mode %v, want %v and 0600", got.ModTime(), got.Mode(), mtime)
	}

	b.Write("mon/f", "new content")
	copyLinks(b, "--backup-dir", "old")
	wantLinks(b, "fri/f thu/f", "mon/f tue/f")
	wantFiles(b, "new content", "mon/f", "tue/f")
	wantFiles(b, "text", "wed/f", "old/*/mon/f", "old/*/tue/f")
}

func TestHardLinksStayWithinTheSelection(t *testing.T) {
	t.Parallel()
	b := snapshots(t)
	copyLinks(b)
	b.Write("mon/f", "new content")
	copyLinks(b, "--exclude", "mon/")
	wantLinks(b, "tue/f wed/f")
	wantFiles(b, "text", "mon/f")

	b.Write("mon/f", "newer content")
	list := filepath.Join(b.Dir, "keys")
	treetest.Rewrite(t, list, "mon/f\n")
	copyLinks(b, "--set=filter.keys_from="+list)
	wantLinks(b, "tue/f wed/f")
	treetest.Rewrite(t, list, "wed/f\nmon/f\nnever/was\n")
	copyLinks(b, "--set=filter.keys_from="+list)
	wantLinks(b, "mon/f wed/f")
	wantFiles(b, "new content", "tue/f")
}

func TestDifferentCopiesAreNotLinked(t *testing.T) {
	t.Parallel()
	b := snapshots(t)
	importWith(b, exitcode.OK, "--id", "nas")
	corrupt(b, "wed/f")
	mustSucceed(t, os.Chmod(filepath.Join(b.Dst, "wed/f"), 0o640)) // This makes it the worst of the three.
	output.Contains(t, "report", importWith(b, exitcode.OK, "--id", "nas", keepLinks), "links to other names of 1 object")
	wantLinks(b, "mon/f tue/f")
	wantFiles(b, "xxxx", "wed/f")
	out, _ := b.Run(exitcode.OK, "ctl", "why", "nas", "wed/f")
	output.Contains(t, "why", out, "skipped", "its copy differs from that of")
	for _, format := range []string{"html", "csv", "jsonl"} {
		file := filepath.Join(b.Dir, "report."+format)
		b.Run(exitcode.OK, "ctl", "report", "nas", "-o", file)
		b.Run(exitcode.OK, "verify-report", file)
	}
	copyLinks(b, "--checksum")
	wantLinks(b, "mon/f tue/f wed/f")
	wantFiles(b, "text", "wed/f")
}

func TestHardLinksNeverLeadIntoTheSource(t *testing.T) {
	t.Parallel()
	b := snapshots(t)
	mustSucceed(t, os.MkdirAll(filepath.Join(b.Dst, "mon"), 0o755), os.Link(filepath.Join(b.Src, "mon/f"), filepath.Join(b.Dst, "mon/f")))
	copyLinks(b)
	wantLinks(b, "mon/f tue/f wed/f")
	if os.SameFile(lstat(t, b.Src, "mon/f"), lstat(t, b.Dst, "tue/f")) {
		t.Error("the destination's new names are links to the source file, want a copy")
	}
}

// The first move takes away the middle of the chain, so the second finds a link that leads nowhere.
func TestLinkNeverReplacesItsTarget(t *testing.T) {
	t.Parallel()
	for _, command := range [][]string{{"copy"}, {"move", "--overwrite", "--move-min-age=0s"}} {
		b := sourceOf(t, "other")
		file := filepath.Join(b.Dst, "f")
		mustSucceed(t, os.MkdirAll(b.Dst, 0o755), os.WriteFile(file, []byte("the only copy"), 0o644),
			os.Symlink(file, filepath.Join(b.Src, "g")), os.Symlink("g", filepath.Join(b.Src, "f")))
		for range 2 {
			job := b.Document(exitcode.Failed, append(command, b.Src, b.Dst, "--links")...)
			if data, err := os.ReadFile(file); string(data) != "the only copy" || job.Objects.Failed != 1 {
				t.Errorf("after %s, the file has %q (error: %v) and %d objects failed, want its data and one failure",
					command[0], data, err, job.Objects.Failed)
			}
		}
	}
}

// A bucket stores a link as an ordinary object with a mark in its metadata, so no listing shows it.
func TestStoredLinkNeverReplacesItsTarget(t *testing.T) {
	t.Parallel()
	b := sourceOf(t)
	bucket, _ := startBucket(t)
	file := filepath.Join(b.Dst, "f")
	mustSucceed(t, os.MkdirAll(b.Src, 0o755), os.MkdirAll(b.Dst, 0o755), os.WriteFile(file, []byte("the only copy"), 0o644),
		os.Symlink(file, filepath.Join(b.Src, "f")))
	b.Run(exitcode.OK, "copy", b.Src, bucket, "--links")
	for _, command := range [][]string{{"copy"}, {"move", atOnce}, {"move", atOnce, "--overwrite"}} {
		job := b.Document(exitcode.Failed, append(command, bucket, b.Dst, "--state-dir", t.TempDir())...)
		if data, err := os.ReadFile(file); string(data) != "the only copy" || job.Objects.Failed != 1 {
			t.Fatalf("after %q, the file has %q (error: %v) and %d objects failed, want its data and one failure",
				command, data, err, job.Objects.Failed)
		}
	}
}

// The server may keep the object in the file that the link points to.
func TestMovedLinkReplacesOnlyLinks(t *testing.T) {
	t.Parallel()
	b := sourceOf(t, "object")
	bucket, _ := startBucket(t)
	object, link := filepath.Join(b.Src, "object"), filepath.Join(b.Src, "link")
	mustSucceed(t, os.Symlink("old", link))
	b.Run(exitcode.OK, "move", b.Src, bucket, "--links", atOnce)
	mustSucceed(t, os.Symlink("new", object), os.Symlink("new", link))
	job := b.Document(exitcode.Failed, "move", b.Src, bucket, "--links", atOnce, "--overwrite")
	if _, err := os.Lstat(object); err != nil || job.Objects.Failed != 1 || job.Objects.Moved != 1 {
		t.Errorf("%d links failed and %d were moved (error: %v), want only the one over an object to fail", job.Objects.Failed, job.Objects.Moved, err)
	}
}

func TestStoredLinkIsNoCopyOfAnObject(t *testing.T) {
	t.Parallel()
	b := sourceOf(t, "f")
	from, _ := startBucket(t)
	to, _ := startBucket(t)
	b.Run(exitcode.OK, "move", b.Src, from, atOnce)
	mustSucceed(t, os.Symlink("text", filepath.Join(b.Src, "f"))) // A bucket stores the target as the content.
	b.Run(exitcode.OK, "copy", b.Src, to, "--links")
	b.Run(exitcode.Failed, "move", from, to, atOnce, "--accept-loss=all")
	b.Run(exitcode.OK, "move", from, to, atOnce, "--accept-loss=all")
	b.Run(exitcode.OK, "copy", to, b.Dst)
	if mode := lstat(t, b.Dst, "f").Mode(); !mode.IsRegular() {
		t.Errorf("the moved object was restored with the mode %v, want a regular file", mode)
	}
}

func TestLinkedSymlinksStayLinked(t *testing.T) {
	t.Parallel()
	b := sourceOf(t, "target")
	mustSucceed(t, os.Symlink("target", filepath.Join(b.Src, "a")))
	linkNames(t, b.Src, "a", "sub/b")
	if lstat(t, b.Src, "sub/b").Mode()&fs.ModeSymlink == 0 {
		t.Skip("this system cannot link a symbolic link")
	}
	copyLinks(b, "--links")
	wantLinks(b, "a sub/b")
}

func TestDeletingLinkedNames(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string][]string{"delete": nil, "trash": {"--trash", "trash"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := snapshots(t)
			for i := range 20 {
				linkNames(t, b.Src, "mon/f", fmt.Sprint("mon/", i))
			}
			copyLinks(b)
			removeFromSource(b, "mon")
			b.Write("tue/f", "new content") // Replacing the other names changes the ctime too.
			flags = slices.Concat(flags, deleteAll, []string{"--prune-dirs"})
			awaitSelected(b, 21, append([]string{"--id", "nas", keepLinks}, flags...)...)
			if d := copyLinks(b, flags...); d.Objects.Deleted != 21 {
				t.Errorf("the pass deleted %d objects, want 21", d.Objects.Deleted)
			}
			wantLinks(b, "tue/f wed/f")
		})
	}
}

// wantDirs checks that directories have the same times and modes as at the source.
func wantDirs(b *treetest.Bench, dirs ...string) {
	b.T.Helper()
	for _, dir := range dirs {
		want, got := lstat(b.T, b.Src, dir), lstat(b.T, b.Dst, dir)
		if !got.ModTime().Equal(want.ModTime()) || got.Mode() != want.Mode() {
			b.T.Errorf("%s has the time %v and mode %v, want %v and %v", dir, got.ModTime(), got.Mode(), want.ModTime(), want.Mode())
		}
	}
}

func TestDirTimesAreSetLast(t *testing.T) {
	t.Parallel()
	b := snapshots(t)
	for _, name := range []string{"a/b/stays", "a/b/gone", "a/pruned/gone", "skipped/x"} {
		b.Write(name, "text")
	}
	dirs := []string{".", "a", "a/b", "mon", "tue", "wed"}
	ageDirs := func(days time.Duration) {
		for i, dir := range dirs {
			setAge(b, dir, (days+time.Duration(i))*24*time.Hour)
		}
	}
	ageDirs(10)
	mustSucceed(t, os.Chmod(filepath.Join(b.Src, "a"), 0o770|fs.ModeSticky), os.Chmod(filepath.Join(b.Src, "tue"), 0o555))
	t.Cleanup(func() {
		mustSucceed(t, os.Chmod(filepath.Join(b.Src, "tue"), 0o755), os.Chmod(filepath.Join(b.Dst, "tue"), 0o755))
	})
	importWith(b, exitcode.OK, "--id", "nas", keepDirTimes)
	wantDirs(b, dirs...)

	removeFromSource(b, "a/b/gone", "a/pruned")
	ageDirs(20)
	setAge(b, "skipped", time.Hour)
	flags := slices.Concat(deleteAll, []string{keepDirTimes, "--prune-dirs", "--trash", "trash", "--exclude", "skipped/"})
	awaitSelected(b, 2, append([]string{"--id", "nas"}, flags...)...)
	if d := copyLinks(b, flags...); d.Objects.Deleted != 2 {
		t.Errorf("the pass deleted %d objects, want 2", d.Objects.Deleted)
	}
	wantLinks(b, "mon/f tue/f wed/f")
	wantDirs(b, dirs...)
	if lstat(t, b.Dst, "skipped").ModTime().Equal(lstat(t, b.Src, "skipped").ModTime()) {
		t.Error("the excluded directory got the source's new time, want it untouched")
	}
}

// nasGuideExamples returns the arguments of each brigade command in the guide "Migrate a NAS", with the
// bench's directories in place of the mounts.
func nasGuideExamples(b *treetest.Bench, guides string) (examples [][]string) {
	b.T.Helper()
	page, err := os.ReadFile("../../../docs/" + guides + "/migrate-a-nas.md")
	mustSucceed(b.T, err)
	text := strings.NewReplacer("\\\n", "", `"`, "", "/mnt/old-home", b.Src, "/mnt/old", b.Src,
		"/mnt/new-home", b.Dst, "/mnt/new", b.Dst, "/mnt/spare", b.Dst,
		"migration.html", filepath.Join(b.Dir, "migration.html")).Replace(string(page))
	for line := range strings.Lines(text) {
		if command, ok := strings.CutPrefix(line, "brigade "); ok {
			command, _, _ = strings.Cut(command, " # ")
			examples = append(examples, strings.Fields(command))
		}
	}
	return examples
}

func TestNASGuide(t *testing.T) {
	t.Parallel()
	b := snapshots(t)
	examples := nasGuideExamples(b, "guides")
	if chinese := nasGuideExamples(b, "zh/guides"); !slices.EqualFunc(examples, chinese, slices.Equal) {
		t.Fatalf("the Chinese guide has the examples %q, want %q", chinese, examples)
	}
	for command, want := range map[string]int{"migrate": 4, "copy": 1, "ctl": 4} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			b := snapshots(t)
			setAge(b, "tue", time.Hour)
			n := &treetest.Node{Bench: b, Data: filepath.Join(b.Dir, "data")}
			if command == "ctl" {
				n.Env["BRIGADE_DATA"] = n.Data
				n.Start()
			}
			ran := 0
			for _, args := range nasGuideExamples(b, "guides") {
				if args[0] != command {
					continue
				}
				if command == "migrate" {
					args = append(args, "--yes")
				}
				b.Run(exitcode.OK, args...)
				if command == "ctl" {
					n.Reaches("nas", fsm.Succeeded)
				}
				ran++
			}
			if ran != want {
				t.Errorf("the guide has %d examples of %s, want %d", ran, command, want)
			}
			wantLinks(b, "mon/f tue/f wed/f")
			wantDirs(b, ".", "tue")
		})
	}
}

func TestHeldBackDeletionsLeaveDirectoriesAlone(t *testing.T) {
	t.Parallel()
	b := mirrored(t, "dir/gone", "dir/stays")
	removeFromSource(b, "dir/gone")
	setAge(b, "dir", time.Hour)
	awaitSelected(b, 1, deleteAll...)
	importWith(b, exitcode.Failed, "--delete", keepDirTimes) // One of two objects exceeds delete.max_share.
	if lstat(t, b.Dst, "dir").ModTime().Equal(lstat(t, b.Src, "dir").ModTime()) {
		t.Error("the directory's time was set, which would keep a retry from deleting in it; want it untouched")
	}
	importWith(b, exitcode.OK, append([]string{keepDirTimes}, deleteAll...)...)
	wantTree(b, "dir", "dir/stays")
	wantDirs(b, "dir")
}
