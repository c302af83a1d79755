//go:build integration

package listings_test

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"
	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/seeds"
)

const (
	bucket   = "bkt"
	pageKeys = 1000
)

// tree holds sorted keys. Each object's content is its last name.
type tree struct {
	keys  []string
	small string // a directory with few keys, without its slash
}

// newTree returns a directory of three pages, a sibling of two pages that precedes it, and small ones after it.
func newTree(t *testing.T) tree {
	t.Helper()
	r := rand.New(rand.NewPCG(seeds.For(t), 0))
	pick := func(choices ...string) string { return choices[r.IntN(len(choices))] }
	parent := pick("", "data/", "a/b/")
	name := parent + pick("photos", "v1", "2024")
	tr := tree{small: parent + "videos"}
	for _, dir := range []struct {
		name string
		keys int
	}{
		{name + pick("-old", ".bak", " 2", ".1"), pageKeys + 100}, {name, 2*pageKeys + 100}, {name + "0", 20},
		{name + "_new", 20}, {tr.small, 40},
	} {
		nested := r.IntN(3) == 0
		for i := range dir.keys + r.IntN(100) {
			below := ""
			if nested {
				below = fmt.Sprint(i%40, "/")
			}
			tr.keys = append(tr.keys, fmt.Sprintf("%s/%s%05d.jpg", dir.name, below, i))
		}
	}
	slices.Sort(tr.keys)
	return tr
}

// each calls f concurrently for all keys.
func each(t *testing.T, keys []string, f func(key string) error) {
	t.Helper()
	var group errgroup.Group
	group.SetLimit(8)
	for _, key := range keys {
		group.Go(func() error { return f(key) })
	}
	must(t, group.Wait())
}

// put repeats a write that fails with InternalError, as those to SeaweedFS do while it creates a bucket's volumes.
func (tr tree) put(t *testing.T, client *account.Client, prefix string) {
	t.Helper()
	each(t, tr.keys, func(key string) error {
		for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
			_, err := client.Put(t.Context(), bucket, prefix+key, account.Object{Data: []byte(filepath.Base(key))})
			failure, ok := errors.AsType[smithy.APIError](err)
			if !ok || failure.ErrorCode() != "InternalError" || time.Since(began) > 3*time.Minute {
				return err
			}
		}
	})
}

// write creates the files, which are too old for the checks of recent ones.
func (tr tree) write(t *testing.T, dir string) {
	t.Helper()
	old := time.Now().Add(-24 * time.Hour)
	for _, key := range tr.keys {
		path := filepath.Join(dir, key)
		must(t, os.MkdirAll(filepath.Dir(path), 0o755))
		must(t, os.WriteFile(path, []byte(filepath.Base(key)), 0o644))
		must(t, os.Chtimes(path, old, old))
	}
}

// filesIn returns the files below a directory, except for temporary ones.
func filesIn(dir string) (keys []string) {
	_ = fs.WalkDir(os.DirFS(dir), ".", func(key string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && strings.HasSuffix(key, ".jpg") {
			keys = append(keys, key)
		}
		return nil // A running copy renames files, and may not have created the directory.
	})
	return keys
}

func wantKeys(t *testing.T, what string, got, want []string) {
	t.Helper()
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("%s has %d keys, want the %d that were put", what, len(got), len(want))
	}
}

// wantObjects checks that all keys exist, or that none does.
func wantObjects(t *testing.T, client *account.Client, prefix string, keys []string, exist bool) {
	t.Helper()
	each(t, keys, func(key string) error {
		_, err := client.S3.HeadObject(t.Context(), &s3.HeadObjectInput{Bucket: new(bucket), Key: new(prefix + key)})
		if (err == nil) != exist {
			return fmt.Errorf("HEAD %s%s: error = %v, want the object to exist: %v", prefix, key, err, exist) //nolint:errorlint // err may be nil
		}
		return nil
	})
}
