package importjob_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file"
)

// withBucket returns a bench whose folder Src is every bucket of s3://.
func withBucket(t *testing.T) *treetest.Bench {
	t.Helper()
	b := treetest.NewBench(t)
	b.App.Stores["s3"] = store.Provider{
		Validate: func(store.Location) error { return nil },
		Open: func(ctx context.Context, cfg store.Config) (store.Destination, error) {
			cfg.Location = store.Location{Scheme: "file", Path: filepath.Join(b.Src, cfg.Location.Path)}
			return file.Open(ctx, cfg)
		},
	}
	return b
}

// TestUncleanPrefixes: s3://bkt/$UNSET/new is legal, and seldom meant.
func TestUncleanPrefixes(t *testing.T) {
	t.Parallel()
	b := withBucket(t)
	b.Write("old/a", "content")
	for prefix, want := range map[string]bool{"/new": true, "new//": true, "./new/": true, "d/../new": true, "/old/": false, "new/": false, "..new": false} {
		_, errs := b.Run(term.CodeDone, "import", "--dry-run", t.TempDir(), "s3://bkt/"+prefix)
		if strings.Contains(errs, "is taken as it is") != want {
			t.Errorf("%q: said %q", prefix, errs)
		}
	}
}

// TestOddNamesThatExist: a name that looks like a slip is refused only as long as nothing has it.
func TestOddNamesThatExist(t *testing.T) {
	t.Parallel()
	b := withBucket(t)
	plain := filepath.Join(b.Src, "d")
	for _, name := range []string{"$AVG", "{{cookiecutter.name}}", "<unknown>", "第一章。", "end ", "关于“通知”", "year=2024&region=eu"} {
		if err := os.Mkdir(filepath.Join(b.Src, name), 0o755); err != nil {
			t.Fatal(err)
		}
		b.Run(term.CodeMisuse, "import", "--dry-run", "s3://bkt/"+name, b.Dst)
		b.Run(term.CodeMisuse, "import", "--dry-run", plain, "s3://bkt/"+name)
		b.Write(name+"/a", "content")
		for _, place := range []string{"s3://bkt/" + name, filepath.Join(b.Src, name)} {
			b.Run(term.CodeDone, "import", "--dry-run", place, b.Dst)
			b.Run(term.CodeDone, "import", "--dry-run", plain, place+"/new/")
		}
	}
	b.Run(term.CodeMisuse, "import", "--dry-run", plain, filepath.Join(b.Src, "$AVG", "$DATE"))
	b.Run(term.CodeMisuse, "import", "--dry-run", plain, "s3://bkt/$AVG/$DATE")
}
