//go:build linux

package main

import (
	"crypto/sha256"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"
)

// distribution is how the sizes of a seeded tree's files are chosen.
type distribution int

const (
	notSeeded      distribution = iota
	equalSizes                  // all files have the shape's size
	uniformSizes                // the files are smaller than the shape's size, and not empty
	logNormalSizes              // the first file has the shape's size, and the others at most half of that
)

// The parameters of logNormalSizes, which give a median of 22 kB and a mean of about 250 kB.
const logSizeMean, logSizeDeviation = 10, 2.2

// topDirs is the number of directories at the top of a seeded tree.
const topDirs = 10

// generateSeeded writes a tree whose sizes and content depend only on its shape and the seed. The
// files are a day old, as most files are.
func (d *dataset) generateSeeded(seed uint64) error {
	content := rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, seed, d.shape)))
	random, modified := rand.New(content), time.Now().Add(-24*time.Hour)
	for i := range d.count {
		leaf := i / d.perDir
		key := fmt.Sprintf("p%d/d%d/f%d.bin", leaf%topDirs, leaf, i)
		if d.count == 1 {
			key = "file.bin"
		}
		if err := d.addFile(key, io.LimitReader(content, d.drawSize(random, i))); err != nil {
			return err
		}
		if err := os.Chtimes(filepath.Join(d.dir, key), modified, modified); err != nil {
			return err
		}
	}
	return nil
}

// drawSize returns a size for file i.
func (s shape) drawSize(random *rand.Rand, i int) int64 {
	switch {
	case s.sizes == uniformSizes:
		return 1 + random.Int64N(s.size-1)
	case s.sizes == logNormalSizes && i > 0:
		return min(1+int64(math.Exp(logSizeMean+logSizeDeviation*random.NormFloat64())), s.size/2)
	}
	return s.size
}

// sample returns a dataset with one in every n files, in a random order. It shares d's directory.
func (d *dataset) sample(seed uint64, n int) *dataset {
	s := &dataset{datasetID: d.datasetID, dir: d.dir}
	for _, i := range rand.New(rand.NewPCG(seed, 0)).Perm(len(d.objects))[:max(len(d.objects)/n, 1)] {
		s.objects = append(s.objects, d.objects[i])
	}
	return s
}
