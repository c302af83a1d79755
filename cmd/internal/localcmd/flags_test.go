//go:build integration

package localcmd_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestSinceCountsBack: --since 24h takes what changed in the last day, and nothing older.
func TestSinceCountsBack(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	old := time.Now().Add(-48 * time.Hour)
	for _, name := range []string{"0", "1", "2"} {
		if err := os.Chtimes(filepath.Join(b.Src, "d", name), old, old); err != nil {
			t.Fatal(err)
		}
	}
	if d := b.Document(exitcode.OK, "import", b.Src, b.Dst, "--since", "24h"); d.Objects.Copied != 7 || d.Objects.Filtered != 3 {
		t.Errorf("a day: %+v", d.Objects)
	}
	if d := b.Document(exitcode.OK, "import", b.Src, b.Dst, "--since", "3d"); d.Objects.Copied != 3 || d.Objects.Skipped != 7 {
		t.Errorf("three days: %+v", d.Objects)
	}
	b.Run(exitcode.Usage, "import", b.Src, b.Dst, "--since", "yesterday")
}

// TestSinceKeepsWhatFailed: the next run with a later window takes what failed in the one before as well.
func TestSinceKeepsWhatFailed(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	old := time.Now().Add(-12 * time.Hour)
	if err := os.Chtimes(filepath.Join(b.Src, "d", "1"), old, old); err != nil {
		t.Fatal(err)
	}
	inTheWay := filepath.Join(b.Dst, "d", "1")
	if err := os.MkdirAll(filepath.Join(inTheWay, "x"), 0o755); err != nil {
		t.Fatal(err)
	}
	if d := b.Document(exitcode.Failed, "import", b.Src, b.Dst, "--since", "24h"); d.Objects.Failed != 1 {
		t.Errorf("with a folder in the way: %+v", d.Objects)
	}
	if err := os.RemoveAll(inTheWay); err != nil {
		t.Fatal(err)
	}
	if d := b.Document(exitcode.OK, "import", b.Src, b.Dst, "--since", "1h"); d.Objects.Copied != 1 || d.Objects.Filtered != 0 {
		t.Errorf("after it: %+v", d.Objects)
	}
	if d := b.Document(exitcode.OK, "import", b.Src, b.Dst, "--since", "1h"); d.Objects.Filtered != 1 {
		t.Errorf("once all went well: %+v", d.Objects)
	}
}

// TestQuiet: --quiet prints nothing where all goes well, and what went wrong all the same.
func TestQuiet(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	if out, errs := b.Run(exitcode.OK, "import", b.Src, b.Dst, "--quiet", "--bandwidth", "1G"); out+errs != "" {
		t.Errorf("said %q and %q", out, errs)
	}
	b.CheckCopied()
	_, errs := b.Run(exitcode.Fatal, "import", filepath.Join(b.Dir, "none"), b.Dst, "--quiet")
	output.Contains(t, "refusal", errs, filepath.Join(b.Dir, "none"))
	b.Write("d/1", "something else")
	out, _ := b.Run(exitcode.Differs, "import", b.Src, b.Dst, "--quiet", "--type", "verify")
	output.Contains(t, "report", out, "differ")
	out, _ = b.Run(exitcode.OK, "import", b.Src, "--quiet", "--type", "list")
	output.Contains(t, "list", out, "d/1\t")
}

// TestQuietTellsOfMissingObjects: a mistyped source or list ends with exit code 0, so the report is all that shows it.
func TestQuietTellsOfMissingObjects(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	out, _ := b.Run(exitcode.OK, "import", t.TempDir(), b.Dst, "--quiet")
	output.Contains(t, "an empty source", out, "the source has no objects")
	b.Write("keys", "d/1\nd/typo\n")
	list := "filter.keys_from=" + filepath.Join(b.Src, "keys")
	out, _ = b.Run(exitcode.OK, "import", b.Src, b.Dst, "--quiet", "--set", list)
	output.Contains(t, "a copy", out, "d/typo", ", but 1 of 2 objects was not found at the source")
	out, _ = b.Run(exitcode.OK, "import", b.Src, b.Dst, "--quiet", "--set", list, "--type", "verify")
	output.Contains(t, "a verification", out, ", but 1 of 2 objects was not found at the source")
}

// TestRestartGoesOn: who is killed while the state of other places is forgotten is not asked for --restart again.
func TestRestartGoesOn(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	other := filepath.Join(b.Dir, "other")
	b.Run(exitcode.OK, "import", b.Src, other, "--id", "x")
	_, errs := b.Run(exitcode.Usage, "import", b.Src, b.Dst, "--id", "x")
	output.Contains(t, "other places", errs, "--restart")
	mark := filepath.Join(b.Env["XDG_STATE_HOME"], "brigade/jobs/x/restart")
	if err := os.WriteFile(mark, nil, 0o600); err != nil { // as a run with --restart left it that was killed
		t.Fatal(err)
	}
	b.Run(exitcode.OK, "import", b.Src, b.Dst, "--id", "x")
	b.CheckCopied()
	if _, err := os.Stat(mark); !os.IsNotExist(err) {
		t.Errorf("the mark is still there: %v", err)
	}
}

// TestBlankInBraces: the pattern is valid, so it keeps its meaning and only draws a note.
func TestBlankInBraces(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	_, errs := b.Run(exitcode.OK, "import", b.Src, b.Dst, "--dry-run", "--exclude", "*.{bin, txt}")
	output.Contains(t, "stderr", errs, "spaces inside braces are matched literally")
	_, errs = b.Run(exitcode.OK, "import", b.Src, b.Dst, "--dry-run", "--exclude", "{*.bin,./tmp/**}")
	output.Contains(t, "stderr", errs, "./ or / inside braces is matched literally")
}

// TestOptionInPrefix: without its question mark, the endpoint would be part of the keys.
func TestOptionInPrefix(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	url := "s3://bkt/x？region=eu?endpoint=http://127.0.0.1:1"
	_, errs := b.Run(exitcode.Usage, "import", b.Src, url)
	output.Contains(t, "destination", errs, "destination.url: the prefix contains a URL option")
	_, errs = b.Run(exitcode.Usage, "import", url, b.Dst)
	output.Contains(t, "source", errs, "source.url: the prefix contains a URL option")
}

// TestMistypedReferences: signing with the name of a variable would only bring "SignatureDoesNotMatch".
func TestMistypedReferences(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	for _, secret := range []string{"${SK}", "$DST_SK", "env：SK", "ENV:SK"} {
		b.Write("job.yaml", "source: {url: "+b.Src+"}\ndestination: {url: 's3://bkt/?endpoint=http://127.0.0.1:1', access_key: a, secret_key: '"+secret+"'}\n")
		_, errs := b.Run(exitcode.Usage, "import", filepath.Join(b.Src, "job.yaml"))
		output.Contains(t, secret, errs, "destination.secret_key: looks like a mistyped secret reference", "env:NAME")
	}
}
