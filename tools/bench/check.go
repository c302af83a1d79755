//go:build linux

package main

import (
	"bytes"
	"crypto/md5"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/test/sink"
	"github.com/bucketbrigade/brigade/tools/bench/bare"
)

// checkEach checks that a destination with found objects has as many as the dataset, and then calls
// check for each object of the dataset, concurrently.
func (d *dataset) checkEach(found int, check func(bare.Object) error) error {
	if found != len(d.objects) {
		return fmt.Errorf("the destination has %d objects, want %d", found, len(d.objects))
	}
	var g errgroup.Group
	g.SetLimit(runtime.NumCPU())
	for _, o := range d.objects {
		g.Go(func() error {
			if err := check(o); err != nil {
				return fmt.Errorf("check %s: %w", o.Key, err)
			}
			return nil
		})
	}
	return g.Wait()
}

// checkDir checks that dir holds the dataset and no other files.
func (d *dataset) checkDir(dir string) error {
	found := 0
	err := filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			found++
		}
		return err
	})
	if err != nil {
		return err
	}
	return d.checkEach(found, func(o bare.Object) error { return d.checkFile(dir, o) })
}

// checkFile compares the copy of an object in dir with the source.
func (d *dataset) checkFile(dir string, o bare.Object) error {
	f, err := os.Open(filepath.Join(dir, o.Key))
	if err != nil {
		return err
	}
	defer f.Close()
	return d.checkContent(o, f)
}

var errDiffers = errors.New("the content differs from the source")

// checkContent compares a copy of an object with the source, byte by byte.
func (d *dataset) checkContent(o bare.Object, content io.Reader) error {
	if d.write(&comparer{content: content}, o.Key, 0, o.Size) != o.Size {
		return errDiffers
	}
	if extra, _ := io.CopyN(io.Discard, content, 1); extra > 0 {
		return errDiffers
	}
	return nil
}

// comparer is a writer that fails unless the bytes written are the next bytes of content.
type comparer struct {
	content io.Reader
	buffer  []byte
}

func (c *comparer) Write(want []byte) (int, error) {
	if len(c.buffer) < len(want) {
		c.buffer = make([]byte, len(want))
	}
	got := c.buffer[:len(want)]
	if _, err := io.ReadFull(c.content, got); err != nil || !bytes.Equal(got, want) {
		return 0, errDiffers
	}
	return len(want), nil
}

// checkParts checks that a synthetic server received the dataset and no other objects. The server
// keeps no content, so the check compares the MD5 of every part with the source.
func (d *dataset) checkParts(received map[string][]sink.Part) error {
	return d.checkEach(len(received), func(o bare.Object) error {
		parts, ok := received[o.Key]
		if !ok {
			return fs.ErrNotExist
		}
		var offset int64
		for _, p := range parts {
			if p.MD5 != d.digest(extent{o.Key, offset, p.Size}) {
				return errDiffers
			}
			offset += p.Size
		}
		if offset != o.Size {
			return errDiffers
		}
		return nil
	})
}

// extent is a range of bytes in an object.
type extent struct {
	key     string
	from, n int64
}

// digest returns the MD5 of an extent in hex. The result is cached.
func (d *dataset) digest(e extent) string {
	if !d.hasFiles() {
		e.key = "" // all synthetic objects have the same content
	}
	if known, ok := d.digests.Load(e); ok {
		return known.(string)
	}
	h := md5.New()
	d.write(h, e.key, e.from, e.n)
	sum := hex.EncodeToString(h.Sum(nil))
	d.digests.Store(e, sum)
	return sum
}
