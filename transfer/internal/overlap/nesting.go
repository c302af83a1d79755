package overlap

import (
	"context"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// Nesting finds out whether the root of one side is inside the other under another name. Each pass of a
// move would then take the objects one level further. The path of that root within the other side is a
// suffix of its own path, and a probe is written only if such a directory exists.
type Nesting struct {
	Source, Destination request.Store
	// Probe compares the destination's directory dir with the source's directories at. sample is the key of
	// an object at the destination.
	Probe func(ctx context.Context, dir string, at []string, sample string) (mount.Result, error)
}

// DestinationInSource compares the destination with the directories of the source. key is that of any
// source object.
func (n Nesting) DestinationInSource(ctx context.Context, key string) (mount.Result, error) {
	lacks := func(dir string) bool { return !hasDirectory(ctx, n.Source, dir) }
	at := slices.DeleteFunc(suffixesOf(n.Destination), lacks)
	if len(at) == 0 {
		return mount.Different, nil
	}
	return n.Probe(ctx, "", at, key)
}

// SourceInDestination is the reverse of DestinationInSource.
func (n Nesting) SourceInDestination(ctx context.Context, key string) (mount.Result, error) {
	all := mount.Different
	for _, dir := range suffixesOf(n.Source) {
		_, err := n.Destination.Stat(ctx, dir+key)
		if request.IsAborted(err) {
			return mount.Unknown, err
		}
		if err != nil {
			continue
		}
		result, err := n.Probe(ctx, dir, []string{""}, dir+key)
		if result == mount.Same || err != nil {
			return result, err
		}
		if result == mount.Unknown {
			all = mount.Unknown
		}
	}
	return all, nil
}

// hasDirectory reports whether s is known to have a directory, or a key below it.
func hasDirectory(ctx context.Context, s request.Store, dir string) bool {
	if a := s.Raw.Abilities(); !a.HasDirectories() && a.CanSeek() {
		page, _ := listing.PageAt(ctx, s, dir, 2)
		return slices.ContainsFunc(page, func(o store.Object) bool { return strings.HasPrefix(o.Key, dir) })
	}
	files, ok := s.Raw.(store.FileSystem)
	if !ok {
		return false
	}
	f, err := files.OpenDir(dir)
	if err != nil {
		return false
	}
	_ = f.Close() // It was only read.
	return true
}

func suffixesOf(s request.Store) []string {
	if at, ok := s.Raw.(store.PathBacked); ok {
		return Suffixes(at.Place())
	}
	return nil
}
