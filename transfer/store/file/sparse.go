package file

import (
	"bytes"
	"os"

	"github.com/bucketbrigade/brigade/transfer/store"
)

var _ store.SparseSource = (*disk)(nil)

// holeSize is the smallest hole to preserve, in bytes. It is the block size of most file systems.
const holeSize = 4096

var zeros [holeSize]byte

// HasHoles reports whether a file occupies less disk space than its size.
func (d *disk) HasHoles(key string) bool {
	if _, err := d.handle(); err != nil {
		return false
	}
	info, err := os.Stat(d.native(key))
	return err == nil && info.Size() > holeSize && hasHoles(info)
}

// wantsHoles reports whether the source file for key is sparse, in which case the copy should be
// too.
func (d *disk) wantsHoles(key string, attrs store.FileAttrs) bool {
	from := d.permitted.Load()
	if from == nil {
		return false
	}
	if attrs.Known {
		return attrs.Sparse
	}
	source, ok := (*from).(store.SparseSource)
	return ok && source.HasHoles(key)
}

// writeAround writes p at an offset, skipping whole blocks of zeros. The range must not have been
// written before.
func writeAround(f *os.File, p []byte, off int64) (n int, err error) {
	for n < len(p) {
		end := n
		for end < len(p) { // find the start of the next hole
			next := min(len(p), end+holeSize-int((off+int64(end))%holeSize))
			if next-end == holeSize && bytes.Equal(p[end:next], zeros[:]) {
				break
			}
			end = next
		}
		if end == n {
			n += holeSize
			continue
		}
		wrote, err := f.WriteAt(p[n:end], off+int64(n))
		n += wrote
		if err != nil {
			return n, err
		}
	}
	return n, nil
}
