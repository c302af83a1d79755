package samefiles

import (
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// dirsAtOnce is the number of directories that a node stats concurrently for another.
const dirsAtOnce = 16

// dirState is store.DirTimes in a call.
type dirState struct {
	Modified instant `json:"modified"`
	Changed  instant `json:"changed"`
}

func (i instant) time() time.Time { return time.Unix(i.Seconds, int64(i.Nanos)) }

// dirsOn returns the times of some directories on a node.
func (s *Service) dirsOn(ctx context.Context, node string, dir Directory, paths []string) ([]store.DirTimes, error) {
	req := statRequest{Directory: dir}
	for _, p := range paths {
		req.Keys = append(req.Keys, []byte(p))
	}
	var found []dirState
	if err := plainError(s.call(ctx, node, dirsPath, req, &found)); err != nil {
		return nil, err
	}
	if len(found) != len(paths) {
		return nil, fmt.Errorf("the node described %d directories instead of %d", len(found), len(paths))
	}
	times := make([]store.DirTimes, len(found))
	for i, f := range found {
		times[i] = store.DirTimes{Modified: f.Modified.time(), Changed: f.Changed.time()}
	}
	return times, nil
}

func (s *Service) dirsHere(ctx context.Context, req statRequest) ([]dirState, error) {
	at, err := store.Parse(req.URL)
	if err != nil {
		return nil, err
	}
	if len(req.Keys) > transfer.MaxConfirmedDirs {
		return nil, fmt.Errorf("cannot stat more than %d directories", transfer.MaxConfirmedDirs)
	}
	dir, _, err := s.openMount(ctx, at, store.RoleSource, &req.Mount)
	if err != nil {
		return nil, err
	}
	defer closeDir(dir)
	found := make([]dirState, len(req.Keys))
	var stats errgroup.Group
	stats.SetLimit(dirsAtOnce)
	for i, p := range req.Keys {
		stats.Go(func() error {
			times, err := dir.(store.DirDescriber).DescribeDir(ctx, string(p))
			found[i] = dirState{instantOf(times.Modified), instantOf(times.Changed)}
			return err
		})
	}
	return found, stats.Wait()
}

// showsDirTimes reports whether both nodes see the same times for one of the directories of some sampled
// files. Mounts of buckets invent these times, or round them, so whole seconds do not count.
func (s *Service) showsDirTimes(ctx context.Context, dir store.Source, other string, at Directory, keys []string) bool {
	var paths []string
	for _, key := range keys {
		if parent, _ := path.Split(key); !slices.Contains(paths, parent) {
			paths = append(paths, parent)
		}
	}
	theirs, err := s.dirsOn(ctx, other, at, paths)
	if err != nil {
		return false
	}
	for i, p := range paths {
		own, err := dir.(store.DirDescriber).DescribeDir(ctx, p)
		if err == nil && own.Equal(theirs[i]) && own.Changed.Nanosecond() != 0 {
			return true
		}
	}
	return false
}

// FindDirs implements transfer.ListingNode.
func (n listingNode) FindDirs(ctx context.Context, paths []string) ([]store.DirTimes, error) {
	ctx, cancel := context.WithTimeout(ctx, findDirsTimeout)
	defer cancel()
	return n.service.dirsOn(ctx, n.node, n.source, paths)
}
