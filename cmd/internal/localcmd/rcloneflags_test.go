//go:build integration

package localcmd_test

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

func TestFilesFromFailsIfANameIsLeftOut(t *testing.T) {
	t.Parallel()
	b := sourceOf(t, "a", "dir/c")
	list := filepath.Join(b.Dir, "names")
	names := []string{"dir", "absent"}
	if os.Symlink("a", filepath.Join(b.Src, "link")) == nil {
		names = append(names, "link")
		treetest.Rewrite(t, list, "a\nlink\n")
		importWith(b, exitcode.OK, "--files-from", list, "--links=skip")
	}
	for _, name := range names {
		treetest.Rewrite(t, list, "a\n"+name+"\n")
		for _, command := range []string{"copy -q", "copy -n", "check --json", "check --repair"} {
			if command == "check --repair" {
				mustSucceed(t, os.Remove(filepath.Join(b.Dst, "a")))
			}
			_, stderr := b.Run(exitcode.Failed, append(strings.Fields(command), b.Src, b.Dst, "--files-from", list)...)
			wantText(t, stderr, "1 name in --files-from matched no object")
			wantTree(b, "a")
		}
		stdout, _ := b.Run(exitcode.Failed, "copy", b.Src, b.Dst, "--files-from", list, "--json")
		if strings.Contains(strings.ReplaceAll(stdout, " ", ""), `"proven":true`) {
			t.Errorf("a copy that has left out %s is proven, want not proven", name)
		}
		importWith(b, exitcode.OK, "--files-from", list, "--set", "filter.keys_required=false")
	}
	treetest.Rewrite(t, list, "a\nabsent\n")
	importWith(b, exitcode.OK, "--set", "filter.keys_from="+list)
	importWith(b, exitcode.OK, "--files-from", list, "--exclude", "absent")
}

func TestFilesFromReadsTheOutputOfLs(t *testing.T) {
	t.Parallel()
	names := []string{" c", "#a", ";b", "ok"}
	if runtime.GOOS != "windows" {
		names = []string{" ", " c", "#a", ";b", `\b64:`, "d ", "e\nf", "ok"}
	}
	b := sourceOf(t, names...)
	listed, _ := b.Run(exitcode.OK, "ls", b.Src)
	b.App.In = strings.NewReader(listed)
	importWith(b, exitcode.OK, "--files-from", "-")
	wantTree(b, names...)
}

func TestCommentsThatCouldBeNamesCauseWarnings(t *testing.T) {
	t.Parallel()
	b := sourceOf(t, "#recycle/r", ";x", "a")
	file := filepath.Join(b.Dir, "lines")
	treetest.Rewrite(t, file, "# prose\n#recycle/\n;x\n#-----\na\n")
	for flag, escape := range map[string]string{"--exclude-from": `\`, "--include-from": `\`, "--files-from": "./"} {
		_, stderr := b.Run(exitcode.OK, "copy", b.Src, b.Dst, "-qn", flag, file)
		wantText(t, stderr, `lines:2: the line "#recycle/" is ignored as a comment; write `+escape+" before", `lines:3: the line ";x"`)
		if n := strings.Count(stderr, "warning"); n != 2 {
			t.Errorf("%s caused %d warnings, want 2:\n%s", flag, n, stderr)
		}
	}
	treetest.Rewrite(t, file, "\\#recycle/\n\\;x\n")
	importWith(b, exitcode.OK, "--exclude-from", file)
	wantTree(b, "a")
	treetest.Rewrite(t, file, strings.Repeat("#x\n", 50))
	wantText(t, importWith(b, exitcode.OK, "-n", "--exclude-from", file), "lines:11: more comments")
	treetest.Rewrite(t, file, "*.pem ; keys\n")
	wantText(t, importWith(b, exitcode.Usage, "--exclude-from", file), "has a comment after the pattern")
}

func TestRepairAdviceMentionsPipedPatterns(t *testing.T) {
	t.Parallel()
	b := sourceOf(t, "a", "k.pem")
	mustSucceed(t, os.Mkdir(b.Dst, 0o755))
	b.App.In = strings.NewReader("*.pem\n")
	stdout, _ := b.Run(exitcode.Differs, "check", b.Src, b.Dst, "--exclude-from", "-")
	wantText(t, stdout, "run the same command with --repair, and give it the same input again")
	wantText(t, importWith(b, exitcode.OK, "-qn", "--exclude-from", "-"), "standard input is empty, so it excludes nothing")
}

func TestChecksumHashesFiles(t *testing.T) {
	t.Parallel()
	b := sourceOf(t, "edited", "same", "touched")
	importWith(b, exitcode.OK)
	if got := b.Document(exitcode.OK, "copy", b.Src, b.Dst, "-c").Objects; got.Copied != 0 || got.Skipped != 3 {
		t.Errorf("copy -c of an unchanged tree counted %+v, want 3 skipped", got)
	}
	edited := filepath.Join(b.Src, "edited")
	before, err := os.Stat(edited)
	mustSucceed(t, err)
	b.Write("edited", "TEXT")
	mustSucceed(t, os.Chtimes(edited, before.ModTime(), before.ModTime()))
	setAge(b, "touched", time.Hour)
	wantText(t, importWith(b, exitcode.OK, "-cn"), "1 object, 4 B would be copied", "the content differs")
	b.Run(exitcode.Differs, "check", b.Src, b.Dst, "-c", "--set", "verify=size")
	if got := b.Document(exitcode.OK, "copy", b.Src, b.Dst, "-c").Objects; got.Copied != 1 || got.Skipped != 2 {
		t.Errorf("copy -c after an edit counted %+v, want 1 copied and 2 skipped", got)
	}
	b.Run(exitcode.OK, "check", b.Src, b.Dst, "-c")
}

func TestListingCommandsAcceptQuietAndProgress(t *testing.T) {
	t.Parallel()
	b := sourceOf(t, "only")
	for want, line := range map[string][]string{"only": {"ls", b.Src}, "1 object, 4 B": {"size", b.Src}, "4 B": {"plan", b.Src, b.Dst}} {
		stdout, _ := b.Run(exitcode.OK, append(line, "-qP")...)
		wantText(t, stdout, want)
	}
	_, stderr := b.Run(exitcode.Usage, "plan", b.Src, b.Dst, "--transfers=-1")
	wantText(t, stderr, "flag --transfers: -1 is out of range")
}
