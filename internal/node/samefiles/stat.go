package samefiles

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// fileState holds the properties of a file that are equal on all mounts of one store. The inode number
// is not among them, because clients of object stores assign their own.
type fileState struct {
	Exists   bool       `json:"exists,omitempty"`
	Kind     store.Kind `json:"kind,omitempty"`
	Size     int64      `json:"size,omitempty"`
	Modified instant    `json:"modified,omitzero"`
	// Changed is the ctime, which distinguishes a file from a copy that has kept its other properties.
	Changed instant `json:"changed,omitzero"`
}

// instant is a time that can be compared with ==, and encoded whatever its year is.
type instant struct {
	Seconds int64 `json:"s"`
	Nanos   int   `json:"ns"`
}

func instantOf(t time.Time) instant { return instant{t.Unix(), t.Nanosecond()} }

func (f fileState) object(key string) *store.Object {
	return &store.Object{Key: key, Kind: f.Kind, Size: f.Size, ModTime: f.Modified.time()}
}

// stat returns the state of a file. An entry that jobs skip counts as missing.
func stat(ctx context.Context, dir store.Source, key string) (fileState, error) {
	o, err := dir.Stat(ctx, key)
	switch {
	case store.ClassOf(err) == store.NotFound, store.WhySkipped(err) != "":
		return fileState{}, nil
	case err != nil:
		return fileState{}, err
	}
	return fileState{Exists: true, Kind: o.Kind, Size: o.Size, Modified: instantOf(o.ModTime), Changed: instantOf(o.Written)}, nil
}

// statRequest is the request body for statPath. The response has one fileState for each key.
type statRequest struct {
	Directory
	Keys [][]byte `json:"keys"` // file names need not be UTF-8
}

// statOn returns the states of some files on another node.
func (s *Service) statOn(ctx context.Context, node string, dir Directory, keys []string) (found []fileState, err error) {
	req := statRequest{Directory: dir}
	for _, key := range keys {
		req.Keys = append(req.Keys, []byte(key))
	}
	err = plainError(s.call(ctx, node, statPath, req, &found))
	if err == nil && len(found) != len(keys) {
		err = fmt.Errorf("the node described %d files instead of %d", len(found), len(keys))
	}
	return found, err
}

func (s *Service) statHere(ctx context.Context, req statRequest) ([]fileState, error) {
	at, err := store.Parse(req.URL)
	if err != nil {
		return nil, err
	}
	if len(req.Keys) > maxSampleFiles {
		return nil, fmt.Errorf("cannot stat more than %d files", maxSampleFiles)
	}
	dir, _, err := s.openMount(ctx, at, store.RoleSource, &req.Mount)
	if err != nil {
		return nil, err
	}
	defer closeDir(dir)
	found := make([]fileState, len(req.Keys))
	for i, key := range req.Keys {
		if name, isSingle := singleKey(ctx, dir); isSingle { // The job may have given the file another name.
			key = []byte(name)
		}
		if found[i], err = stat(ctx, dir, string(key)); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// singleKey returns the key of a location that is one file.
func singleKey(ctx context.Context, dir store.Source) (key string, ok bool) {
	if s, can := dir.(store.SingleObjectSource); can {
		key, ok, _ = s.Single(ctx) // A file system returns no error.
	}
	return key, ok
}

// closeDir closes a directory. No write is pending there, so an error does not matter.
func closeDir(dir io.Closer) { _ = dir.Close() }
