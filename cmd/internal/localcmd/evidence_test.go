//go:build integration

package localcmd_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// benchOnDisk returns a bench whose stores have all their capabilities, because no hook wraps them.
func benchOnDisk(t *testing.T) *treetest.Bench {
	t.Helper()
	b := treetest.NewBench(t)
	b.App.Stores = job.Providers()
	return b
}

func TestCheckOfNothingIsNotProven(t *testing.T) {
	t.Parallel()
	b := benchOnDisk(t)
	list := filepath.Join(b.Dir, "list")
	if err := os.WriteFile(list, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	b.Run(exitcode.Usage, "check", b.Src, b.Dst, "--files-from", list)
	out, _ := b.Run(exitcode.Fatal, "check", b.Src, b.Dst, "--include", "*.none")
	output.Contains(t, "stdout", out, "its destination does not exist")

	b.Run(exitcode.OK, "copy", b.Src, b.Dst, "--files-from", list)
	b.Run(exitcode.OK, "copy", b.Src, b.Dst)
	out, _ = b.Run(exitcode.OK, "check", b.Src, b.Dst, "--include", "*.none")
	output.Contains(t, "stdout", out, "compared nothing")
	out, _ = b.Run(exitcode.OK, "check", b.Src, b.Dst, "--include", "*.none", "--json")
	output.Contains(t, "stdout", out, `"proven":false`, `"nothing_compared"`)
	_, stderr := b.Run(exitcode.OK, "check", t.TempDir(), b.Dst, "--one-way")
	output.Contains(t, "stderr", stderr, "compared nothing")
	if v := b.Document(exitcode.OK, "check", b.Src, b.Dst).Verdict; !v.Proven {
		t.Errorf("a check of everything has the verdict %+v, want it proven", v)
	}
}

func TestMissingNameIsNotProven(t *testing.T) {
	t.Parallel()
	b := benchOnDisk(t)
	list := filepath.Join(b.Dir, "list")
	if err := os.WriteFile(list, []byte("d/1\nmissing\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{"copy", "check"} {
		if v := b.Document(exitcode.Failed, command, b.Src, b.Dst, "--files-from", list).Verdict; v.Proven {
			t.Errorf("%s has the verdict %+v, want it unproven", command, v)
		}
	}
}

func TestCopyOfAWildcardNeedsAMatch(t *testing.T) {
	t.Parallel()
	b := benchOnDisk(t)
	for _, flag := range []string{"-q", "--json", "--dry-run"} {
		_, stderr := b.Run(exitcode.Fatal, "copy", b.Src+"/d/db-*.sql", b.Dst, flag)
		output.Contains(t, "stderr", stderr, "nothing matches")
	}
	b.Write("d/db-1.sql", "rows")
	for range 2 { // The second night has nothing new.
		b.Run(exitcode.OK, "copy", b.Src+"/d/db-*.{sql,gz}", b.Dst, "-q")
	}
	b.Run(exitcode.OK, "check", b.Src+"/d/*.none", b.Dst)

	spool := t.TempDir()
	b.Run(exitcode.Fatal, "copy", spool+"/*", b.Dst)
	b.Run(exitcode.OK, "move", spool, b.Dst)
}

func TestMigrationOfNothingIsNotSafeToSwitch(t *testing.T) {
	t.Parallel()
	b := benchOnDisk(t)
	line := []string{"migrate", b.Src, b.Dst, "--include", "/typo/**", "--final", "--yes", "--output", b.Dir + "/report.html"}
	out, _ := b.Run(exitcode.Differs, line...)
	output.Contains(t, "stdout", out, "the filters have left out every object", "migration.allow_empty=true")
	b.Run(exitcode.OK, append(line, "--set", "migration.allow_empty=true")...)
}

func TestMigrateTakesTheChecksumThatItAdvises(t *testing.T) {
	t.Parallel()
	b := benchOnDisk(t)
	_, stderr := b.Run(exitcode.Usage, "migrate", b.Src, b.Dst, "--yes", "--modify-window", "2s")
	output.Contains(t, "stderr", stderr, "use --checksum")
	b.Run(exitcode.OK, "migrate", b.Src, b.Dst, "--yes", "--checksum")
	b.Run(exitcode.OK, "migrate", b.Src, b.Dst, "--yes", "--checksum", "--final", "--output", b.Dir+"/report.html")
	b.CheckCopied()

	_, stderr = b.Run(exitcode.Usage, "migrate", "s3://old", "s3://new", "--modify-window", "2s")
	output.Contains(t, "stderr", stderr, "omit the flag")
}

func TestMendedLinksAreNoLongerReported(t *testing.T) {
	t.Parallel()
	b := benchOnDisk(t)
	if err := os.Link(b.Src+"/d/1", b.Src+"/link"); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		j := b.Document(exitcode.OK, "copy", b.Src, b.Dst, "--id", "j")
		if notes := j.Verdict.Notes; len(notes) != 1 || notes[0].Code != fsm.DoubtLossy || !j.Verdict.Proven {
			t.Fatalf("a copy without links has the verdict %+v, want it proven with the note %s", j.Verdict, fsm.DoubtLossy)
		}
	}
	for _, keep := range []string{"true", "true", "false"} {
		j := b.Document(exitcode.OK, "copy", b.Src, b.Dst, "--id", "j", "--set", "preserve.hard_links="+keep)
		if len(j.Leftovers)+len(j.Verdict.Notes) > 0 {
			t.Errorf("after linking, the job has the leftovers %+v and the notes %+v, want none", j.Leftovers, j.Verdict.Notes)
		}
	}
	if out, _ := b.Run(exitcode.OK, "ctl", "report", "j", "--local", "--lost"); out != "" {
		t.Errorf("ctl report --lost prints %q, want nothing", out)
	}
}
