package play

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/test/oracle"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/xattr"
)

// tagName is the extended attribute that Tag changes.
const tagName = "user.oracle"

// escapedDisk is the kind of a disk with names=escape, for the function possible.
const escapedDisk = "disk with names=escape"

// destinationKind returns the kind of the destination, for the function possible.
func (w *world) destinationKind() string {
	if w.Escape {
		return escapedDisk
	}
	return w.To
}

// awkwardKeys need names=escape on a disk.
var awkwardKeys = []string{"b//c", "/first", "m/./dot", "at 12:30?", "con/x", "b/%2F/d"}

// drawFileOptions turns on names=escape, reflink=auto and preserve.xattrs in some sequences. It uses
// a separate random stream, so that it does not affect the seed's other steps.
func (d *drawer) drawFileOptions() {
	d.Rand = rand.New(rand.NewPCG(d.Seed, 0xf11e5))
	d.Reflink = d.From == "disk" && d.To == "disk" && d.Seed%2 == 0
	if d.To == "disk" && d.From != "oss" && d.chance(50) {
		d.Escape = true
		for _, key := range awkwardKeys {
			if (d.From != "disk" || possible("disk", key, nil)) && d.chance(50) {
				d.Steps = slices.Insert(d.Steps, 0, Step{Do: Write, Key: key, Size: d.size(), Old: true})
			}
		}
	}
	if d.From != "disk" || !d.chance(40) {
		return
	}
	// A new attribute changes a file's ctime, which since may take for the arrival of the file.
	tags := !slices.ContainsFunc(d.Steps, func(s Step) bool { return s.Option == Since })
	steps := []Step{{Do: Set, Option: Xattrs, Values: []string{"true"}}}
	for _, s := range d.Steps {
		if tags && (s.Do == Run || s.Do == Next) {
			steps = append(steps, Step{Do: Tag, Key: d.key(), Size: d.IntN(3)})
		}
		steps = append(steps, s)
	}
	d.Steps = steps
}

// tag sets an extended attribute of a source file, or removes it if the step's size is 0. It does
// nothing during a pass, which may already have processed the file.
func (w *world) tag(s Step) error {
	o, exists := w.history.Now(s.Key)
	if !exists || w.pass != nil {
		return nil
	}
	path := w.src.(*disk).path(s.Key)
	return w.history.Change(s.Key, &o, func() (err error) {
		if s.Size == 0 {
			if fileTag(path) == "" {
				return nil
			}
			err = unix.Removexattr(path, tagName)
		} else {
			err = unix.Setxattr(path, tagName, w.content(8), 0)
		}
		if errors.Is(err, errors.ErrUnsupported) {
			return nil
		}
		o.Arrived = time.Now()
		return err
	})
}

func fileTag(path string) string {
	value := make([]byte, 64)
	n, _ := unix.Getxattr(path, tagName, value) // A file without the attribute has the empty tag.
	return string(value[:max(n, 0)])
}

// copyTag returns the attribute of a key's copy.
func (w *world) copyTag(key string) string {
	b, ok := w.dst.(*bucket)
	if !ok {
		return fileTag(w.dst.(*disk).path(key))
	}
	o := b.objects.Get(key)
	if o == nil {
		return ""
	}
	attrs, _ := xattr.Decode(o.Header.Get(b.meta[:len(b.meta)-len(store.MTimeKey)] + store.XattrsKey))
	return attrs[tagName]
}

// lostTags returns a breach for each key that a pass in one piece copied or skipped, and whose copy
// has another attribute than its source.
func (w *world) lostTags(p *oracle.Pass) (found []oracle.Breach) {
	if !w.options.has(Xattrs) || p.Type != "copy" || p.Outcome == nil || p.Interrupted || p == w.last {
		return nil
	}
	for i := range p.Outcome.Records {
		r := &p.Outcome.Records[i]
		key := r.ExactKey()
		// With update, a newer copy with the same content is skipped.
		if r.Outcome != "copied" && (r.Outcome != "skipped" || p.Update) || p.Hurt(key) {
			continue
		}
		if want, got := fileTag(w.src.(*disk).path(key)), w.copyTag(key); got != want {
			what := fmt.Sprintf("%q was %s, but its attribute is %q instead of %q", key, r.Outcome, got, want)
			found = append(found, oracle.Breach{Promise: oracle.Arrives, What: what})
		}
	}
	return found
}
