//go:build integration

package transfer

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestPreviewFindsObstaclesBesideMissingDirectories(t *testing.T) {
	from, to := t.TempDir(), t.TempDir()
	create := func(dir, key string) {
		path := filepath.Join(dir, key)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, nil, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	want := map[string]bool{ // whether the key is blocked
		"a/file/1": true, "a/file/below/2": true, "a/dir": true, "a/missing/3": false, "a/new": false, "b/c/4": false,
	}
	for key := range want {
		create(from, key)
	}
	create(to, "a/file")
	create(to, "a/dir/other")
	b := newBench(t, openRealDisk(t, from, store.RoleSource), openRealDisk(t, to, store.RoleDestination).(store.Destination))
	got := map[string]bool{}
	err := b.n.Preview(t.Context(), b.job, func(v Preview) error {
		if v.Action == "copy" {
			got[v.Key] = v.Refused
		}
		return nil
	})
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Errorf("Preview() = %v, blocked keys mismatch (-want +got):\n%s", err, diff)
	}
}
