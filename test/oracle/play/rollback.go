package play

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/test/oracle"
)

// These actions occur only in the sequences of DrawRollback. Step.Key is a directory.
const (
	Release  Deed = "release"   // a directory gets the files of a release that is Step.Size days old
	RollBack Deed = "roll-back" // a source directory changes places with one that is outside the source
	Exchange Deed = "exchange"  // a destination directory changes places with Step.To
	Rest     Deed = "rest"      // nothing happens for Step.Size seconds
)

// releaseFiles holds the sizes of the files in every release, by name.
var releaseFiles = map[string]int{"index": 40, "lib/app": 700, "version": 14}

// restToBeTrusted is the number of seconds after which a pass takes the ctime of a file for old. A test
// cannot set a ctime.
const restToBeTrusted = 12

// DrawRollback returns a sequence in which whole directories are renamed between passes. They hold
// releases, whose files differ only in their content and in their old modification times.
func DrawRollback(seed uint64) *Sequence {
	d := &drawer{Rand: rand.New(rand.NewPCG(seed, 0x401bac)), options: Options{}}
	d.Seed, d.Pair, d.Tasks, d.ByNode = seed, pairs[seed%uint64(len(pairs))], 1+d.IntN(5), d.chance(50)
	if d.chance(50) {
		d.set(Delete, "apply")
	}
	if d.chance(25) {
		d.set(Backup, backupDir)
	}
	dirs, ages := []string{"site", "apps/blue", "apps/green"}, d.Perm(6)
	for i, dir := range dirs {
		d.add(Step{Do: Release, Key: dir, Size: ages[2*i]})
		d.add(Step{Do: RollBack, Key: dir})
		d.add(Step{Do: Release, Key: dir, Size: ages[2*i+1]})
	}
	d.add(Step{Do: Write, Key: "robots.txt", Size: d.size(), Old: true})
	d.add(Step{Do: Rest, Size: 1})
	d.add(Step{Do: Run})
	d.add(Step{Do: Rest, Size: restToBeTrusted})
	d.add(Step{Do: Run})
	for round := range 2 + d.IntN(2) {
		d.add(Step{Do: RollBack, Key: pick(d, dirs)})
		switch d.IntN(4) {
		case 0:
			d.add(Step{Do: Rename, Key: pick(d, dirs), To: "retired/" + string(rune('a'+round))})
		case 1:
			d.add(Step{Do: Exchange, Key: dirs[0], To: pick(d, dirs[1:])})
		case 2:
			d.add(Step{Do: Run, Kill: 1 + d.IntN(10)})
			d.add(Step{Do: RollBack, Key: pick(d, dirs)})
			d.add(Step{Do: Run})
		}
		d.add(Step{Do: Run})
	}
	return &d.Sequence
}

// rollbackStep performs one of the actions of this file.
func (w *world) rollbackStep(s Step) error {
	switch s.Do {
	case Release:
		return w.release(s.Key, s.Size)
	case RollBack:
		return w.rollBack(s.Key)
	case Exchange:
		return w.exchange(s.Key, s.To)
	}
	time.Sleep(time.Duration(s.Size) * time.Second)
	return nil
}

func (w *world) release(dir string, days int) error {
	modified := time.Now().Add(-month).AddDate(0, 0, -days)
	for name, size := range releaseFiles {
		key, o := dir+"/"+name, oracle.Object{Data: w.content(size)}
		err := w.history.Change(key, &o, func() (err error) {
			o, err = w.src.put(key, o.Data, modified, "")
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// rollBack swaps a source directory with its spare. Either may be missing. In a bucket, the objects return
// with their old times, as older versions do.
func (w *world) rollBack(dir string) error {
	spare, err := newDisk(filepath.Join(w.dir, "spare"))
	if err != nil {
		return err
	}
	returning, err := spare.all()
	if err != nil {
		return err
	}
	files, onDisk := w.src.(*disk)
	if onDisk {
		if err := swapDirectories(files.path(dir), spare.path(dir), spare.staging); err != nil {
			return err
		}
	}
	for name := range releaseFiles {
		key := dir + "/" + name
		old, hadOld := w.history.Now(key)
		var next *oracle.Object
		if o, ok := returning.Objects[key]; ok {
			next = &o
		}
		err := w.history.Change(key, next, func() error {
			switch {
			case onDisk:
				return nil
			case hadOld:
				return swapObject(w.src, spare, key, &old, next)
			}
			return swapObject(w.src, spare, key, nil, next)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// swapObject moves the object out from a bucket to the spare disk, and the object in the other way. Either
// may be nil.
func swapObject(from shelf, spare *disk, key string, out, in *oracle.Object) (err error) {
	switch {
	case out != nil:
		_, err = spare.put(key, out.Data, out.Modified, "")
	case in != nil:
		err = spare.remove(key)
	}
	switch {
	case err != nil:
	case in != nil:
		*in, err = from.put(key, in.Data, in.Modified, "")
	case out != nil:
		err = from.remove(key)
	}
	return err
}

// exchange swaps two directories of a destination disk.
func (w *world) exchange(a, b string) error {
	files, onDisk := w.dst.(*disk)
	if !onDisk || len(w.sourceKeys(a+"/")) == 0 || len(w.sourceKeys(b+"/")) == 0 {
		return nil
	}
	for _, key := range w.history.Keys() {
		if strings.HasPrefix(key, a+"/") || strings.HasPrefix(key, b+"/") {
			w.meddle(key)
		}
	}
	return swapDirectories(files.path(a), files.path(b), files.staging)
}

// swapDirectories renames a to b and b to a, by way of the directory staging. It then creates and removes
// a file in each, so that their times no longer show the move.
func swapDirectories(a, b, staging string) error {
	aside := filepath.Join(staging, "directory")
	for _, move := range [][2]string{{a, aside}, {b, a}, {aside, b}} {
		if err := os.MkdirAll(filepath.Dir(move[1]), 0o755); err != nil {
			return err
		}
		err := os.Rename(move[0], move[1])
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		note := filepath.Join(move[1], "note")
		if err := errors.Join(err, os.WriteFile(note, nil, 0o644), os.Remove(note)); err != nil {
			return err
		}
	}
	return nil
}
