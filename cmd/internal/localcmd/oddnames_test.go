//go:build integration

package localcmd_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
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
			if _, err := os.Stat(cfg.Location.Path); err != nil && cfg.Role == store.RoleSource {
				cfg.Location.Path = t.TempDir() // a bucket has every prefix, most of them empty
			}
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
		_, errs := b.Run(exitcode.OK, "import", "--dry-run", t.TempDir(), "s3://bkt/"+prefix)
		if strings.Contains(errs, "is used as written") != want {
			t.Errorf(`prefix %q: stderr = %q, want an "is used as written" warning = %v`, prefix, errs, want)
		}
	}
}

// TestOddNamesThatExist: a name that looks like a typo gets an error or a warning until it exists.
func TestOddNamesThatExist(t *testing.T) {
	t.Parallel()
	b := withBucket(t)
	plain := filepath.Join(b.Src, "d")
	for name, code := range map[string]int{
		"$AVG": exitcode.Usage, "{{cookiecutter.name}}": exitcode.Usage, "a&region=eu": exitcode.Usage,
		"<unknown>": exitcode.OK, "第一章。": exitcode.OK, "end\x20": exitcode.OK, "关于“通知”": exitcode.OK,
		"year=2024&region=eu": exitcode.OK, "$web": exitcode.OK,
	} {
		if err := os.Mkdir(filepath.Join(b.Src, name), 0o755); err != nil {
			t.Fatal(err)
		}
		for _, sides := range [][]string{{"s3://bkt/" + name, b.Dst}, {plain, "s3://bkt/" + name}} {
			_, errs := b.Run(code, "import", "--dry-run", "--quiet", sides[0], sides[1])
			output.Contains(t, name, errs, ".url")
		}
		b.Write(name+"/a", "content")
		for _, place := range []string{"s3://bkt/" + name, filepath.Join(b.Src, name)} {
			b.Run(exitcode.OK, "import", "--dry-run", place, b.Dst)
			if _, errs := b.Run(exitcode.OK, "import", "--dry-run", plain, place+"/new/"); errs != "" {
				t.Errorf("import to %s/new/ printed %q, want nothing", place, errs)
			}
		}
	}
	b.Run(exitcode.Usage, "import", "--dry-run", plain, filepath.Join(b.Src, "$AVG", "$DATE"))
	b.Run(exitcode.Usage, "import", "--dry-run", plain, "s3://bkt/$AVG/$DATE")
}

// TestWildcardsInSource: braces and brackets are part of a name where the store has it, and of any new one at a destination.
func TestWildcardsInSource(t *testing.T) {
	t.Parallel()
	b := withBucket(t)
	for _, name := range []string{"{a,b}.jpg", "[0-9]", "＊.jpg", "5* hotels"} {
		_, errs := b.Run(exitcode.Usage, "import", "--dry-run", "--delete", "s3://bkt/"+name, b.Dst) // A copy expands a *.
		output.Contains(t, name, errs, store.NoWildcards)
		b.Run(exitcode.OK, "import", "--dry-run", filepath.Join(b.Src, "d"), "s3://bkt/"+name)
		b.Write(name+"/a", "content")
		b.Run(exitcode.OK, "import", "--dry-run", "s3://bkt/"+name, b.Dst)
	}
}

// TestOddSourceWithWrongKeys: what is said is that the store refuses, not that the name is a slip.
func TestOddSourceWithWrongKeys(t *testing.T) {
	t.Parallel()
	b := withBucket(t)
	b.App.Stores["s3"] = store.Provider{Validate: b.App.Stores["s3"].Validate, Open: func(context.Context, store.Config) (store.Destination, error) {
		return nil, &store.Error{Op: "list", Class: store.Auth, Err: errors.New("wrong signature")}
	}}
	_, errs := b.Run(exitcode.Fatal, "import", "s3://bkt/movies [HD]/", b.Dst)
	output.Contains(t, "stderr", errs, "wrong signature")
}

// TestShortSecretInURL: KEY:SEC/RET@BUCKET has the form of a folder in a bucket of a tenant of Ceph. Only the store can tell them apart.
func TestShortSecretInURL(t *testing.T) {
	t.Parallel()
	b := withBucket(t)
	s3 := b.App.Stores["s3"]
	b.App.Stores["s3"] = store.Provider{Validate: s3.Validate, Open: func(ctx context.Context, cfg store.Config) (store.Destination, error) {
		if strings.Contains(strings.ToLower(cfg.Location.String()), "hush") {
			t.Errorf("the store is asked for %s", cfg.Location)
		}
		if cfg.Location.Bucket != "tenant:photos" {
			return nil, os.ErrNotExist
		}
		return s3.Open(ctx, cfg)
	}}
	for _, url := range []string{"s3://key:Hush/x@bkt", "s3://key:a/hush@bkt", "s3://key:/hush@bkt/x/", "s3://key:a/hush/*@bkt/", "s3://key:a/hush%@bkt/", "oss://key:a/hush@bkt"} {
		for _, args := range [][]string{{url, b.Dst}, {b.Src, url}} {
			out, errs := b.Run(exitcode.Usage, append([]string{"import", "--json"}, args...)...)
			if strings.Contains(out+errs, "hush") || !strings.Contains(errs, "%40") {
				t.Errorf("import %q printed %s%s; want a hint about %%40 and no secret", args, out, errs)
			}
		}
	}
	for _, args := range [][]string{
		{b.Src, "s3://key:Hush%2Fx@bkt/"}, {b.Src, b.Dst, "--set", "filter.keys_from=s3://key:Hush/x@bkt/keys.txt"},
	} {
		if out, errs := b.Run(exitcode.Usage, append([]string{"import", "--json"}, args...)...); strings.Contains(out+errs, "Hush") {
			t.Errorf("import %q printed the secret: %s%s", args, out, errs)
		}
	}
	b.Run(exitcode.OK, "import", "--dry-run", t.TempDir(), "s3://tenant:photos/ann@example.com/")
}

func TestRejectedWildcardComesWithACommand(t *testing.T) {
	t.Parallel()
	b := withBucket(t)
	for source, code := range map[string]int{"s3://bkt/d/*.jpg": exitcode.Usage, filepath.Join(b.Src, "*.jpg"): exitcode.Fatal} {
		_, errs := b.Run(code, "sync", "--yes", source, b.Dst)
		output.Contains(t, source, errs, "for the objects that match, run: ")
	}
}
