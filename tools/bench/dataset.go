//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"

	"github.com/bucketbrigade/brigade/test/sink"
	"github.com/bucketbrigade/brigade/tools/bench/bare"
)

// filesPerDir is the maximum number of files in each generated directory.
const filesPerDir = 1000

// datasetID identifies a dataset, so that workloads can share it.
type datasetID struct {
	shape
	kind storeKind
}

func (w workload) datasetID() datasetID {
	if w.Everyday { // everydayStores uploads the files where they are needed.
		return datasetID{w.shape, disk}
	}
	return datasetID{w.shape, w.from}
}

// dataset holds the source objects of a workload. They are created once and never change.
type dataset struct {
	datasetID
	dir     string        // holds the files, unless the content is synthetic
	objects []bare.Object // nil for a workload that copies nothing
	digests sync.Map      // MD5s in hex, by extent
}

// dataset returns the source objects of a workload, and creates them on first use.
func (b *bench) dataset(ctx context.Context, w workload) (*dataset, error) {
	d := &dataset{datasetID: w.datasetID(), dir: filepath.Join(b.dir, fmt.Sprintf("source-%d", len(b.datasets)+1))}
	if !w.transfers() {
		return d, nil
	}
	if known, ok := b.datasets[d.datasetID]; ok {
		return known, nil
	}
	b.datasets[d.datasetID] = d
	if err := d.create(ctx, b.scale, b.results.Seed); err != nil {
		return nil, err
	}
	if d.kind.isMinIO() {
		return d, seedMinIO(ctx, d)
	}
	return d, nil
}

// hasFiles reports whether the content comes from files. Otherwise it is synthetic.
func (d *dataset) hasFiles() bool { return d.kind == disk || d.kind == web || d.goTree != "" }

// storeDir returns the directory from which the source reads the dataset.
func (d *dataset) storeDir() string {
	if d.kind.isMinIO() {
		return d.dir + "-minio"
	}
	return d.dir
}

func (d *dataset) create(ctx context.Context, scale int, seed uint64) error {
	switch {
	case d.sizes != notSeeded:
		return d.generateSeeded(seed)
	case d.goTree != "":
		return d.copyGoTree(ctx, scale)
	case d.hasFiles():
		return d.generateFiles()
	}
	for i := range d.count {
		d.objects = append(d.objects, bare.Object{Key: sink.SyntheticKey(int64(i)), Size: d.sizeOf(i)})
	}
	return nil
}

func (d *dataset) generateFiles() error {
	random := rand.NewChaCha8([32]byte{byte(d.count), byte(d.size >> 10)})
	for i := range d.count {
		if err := d.addFile(fmt.Sprintf("d%03d/f%06d", i/filesPerDir, i), io.LimitReader(random, d.size)); err != nil {
			return err
		}
	}
	return nil
}

// copyGoTree copies one in every scale regular files of a directory of the Go toolchain.
func (d *dataset) copyGoTree(ctx context.Context, scale int) error {
	root, err := exec.CommandContext(ctx, "go", "env", "GOROOT").Output()
	if err != nil {
		return fmt.Errorf("find the Go source tree: %w", err)
	}
	tree, seen := os.DirFS(filepath.Join(strings.TrimSpace(string(root)), d.goTree)), 0
	return fs.WalkDir(tree, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		seen++
		if seen%scale != 0 {
			return nil
		}
		f, err := tree.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		return d.addFile(path, f)
	})
}

func (d *dataset) addFile(key string, content io.Reader) error {
	path := filepath.Join(d.dir, key)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	size, err := io.Copy(f, content)
	d.objects = append(d.objects, bare.Object{Key: key, Size: size})
	return errors.Join(err, f.Close())
}

// warm reads the dataset's files, if it has any. Otherwise the first program of a workload would pay
// for those that have left the page cache since they were last used.
func (d *dataset) warm() error {
	if d.objects == nil {
		return nil
	}
	if d.kind == disk {
		return d.checkEach(len(d.objects), func(o bare.Object) error { return readToEnd(filepath.Join(d.dir, o.Key)) })
	}
	if !d.kind.isMinIO() {
		return nil
	}
	return filepath.WalkDir(d.storeDir(), func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			err = readToEnd(path)
		}
		if errors.Is(err, fs.ErrNotExist) { // MinIO removes its temporary files while it runs
			return nil
		}
		return err
	})
}

func readToEnd(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.Copy(io.Discard, f)
	return err
}

func (d *dataset) keys() (keys []string) {
	for _, o := range d.objects {
		keys = append(keys, o.Key)
	}
	return keys
}

// totals returns the number of objects and their total size.
func (d *dataset) totals() (objects int, bytes int64) {
	if d.objects == nil {
		return d.count, int64(d.count) * d.size
	}
	for _, o := range d.objects {
		bytes += o.Size
	}
	return len(d.objects), bytes
}

// write writes n bytes of an object, starting at offset from. It returns the number of bytes
// written, which is less than n after an error.
func (d *dataset) write(w io.Writer, key string, from, n int64) int64 {
	if !d.hasFiles() {
		return sink.WriteSynthetic(w, from, n)
	}
	f, err := os.Open(filepath.Join(d.dir, key))
	if err != nil {
		return 0
	}
	defer f.Close()
	if _, err := f.Seek(from, io.SeekStart); err != nil {
		return 0
	}
	written, _ := io.CopyN(w, f, n)
	return written
}
