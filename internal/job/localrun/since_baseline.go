package localrun

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file"
)

// baselineName is the name of the file in a job's state directory that holds its baseline.
const baselineName = "baseline"

// baseline holds the sorted fileIDs of the files that were at the source when a job began.
//
// A chmod, a chown or a new hard link updates a file's ctime just as moving it into the source does.
// The only way to distinguish them is to remember that the file was already there. Files that arrive
// later need no entry: they are copied anyway, so selecting them again is harmless.
type baseline []uint64

const fileIDSize = 8

// fileID returns a hash that changes when a file is moved, replaced or modified.
func fileID(o *store.Object) uint64 {
	h := fnv.New64a()
	_, _ = fmt.Fprint(h, o.Identity, o.Size, o.ModTime.UnixNano(), "/", o.Key)
	return h.Sum64()
}

func (b baseline) contains(o *store.Object) bool {
	_, found := slices.BinarySearch(b, fileID(o))
	return found
}

// loadBaseline reads the job's baseline into the plan, or lists the source if there is none yet.
func (p *sincePlan) loadBaseline(ctx context.Context, source store.Config) error {
	data, err := os.ReadFile(filepath.Join(p.paths.dir, baselineName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the index of source files: %w", err)
	}
	cutoff := p.history.First
	if p.history.beginsNow() {
		cutoff = p.pass.Began
	} else if err == nil {
		p.catchUp.Stayed = decodeBaseline(data).contains
		return nil
	}
	// The pass reports a source that cannot be listed, and the next run tries again.
	if b, err := listBaseline(ctx, source, cutoff); err == nil {
		p.newBaseline, p.catchUp.Stayed = b, b.contains
	}
	return context.Cause(ctx)
}

// listBaseline returns the files whose ctime is not after cutoff, in Unix nanoseconds. The result is
// not nil unless there is an error.
func listBaseline(ctx context.Context, cfg store.Config, cutoff int64) (baseline, error) {
	source, err := file.Open(ctx, cfg)
	if err != nil {
		return nil, err
	}
	defer func() { _ = source.Close() }() // It was only read.
	lister := source.List(store.ListOptions{})
	defer func() { _ = lister.Close() }()
	b := baseline{}
	for {
		page, err := lister.Next(ctx)
		if errors.Is(err, io.EOF) {
			slices.Sort(b)
			return b, nil
		}
		if err != nil {
			return nil, err
		}
		for i := range page {
			if o := &page[i]; !o.Written.IsZero() && o.Written.UnixNano() <= cutoff {
				b = append(b, fileID(o))
			}
		}
	}
}

func decodeBaseline(data []byte) baseline {
	b := make(baseline, len(data)/fileIDSize)
	for i := range b {
		b[i] = binary.BigEndian.Uint64(data[i*fileIDSize:])
	}
	return b
}

func (b baseline) write(path string) error {
	data := make([]byte, 0, len(b)*fileIDSize)
	for _, id := range b {
		data = binary.BigEndian.AppendUint64(data, id)
	}
	return cluster.WriteFile(path, data)
}
