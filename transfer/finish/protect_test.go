//go:build unix

package finish

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/hardlink"
	"github.com/bucketbrigade/brigade/transfer/store"
)

var cutover = time.Unix(1e9, 0)

func sinceCutover(ctime time.Time) bool { return ctime.After(cutover) }

func TestProtectsFile(t *testing.T) {
	old, recent := cutover.Add(-time.Hour), cutover.Add(time.Hour)
	for name, c := range map[string]struct {
		dst             store.FileStatus
		links           uint64 // of the source file
		protects        func(time.Time) bool
		protected, lost bool
	}{
		"the pass's own copy":   {store.FileStatus{Size: 1, ModTime: old, Changed: recent}, 2, sinceCutover, false, false},
		"another size":          {store.FileStatus{Size: 2, ModTime: old, Changed: recent}, 2, sinceCutover, true, true},
		"another time":          {store.FileStatus{Size: 1, ModTime: recent, Changed: recent}, 2, sinceCutover, true, true},
		"no link at the source": {store.FileStatus{Size: 2, Changed: recent}, 1, sinceCutover, true, false},
		"before the cutover":    {store.FileStatus{Size: 2, Changed: old}, 2, sinceCutover, false, false},
		"no cutover":            {store.FileStatus{Size: 2, Changed: recent}, 2, nil, false, false},
	} {
		task := &Task{Protects: c.protects}
		got := task.protectsFile("k", store.FileStatus{Size: 1, ModTime: old, Links: c.links}, c.dst)
		if lost := task.losses.sorted(); got != c.protected || (len(lost) > 0) != c.lost {
			t.Errorf("%s: protectsFile() = %t with the losses %v, want %t and a loss: %t", name, got, lost, c.protected, c.lost)
		}
	}
}

// changedAt is a destination whose directories all have one ctime.
type changedAt struct {
	hardlink.Destination
	ctime time.Time
}

func (d changedAt) DirChanged(fs.FileInfo) time.Time { return d.ctime }

func TestProtectsDir(t *testing.T) {
	old, recent := cutover.Add(-time.Hour), cutover.Add(time.Hour)
	open := func(mode fs.FileMode, mtime time.Time) *os.File {
		path := t.TempDir()
		dir, err := os.Open(path)
		if err := errors.Join(err, os.Chmod(path, mode), os.Chtimes(path, mtime, mtime)); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { dir.Close() })
		return dir
	}
	source, otherMode, otherTime := open(0o700, old), open(0o750, old), open(0o700, recent)
	for name, c := range map[string]struct {
		to              *os.File
		ctime           time.Time
		dirTimes        bool
		protects        func(time.Time) bool
		protected, lost bool
	}{
		"equal":                  {source, recent, true, sinceCutover, true, false},
		"another mode":           {otherMode, recent, false, sinceCutover, true, true},
		"another time":           {otherTime, recent, true, sinceCutover, true, true},
		"times are not required": {otherTime, recent, false, sinceCutover, true, false},
		"before the cutover":     {otherTime, old, true, sinceCutover, false, false},
		"the source was locked":  {otherMode, old, true, sinceCutover, true, true},
		"not switched":           {otherMode, old, true, sinceCutover, false, false},
		"no cutover":             {otherMode, recent, true, nil, false, false},
	} {
		task := &Task{Protects: c.protects, DirTimes: c.dirTimes, to: changedAt{ctime: c.ctime}}
		task.Switched = func(string) bool { return name != "not switched" }
		got, err := task.protectsDir("d/", source, c.to)
		if lost := task.losses.sorted(); err != nil || got != c.protected || (len(lost) > 0) != c.lost {
			t.Errorf("%s: protectsDir() = %t, %v with the losses %v, want %t and a loss: %t", name, got, err, lost, c.protected, c.lost)
		}
		// The pass's own copies change a directory too.
		lost := fmt.Sprint(task.losses.sorted())
		if want := c.lost && c.ctime.Equal(recent); strings.Contains(lost, "Brigade or an application") != want {
			t.Errorf("%s: protectsDir() reports %s; want it to name Brigade as a possible writer: %t", name, lost, want)
		}
	}
}
