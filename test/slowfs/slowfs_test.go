//go:build integration && linux

package slowfs

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"
)

const files = 20

// filledDir returns a directory with the files 0, 1, and so on.
func filledDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for i := range files {
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprint(i)), []byte("content"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// statAll stats the files of a filledDir concurrently.
func statAll(t *testing.T, dir string) {
	var all sync.WaitGroup
	for i := range files {
		all.Go(func() {
			if _, err := os.Lstat(filepath.Join(dir, fmt.Sprint(i))); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
}

func TestEveryStepOfAWriteIsCounted(t *testing.T) {
	dir := t.TempDir()
	f := New(t, dir, Options{Cache: time.Hour})
	file, err := os.Create(filepath.Join(f.Dir, "new"))
	if err != nil {
		t.Fatal(err)
	}
	_, err = file.WriteString("content")
	err = errors.Join(err, file.Chmod(0o600), file.Sync(), file.Close(), os.Rename(file.Name(), file.Name()+"er"))
	if err != nil {
		t.Fatal(err)
	}
	stats := f.TakeStats()
	for _, operation := range []string{"create", "write", "setattr", "fsync", "rename"} {
		if stats.Calls[operation] != 1 {
			t.Errorf("calls = %v, want one %s", stats.Calls, operation)
		}
	}
	if got, err := os.ReadFile(filepath.Join(dir, "newer")); string(got) != "content" {
		t.Errorf("the directory behind the mount has %q, %v; want the content", got, err)
	}
}

func TestOptionsDecideWhichStatsReachTheServer(t *testing.T) {
	for _, c := range []struct {
		opts          Options
		first, second int // lookups
	}{
		{Options{}, files, files},
		{Options{Cache: time.Hour}, files, 0},
		{Options{Cache: time.Hour, Plus: true}, 0, 0},
	} {
		f := New(t, filledDir(t), c.opts)
		if _, err := os.ReadDir(f.Dir); err != nil {
			t.Fatal(err)
		}
		for i, want := range []int{c.first, c.second} {
			statAll(t, f.Dir)
			if got := f.TakeStats().Calls["lookup"]; got != want {
				t.Errorf("%+v: round %d of stats made %d lookups, want %d", c.opts, i+1, got, want)
			}
		}
	}
}

func TestSlotsLimitTheCallsInFlight(t *testing.T) {
	const delay, slots = 10 * time.Millisecond, 2
	f := New(t, filledDir(t), Options{Cache: time.Hour, Slots: slots})
	f.SetDelay(delay)
	began := time.Now()
	statAll(t, f.Dir)
	took, stats := time.Since(began), f.TakeStats()
	if want := files / slots * delay; took < want || stats.MaxInFlight > slots {
		t.Errorf("the stats took %v with %d in flight, want at least %v and at most %d", took, stats.MaxInFlight, want, slots)
	}
}
