package file

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestReadsLeaveAccessTimesAlone(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "opened", "small")
	old := time.Date(2019, 5, 6, 7, 8, 9, 0, time.UTC)
	names := []string{"opened", "small", "."}
	for _, name := range names {
		must(t, os.Chtimes(filepath.Join(dir, name), old, time.Time{}))
	}
	d := open(t, dir, store.RoleSource)
	body, o, err := d.Open(t.Context(), "opened", store.OpenOptions{Length: -1})
	must(t, err)
	_, err = io.Copy(io.Discard, body)
	must(t, err)
	must(t, body.Close())
	if o.Accessed != old.UnixNano() {
		t.Errorf("Open reported the access time %v, want %v", time.Unix(0, o.Accessed), old)
	}
	small, err := d.Stat(t.Context(), "small")
	must(t, err)
	if _, _, ok := d.ReadSmall("small", make([]byte, small.Size)); !ok {
		t.Error("ReadSmall failed, want it to read the file")
	}
	lister := d.List(store.ListOptions{})
	_, err = lister.Next(t.Context())
	must(t, err)
	lister.Close()
	for _, name := range names {
		info, err := os.Stat(filepath.Join(dir, name))
		must(t, err)
		if got := accessTime(info); !got.Equal(old) {
			t.Errorf("the access time of %q is %v after it was read, want %v", name, got, old)
		}
	}
}

func TestOnlyOneOpenIsWastedOnOtherUsersFiles(t *testing.T) {
	was := noAtimeRefused.Swap(false)
	t.Cleanup(func() { noAtimeRefused.Store(was) })
	own, err := os.Stat(t.TempDir())
	must(t, err)
	foreign, err := os.Stat(t.TempDir())
	must(t, err)
	foreign.Sys().(*syscall.Stat_t).Uid++
	var flags []int
	for _, info := range []fs.FileInfo{foreign, foreign, nil, own} {
		_, err := openKeepingAtime(info, func(flag int) (int, error) {
			flags = append(flags, flag)
			if flag != 0 && info != own {
				return 0, syscall.EPERM
			}
			return 0, nil
		})
		must(t, err)
	}
	if want := []int{openNoAtime, 0, 0, 0, openNoAtime}; !slices.Equal(flags, want) {
		t.Errorf("the opens had the flags %#x, want %#x", flags, want)
	}
}
