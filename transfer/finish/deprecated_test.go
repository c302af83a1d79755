//go:build linux || darwin

package finish

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file"
)

func TestCallersOfEarlierReleases(t *testing.T) {
	mtime := time.Unix(1e9, 0)
	open := func(role store.Role) (store.Destination, string) {
		root := t.TempDir()
		dir := filepath.Join(root, "d")
		s, err := file.Open(t.Context(), store.Config{Location: store.Location{Scheme: "file", Path: root}, Role: role})
		if err := errors.Join(err, os.Mkdir(dir, 0o755)); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Close() })
		return s, dir
	}
	list := func(s store.Source) *listing.Pager {
		return listing.NewPager(request.Plain(s).Source(), store.ListOptions{})
	}
	for _, byKeys := range []bool{false, true} {
		src, original := open(store.RoleSource)
		dst, copied := open(store.RoleDestination)
		if err := os.Chtimes(original, mtime, mtime); err != nil {
			t.Fatal(err)
		}
		task := &Task{Requests: request.Plain(src), Filter: &filter.Filter{}, DirTimes: true}
		if byKeys {
			task.Keys = func(visit func(string) error) error { return visit("d/f") }
		} else {
			task.Join = &listing.Joiner{Src: list(src), Dst: list(dst)}
		}
		_, err := task.Run(t.Context(), src, dst)
		if info, statErr := os.Stat(copied); err != nil || statErr != nil || !info.ModTime().Equal(mtime) {
			t.Errorf("with a key list %v, Run() = %v and leaves the directory %v; want the time %v", byKeys, err, info, mtime)
		}
	}
}
