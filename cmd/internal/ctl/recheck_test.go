//go:build integration

package ctl_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestRecheckOfFiles checks a folder against the reports of a pass that copied and of one that skipped, after the source is gone.
func TestRecheckOfFiles(t *testing.T) {
	t.Parallel()
	b, dir := treetest.NewBench(t), t.TempDir()
	first, second, page := filepath.Join(dir, "1.csv"), filepath.Join(dir, "2.parquet"), filepath.Join(dir, "3.html")
	for i, file := range []string{first, second, page} {
		id := []string{"photos", "skips", "photos"}[i] // a job that copied nothing has no evidence to carry
		b.Run(exitcode.OK, "import", b.Src, b.Dst, "--id", id)
		b.Run(exitcode.OK, "ctl", "report", id, "-o", file)
	}
	if err := os.RemoveAll(b.Src); err != nil {
		t.Fatal(err)
	}
	check := func(code int, file string, more ...string) string {
		t.Helper()
		out, errs := b.Run(code, append([]string{"verify-report", file, "--against", b.Dst}, more...)...)
		return out + errs
	}
	saved := filepath.Join(b.Dst, ".old", "brigade-20260301T020000Z-5f3a9c01")
	if err := errors.Join(os.MkdirAll(saved, 0o700), os.WriteFile(filepath.Join(saved, "a"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if out := check(exitcode.OK, first); strings.Contains(out, "extra") {
		t.Errorf("what a pass saved counts as extra:\n%s", out)
	}
	output.Contains(t, "copied", check(exitcode.OK, first), "10  same checksum")
	output.Contains(t, "skipped", check(exitcode.OK, second), "content not compared")
	output.Contains(t, "nothing to reread by", check(exitcode.Failed, second, "--reread"), "could NOT be fully verified")
	output.Contains(t, "page", check(exitcode.Usage, page), "has no records")
	b.Run(exitcode.Usage, "verify-report", first, "--reread")
	b.Run(exitcode.Usage, "verify-report", first, "--against", "")

	at := func(key string) string { return filepath.Join(b.Dst, key) }
	was, err := os.Stat(at("d/3"))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.WriteFile(at("d/3"), make([]byte, was.Size()), 0o600), os.Chtimes(at("d/3"), was.ModTime(), was.ModTime()),
		os.Rename(at("d/4"), at("new")), os.Chtimes(at("d/5"), time.Time{}, was.ModTime().Add(time.Hour))); err != nil {
		t.Fatal(err)
	}
	output.Contains(t, "damaged", check(exitcode.Differs, first), "does NOT match the report", "d/3: crc64nvme differs", "no longer at the destination\n    d/4",
		"8  same checksum", "    new")
	output.Contains(t, "damaged, by times", check(exitcode.Differs, second), "d/4", "d/5: the modification time differs")
	output.Contains(t, "JSON", check(exitcode.Differs, first, "--json"), `"ok":false`, `"missing"`)
}

// TestVerifyUntil: the key leaves newer objects out of a verification, and never out of the copy that the same file describes.
func TestVerifyUntil(t *testing.T) {
	t.Parallel() // it mostly waits
	n := treetest.StartNode(t)
	limit, newer := time.Now().Add(time.Hour).UTC().Truncate(time.Second), filepath.Join(n.Src, "d/3")
	if err := errors.Join(os.Chtimes(newer, limit, limit.Add(time.Second)), os.Chtimes(filepath.Join(n.Src, "d/4"), limit, limit)); err != nil {
		t.Fatal(err)
	}
	key := "verify_until: " + limit.Format(time.RFC3339)
	_, warning := n.Run(exitcode.OK, "ctl", "add", n.JobFile("copy"), "--set", "verify_until=2024-01-31", "--dry-run")
	output.Contains(t, "ctl add", warning, "warning: verify_until: has no effect on a job of type copy")
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("copy", key))
	n.Reaches("copy", fsm.Succeeded)
	if err := os.Remove(filepath.Join(n.Dst, "d/3")); err != nil {
		t.Fatal(err)
	}
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("check", key, "type: verify"))
	n.Reaches("check", fsm.Succeeded)
	if got := n.Status("check").Objects; got.Filtered != 1 || got.Skipped != 9 {
		t.Errorf("object counts = %+v, want 1 filtered and 9 skipped", got)
	}
	out, _ := n.Run(exitcode.OK, "ctl", "report", "check")
	output.Contains(t, "report", out, "modified after "+limit.Format(time.RFC3339))
	n.Run(exitcode.OK, "ctl", "edit", "check", "--set", "verify_until=2200-01-01")
	n.Run(exitcode.OK, "ctl", "run", "check")
	n.Reaches("check", fsm.Failed)
	out, _ = n.Run(exitcode.OK, "ctl", "why", "check", "d/3")
	output.Contains(t, "why", out, "it failed verification", "does not repair differences", "not at the destination")
}

// TestVerifyFiltersBothSides: what only the destination has is no difference if the job is not about it.
func TestVerifyFiltersBothSides(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Run(exitcode.OK, "import", b.Src, b.Dst)
	extra, limit := filepath.Join(b.Dst, "own.log"), time.Now().Add(time.Hour).UTC().Truncate(time.Second)
	if err := errors.Join(os.WriteFile(extra, nil, 0o600), os.Chtimes(extra, limit, limit)); err != nil {
		t.Fatal(err)
	}
	for set, code := range map[string]int{
		"filter.exclude=*.log": exitcode.OK, "filter.exclude=*.tmp": exitcode.Differs,
		"filter.include=d/**": exitcode.OK, "filter.include=**": exitcode.Differs,
		"verify_until=" + limit.Add(-time.Second).Format(time.RFC3339): exitcode.OK, "verify_until=" + limit.Format(time.RFC3339): exitcode.Differs,
	} {
		b.Run(code, "import", b.Src, b.Dst, "--type", "verify", "--set", set)
	}
}
