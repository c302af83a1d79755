//go:build integration

package ctl_test

import (
	"context"
	"encoding/json"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/export"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/ports"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestExport writes the files of the old tools, of a job of a node and of an import, and copies by their lists of failures what had failed.
func TestExport(t *testing.T) {
	t.Parallel()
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
				if key == "d/3" || key == "d/7" {
					return &store.Error{Op: "put", Key: key, Class: store.Permanent, Err: errors.New("no entry")}
				}
				return nil
			}
			work()
			b.Put = nil
			out := filepath.Join(b.Dir, "old tool")
			var lists []string
			for _, format := range []string{export.Ossimport, export.Osstransfer} {
				text, _ := b.Run(exitcode.OK, "ctl", "export", "photos", out, "--format", format, "--json")
				var done export.Result
				if err := json.Unmarshal([]byte(text), &done); err != nil || done.Objects != 10 || done.Failed != 2 || !strings.HasPrefix(done.Folder, out) {
					t.Fatalf("export as %s = %+v, %v; want 10 objects, 2 failed, in a directory under %s", format, done, err, out)
				}
				_, errs := b.Run(exitcode.Fatal, "ctl", "export", "photos", out, "--format", format)
				output.Contains(t, "over files that are there", errs, done.Folder+" already exists")
			}
			errorLists, err := filepath.Glob(filepath.Join(out, "master/jobs/photos/failed_tasks/*/error.list"))
			if err != nil || len(errorLists) == 0 {
				t.Fatalf("Glob(error.list) = %v, %v; want at least one file", errorLists, err)
			}
			all := ""
			for _, name := range errorLists {
				text, err := os.ReadFile(name)
				if err != nil {
					t.Fatal(err)
				}
				all += string(text)
			}
			joined := filepath.Join(b.Dir, "error.list")
			if err := os.WriteFile(joined, []byte(all), 0o600); err != nil {
				t.Fatal(err)
			}
			lists = append(lists, joined, filepath.Join(out, "jobs/photos/photos-transfer-error-list.txt")+"?cut="+url.QueryEscape(filepath.ToSlash(b.Src)+"/"))
			for i, list := range lists {
				again := filepath.Join(b.Dir, "again", string(rune('a'+i)))
				if d := b.Document(exitcode.OK, "import", b.Src, again, "--set", "filter.keys_from="+list); d.Objects.Copied != 2 || d.Objects.Found != 2 {
					t.Errorf("import with key list %s: object counts = %+v, want 2 found and copied", list, d.Objects)
				}
				for _, key := range []string{"d/3", "d/7"} {
					if _, err := os.Stat(filepath.Join(again, key)); err != nil {
						t.Errorf("import with key list %s: Stat() = %v, want nil", list, err)
					}
				}
			}
		})
	}
}

// TestExportAsksOneNode: where a node does not answer, an import of the same name is not taken for its job.
func TestExportAsksOneNode(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Run(exitcode.OK, "import", b.Src, b.Dst, "--id", "photos")
	silent, err := ports.Address()
	if err != nil {
		t.Fatal(err)
	}
	token := filepath.Join(b.Dir, "token")
	if err := os.WriteFile(token, []byte("bgd_x"), 0o600); err != nil {
		t.Fatal(err)
	}
	out := filepath.Join(b.Dir, "out")
	b.Run(exitcode.Fatal, "ctl", "export", "photos", out, "--format", "ossimport", "--addr", silent, "--token-file", token)
	if _, err := os.Stat(out); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("files were written: %v", err)
	}
}

func TestExportBadInput(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	for name, test := range map[string]struct {
		code  int
		args  []string
		wants []string
	}{
		"no format":      {2, []string{"photos", "out"}, []string{"--format", "ossimport, osstransfer"}},
		"another format": {2, []string{"photos", "out", "--format", "csv"}, []string{`"csv"`, "ossimport, osstransfer"}},
		"no folder":      {2, []string{"photos", "--format", "ossimport"}, []string{"2 arguments"}},
		"no ID":          {2, []string{"../photos", "out", "--format", "ossimport"}, []string{"invalid job ID"}},
		"no such job":    {1, []string{"photos", "out", "--format", "ossimport"}, []string{"no node is running on this machine"}},
		"no such import": {1, []string{"photos", "out", "--format", "ossimport", "--state-dir", b.Dir}, []string{"no saved import state found"}},
	} {
		t.Run(name, func(t *testing.T) {
			_, errs := b.Run(test.code, append([]string{"ctl", "export"}, test.args...)...)
			output.Contains(t, "stderr", errs, test.wants...)
		})
	}
	if _, err := os.Stat(filepath.Join(b.Dir, "jobs")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a state was made: %v", err)
	}
}
