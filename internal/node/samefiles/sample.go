package samefiles

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// The limits of a sample. On a mount of a bucket, each file and directory costs a request.
const (
	maxSampleFiles   = 32
	maxFilesPerDir   = 8
	maxSampleDirs    = 100
	maxEntriesPerDir = 256
)

// After sampleTime, a sample ends as soon as it has minSampleFiles. Its calls may be queued behind those of
// the job's scan, and the other node would otherwise join when the scan is nearly over, or time out.
const sampleTime, minSampleFiles = time.Second, 8

// sampler picks files from the first directories of a tree. It does not use the store's listing, which
// reads and sorts whole directories.
type sampler struct {
	dir    store.Source
	root   string
	began  time.Time
	dirs   int // number of directories read so far
	keys   []string
	states []fileState
}

// sample returns the keys and states of some files. It skips the files and directories that it cannot read.
func sample(ctx context.Context, dir store.Source) ([]string, []fileState) {
	s := &sampler{dir: dir, root: dir.(store.PathBacked).Place(), began: time.Now()}
	if key, isSingle := singleKey(ctx, dir); isSingle {
		s.add(ctx, key)
	} else {
		s.walk(ctx, "")
	}
	return s.keys, s.states
}

func (s *sampler) isDone(ctx context.Context) bool {
	enough := maxSampleFiles
	if time.Since(s.began) >= sampleTime {
		enough = minSampleFiles
	}
	return len(s.keys) >= enough || ctx.Err() != nil
}

// walk samples a directory, whose prefix is "" or ends in "/", and then its subdirectories.
func (s *sampler) walk(ctx context.Context, prefix string) {
	entries, before := s.read(prefix), len(s.keys)
	for _, e := range entries {
		if s.isDone(ctx) || len(s.keys)-before == maxFilesPerDir {
			break
		}
		if !e.IsDir() && !store.IsTemporary(e.Name()) {
			s.add(ctx, prefix+e.Name())
		}
	}
	for _, e := range entries {
		if s.isDone(ctx) || s.dirs == maxSampleDirs {
			return
		}
		if e.IsDir() {
			s.walk(ctx, prefix+e.Name()+"/")
		}
	}
}

func (s *sampler) read(prefix string) []fs.DirEntry {
	s.dirs++
	f, err := os.Open(filepath.Join(filepath.FromSlash(s.root), filepath.FromSlash(prefix)))
	if err != nil {
		return nil
	}
	defer f.Close()
	entries, _ := f.ReadDir(maxEntriesPerDir) // The entries before an error are as good as any.
	return entries
}

func (s *sampler) add(ctx context.Context, key string) {
	if state, err := stat(ctx, s.dir, key); err == nil && state.Exists {
		s.keys, s.states = append(s.keys, key), append(s.states, state)
	}
}
