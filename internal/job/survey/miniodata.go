package survey

import (
	"context"
	"encoding/json"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// MinIO marks each of its drives with a format file, and stores an object as a directory with a metadata
// file (cmd/format-erasure.go and cmd/xl-storage-format-v2.go in https://github.com/minio/minio).
const (
	minioFormatFile = ".minio.sys/format.json"
	minioMetaFile   = "xl.meta"
	minioMetaMagic  = "XL2 "

	maxFormatSize = 1 << 20 // in bytes; the file names every drive of a pool
	maxFirstKeys  = 32      // how many keys are searched for a metadata file
)

// isMinIOData reports whether the source of a migration is a directory in MinIO's internal format.
func (p Pair) isMinIOData(ctx context.Context, spec *fsm.Spec) bool {
	from, err := store.Parse(spec.Source.URL)
	switch {
	case err != nil, from.Scheme != "file":
		return false
	case spec.Type != fsm.TypeCopy, spec.Buckets.LateSettings != fsm.LateAtCutover:
		return false
	case p.Previous != nil:
		return p.Previous.Source.Settings[fsm.SettingMinIOData] == fsm.FactSet
	}
	return isOnMinIODrive(from.Path) || startsWithMinIOObject(ctx, p.Source.store)
}

// isOnMinIODrive reports whether dir or one of its ancestors is a drive of MinIO.
func isOnMinIODrive(dir string) bool {
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return false
	}
	for !isErasureFormat(filepath.Join(dir, minioFormatFile)) {
		parent := filepath.Dir(dir)
		if parent == dir {
			return false
		}
		dir = parent
	}
	return true
}

// isErasureFormat reports whether a format file names "xl" or "xl-single". With the format "fs" of old
// releases, objects are ordinary files.
func isErasureFormat(name string) bool {
	info, err := os.Stat(name)
	if err != nil || !info.Mode().IsRegular() || info.Size() > maxFormatSize {
		return false
	}
	text, err := os.ReadFile(filepath.Clean(name))
	var doc struct{ Format string }
	return err == nil && json.Unmarshal(text, &doc) == nil && strings.HasPrefix(doc.Format, "xl")
}

// startsWithMinIOObject reports whether one of the first files of s holds the metadata of an object. That
// reveals a bucket's directory that was copied or mounted without its drive, and a directory of drives.
func startsWithMinIOObject(ctx context.Context, s store.Source) bool {
	lister := s.List(store.ListOptions{Page: maxFirstKeys})
	defer lister.Close()
	for seen := 0; seen < maxFirstKeys; {
		page, err := lister.Next(ctx)
		if err != nil { // The pass reports errors.
			return false
		}
		for i := range page {
			if o := &page[i]; o.Kind == store.KindObject && path.Base(o.Key) == minioMetaFile {
				return hasMinIOMagic(ctx, s, o.Key)
			}
		}
		seen += len(page)
	}
	return false
}

func hasMinIOMagic(ctx context.Context, s store.Source, key string) bool {
	r, _, err := s.Open(ctx, key, store.OpenOptions{Length: -1})
	if err != nil {
		return false
	}
	defer r.Close()
	start := make([]byte, len(minioMetaMagic))
	_, err = io.ReadFull(r, start)
	return err == nil && string(start) == minioMetaMagic
}
