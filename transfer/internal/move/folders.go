package move

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A folder marker is deleted only if no key is left below it, because some servers would delete
// those keys too. A pass therefore turns to the markers of a bucket last.

// removeFolder removes a directory or a marker without content if it is empty, and otherwise sets
// m.stays. For a marker with content, it only checks that.
func (m *mover) removeFolder(ctx context.Context, src *store.Object) (err error) {
	var gone bool
	if files, ok := m.source.Raw.(store.FileRemover); !ok {
		gone, err = m.clearBelow(ctx, m.key, !m.Listed)
		switch {
		case err != nil:
		case src.Kind != store.KindDir && !gone:
			return &refusal{text: "its key is that of a directory that is not empty"}
		case src.Kind == store.KindDir && gone:
			gone, err = m.removeMarker(ctx, src)
		}
	} else if m.Options.EmptyDirs != KeepEmptyDirs {
		gone, err = m.removeDirectory(ctx, files, m.key)
	}
	m.stays = !gone
	return err
}

// clearBelow reports whether the source lists no key below dir. If prune is set, it first removes
// the markers there that hold no other key, from the innermost outward, whichever task they belong
// to.
func (m *mover) clearBelow(ctx context.Context, dir string, prune bool) (empty bool, err error) {
	if a := m.source.Raw.Abilities(); a.Order != store.OrderBytes || !a.ListsByKeys {
		return false, nil
	}
	p := listing.NewPager(m.source, store.ListOptions{
		From: store.Next(dir), To: store.EndOf(dir), First: 1, Page: listing.ShortPage,
	})
	defer p.Close()
	var open []string // the markers that enclose the next key
	for {
		next, err := p.Peek(ctx)
		if err != nil {
			return false, err
		}
		for n := len(open); n > 0 && (next == nil || !strings.HasPrefix(next.Key, open[n-1])); n-- {
			if gone, err := m.pruneMarker(ctx, open[n-1]); !gone {
				return false, err
			}
			open = open[:n-1]
		}
		if next == nil || !strings.HasPrefix(next.Key, dir) {
			return true, nil
		}
		if next.Kind != store.KindDir || !prune {
			return false, nil
		}
		open = append(open, next.Key)
		p.Take()
	}
}

// removeMarker deletes a marker if no key is below it, and reports whether it is gone.
func (m *mover) removeMarker(ctx context.Context, dir *store.Object) (gone bool, err error) {
	var empty bool
	err = m.env.Requests().Retry(ctx, func() (err error) {
		if empty, err = m.clearBelow(ctx, dir.Key, false); !empty {
			return err
		}
		if err := m.env.CheckLease(); err != nil {
			return err
		}
		return m.source.DeleteOnce(ctx, dir.Key, dir.ETag)
	})
	if !empty || err != nil {
		return false, err
	}
	left, err := m.env.Find(ctx, m.source, dir.Key) // Not every server deletes a marker when it says so.
	return left == nil && err == nil, err
}

// pruneMarker deletes a marker other than the mover's own, if it is empty and has a complete copy.
func (m *mover) pruneMarker(ctx context.Context, dir string) (gone bool, err error) {
	src, err := m.env.Find(ctx, m.source, dir)
	switch {
	case err != nil:
		return false, err
	case src == nil:
		return true, nil
	case src.Kind != store.KindDir, m.checkAllowed(dir) != nil: // It has content, or is not the job's.
		return false, nil
	}
	dst, err := m.env.Find(ctx, m.destination, dir)
	if dst == nil && !m.Options.Handoff || err != nil {
		return false, err
	}
	lost, err := m.env.Losses(ctx, src, dst)
	if store.ClassOf(err) == store.NotFound { // Its own task was faster.
		return true, nil
	}
	if len(m.Options.Rejected(lost)) > 0 || err != nil {
		return false, err
	}
	return m.removeMarker(ctx, src)
}

// removeDirectory removes a directory of a file system if it is empty, and reports whether it is
// gone.
func (m *mover) removeDirectory(ctx context.Context, files store.FileRemover, dir string) (gone bool, err error) {
	err = m.callSource(ctx, func(ctx context.Context) (err error) {
		gone, err = files.RemoveEmptyDir(ctx, dir)
		return err
	})
	return gone, err
}

// pruneParents removes the empty directories above the key, if the job asks for that. Whichever
// task deletes a directory's last object finds it empty. It returns an error only if the task must
// end.
func (m *mover) pruneParents(ctx context.Context) error {
	if !m.Options.PruneDirs || !m.Follower && !m.source.Raw.Abilities().HasDirectories() {
		return nil
	}
	err := m.pruneUpward(ctx, parent(m.key))
	if err != nil && !request.IsAborted(err) {
		m.result.Reason = record.JoinReasons(m.result.Reason, "an emptied directory above it was not removed: "+err.Error())
		return nil
	}
	return err
}

// PruneDir removes an empty directory of the source that was not copied, and those that this
// empties.
func (r Rules) PruneDir(ctx context.Context, env Env, dir string) error {
	if r.checkAllowed(dir) != nil {
		return nil //nolint:nilerr // The directory is not the job's.
	}
	return r.newMover(env, dir).pruneUpward(ctx, dir)
}

// pruneUpward removes dir and the directories above it, up to the first that is not empty.
func (m *mover) pruneUpward(ctx context.Context, dir string) (err error) {
	files, isFile := m.source.Raw.(store.FileRemover)
	for gone := true; gone && dir != ""; dir = parent(dir) {
		if !isFile {
			gone, err = m.pruneMarker(ctx, dir)
		} else if lost := m.Options.Rejected(m.directoryLosses(dir)); len(lost) > 0 {
			return errors.New("its copy lacks: " + strings.Join(record.LossKinds(lost), ", "))
		} else {
			gone, err = m.removeDirectory(ctx, files, dir)
		}
	}
	return err
}

// directoryLosses returns the owner and the permissions of a source directory, if the destination
// is a file system whose directory lacks them.
func (m *mover) directoryLosses(dir string) []string {
	source, copied := dirStatus(m.source.Raw, dir), dirStatus(m.destination.Raw, dir)
	if source == nil || copied == nil {
		return nil
	}
	return record.LossLines(slices.Concat(LostOwner(source.Owner, copied, false), LostGroup(source, copied),
		LostPermissions(source.Mode, copied)))
}

// dirStatus returns the mode and owner of a directory, or nil if s has no such directory.
func dirStatus(s store.Source, dir string) *store.FileStatus {
	files, ok := s.(store.FileSystem)
	if !ok {
		return nil
	}
	f, err := files.OpenDir(dir)
	if err != nil {
		return nil
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil
	}
	owner := files.DirRights(info).Owner()
	return &store.FileStatus{Mode: info.Mode(), Owner: owner}
}
