//go:build integration

package ctl_test

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/ctl"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/report"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestHandOver writes the report of a job of a node and of an import in each format, and verifies it.
func TestHandOver(t *testing.T) {
	t.Parallel() // it mostly waits
	for name, start := range map[string]func(t *testing.T) (*treetest.Bench, func()){
		"import": func(t *testing.T) (*treetest.Bench, func()) {
			b := treetest.NewBench(t)
			return b, func() { b.Run(exitcode.Failed, "import", b.Src, b.Dst, "--id", "photos") }
		},
		"cluster": func(t *testing.T) (*treetest.Bench, func()) {
			n := treetest.StartNode(t)
			return n.Bench, func() {
				n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
				n.Reaches("photos", fsm.Failed)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			b, work := start(t)
			b.Put = func(_ context.Context, key string) error {
				if key == "d/3" {
					return &store.Error{Op: "put", Key: key, Class: store.Permanent, Err: errors.New("no entry")}
				}
				return nil
			}
			work()
			roots := map[string]bool{}
			for _, format := range report.Formats() {
				file := filepath.Join(t.TempDir(), "photos."+format)
				out, _ := b.Run(exitcode.OK, "ctl", "report", "photos", "--output", file, "--json")
				var done ctl.WrittenReport
				if err := json.Unmarshal([]byte(out), &done); err != nil || done.Records != 10 || done.Format != format || done.File != file {
					t.Errorf("output = %s, %v; want 10 records written as %s to %s", out, err, format, file)
				}
				roots[done.Root] = true
				out, _ = b.Run(exitcode.OK, "verify-report", file, "--key", done.Fingerprint)
				output.Contains(t, format, out, "is intact: 10 records for job photos, pass 1", "failed    1 object", "which matches --key")
			}
			if len(roots) != 1 {
				t.Errorf("the formats have the roots %v", roots)
			}
			file := filepath.Join(t.TempDir(), "photos.html")
			b.Run(exitcode.OK, "ctl", "report", "photos", "-o", file, "--lang", "zh")
			b.Run(exitcode.OK, "verify-report", file)
			page, _ := os.ReadFile(file)
			output.Contains(t, "the Chinese page", string(page), "<strong>迁移尚未完成</strong>", "1 个对象复制失败", "<b>9</b>")
		})
	}
}

// TestVerifyReportRefuses what is no report, and names what was changed in one.
func TestVerifyReportRefuses(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Run(exitcode.OK, "import", b.Src, b.Dst, "--id", "photos")
	file := filepath.Join(t.TempDir(), "photos.jsonl")
	b.Run(exitcode.OK, "ctl", "report", "photos", "-o", file)
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(strings.Replace(string(text), `"outcome":"copied"`, `"outcome":"vanished"`, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	out, _ := b.Run(exitcode.Differs, "verify-report", file)
	output.Contains(t, "changed", out, "FAILED verification", "record 1 (d/0) was modified")
	_, errs := b.Run(exitcode.Usage, "verify-report", file, "--key", "12")
	output.Contains(t, "short key", errs, "invalid key fingerprint")
	_, errs = b.Run(exitcode.Usage, "ctl", "report", "photos", "-o", file, "--format", "xml")
	output.Contains(t, "format", errs, `unknown format "xml"; allowed: jsonl, csv`)
	b.Run(exitcode.Usage, "ctl", "report", "photos", "-o", file, "--lang", "zh")
	b.Run(exitcode.Usage, "ctl", "report", "photos", "-o", file+".html", "--lang", "fr")
	_, errs = b.Run(exitcode.Usage, "ctl", "report", "photos", "-o", b.Dst, "--format", "csv")
	output.Contains(t, "a folder", errs, "is not a regular file")
	_, errs = b.Run(exitcode.Fatal, "verify-report", filepath.Join(b.Src, "d/0"))
	output.Contains(t, "no report", errs, "not a report")
}

// TestHandOverWithoutRecords: where records are lost, neither the report nor who verifies it says that all is there.
func TestHandOverWithoutRecords(t *testing.T) {
	t.Parallel() // it mostly waits
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
	n.Reaches("photos", fsm.Succeeded)
	lost := 0
	err := filepath.WalkDir(filepath.Join(n.Data, "spool"), func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		lost++
		return os.Remove(path)
	})
	if err != nil || lost == 0 {
		t.Fatalf("%d segments removed, %v", lost, err)
	}
	for _, format := range []string{report.CSV, report.HTML} {
		file := filepath.Join(t.TempDir(), "photos."+format)
		_, errs := n.Run(exitcode.Fatal, "ctl", "report", "photos", "-o", file)
		output.Contains(t, format, errs, "the report is incomplete", "could not be read")
		out, _ := n.Run(exitcode.Failed, "verify-report", file)
		output.Contains(t, format, out, "INCOMPLETE", "could not be read")
	}
}
