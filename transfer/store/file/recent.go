package file

import (
	"container/list"
	"io/fs"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file/internal/dirfd"
)

// recentTTL is how long a directory's path is trusted to contain no link or protected directory
// after it was checked. It matches the lifetime of the guard's snapshot.
const recentTTL = time.Second

// recentFolders caches handles for the directories that were used most recently. Keys arrive in
// order, so most files are in the same directory as the previous one. Walking from the root takes
// three system calls per level. A cached handle only needs to confirm that its path still resolves
// to it, which takes one call at a source and one per level at a destination.
type recentFolders struct {
	mu     sync.Mutex
	open   map[string]*recentFolder // keyed by prefix
	expiry *time.Timer
	order  list.List // the prefixes in open, most recently used first

	opening flights
}

type recentFolder struct {
	folder
	info  fs.FileInfo
	root  *dirfd.Dir    // the directory that the prefix is relative to
	place *list.Element // in recentFolders.order
}

// openRecent is like openFolder, but caches the handle. It is used to stat and read single files.
func (d *disk) openRecent(prefix string) (folder, error) {
	if !keepsFolders || d.options.links == linksFollow {
		return d.openFolder(prefix)
	}
	if prefix == "" {
		if held := d.held(); held != nil {
			return folder{Dir: held.dir}, nil
		}
		return d.openFolder(prefix)
	}
	if d.role == store.RoleSource {
		kept, ok := d.recent.get(prefix)
		if ok && leadsTo(kept.root, prefix[:len(prefix)-1], kept.info) {
			return kept.folder, nil
		}
		kept.close()
	}
	root, err := d.handle()
	if err != nil {
		return folder{}, err
	}
	return d.walkRecent(root, prefix, keepMissing)
}

// walkRecent is like walk, but caches the handles of the directory and its ancestors. It is used
// for writes, so it discards a handle as soon as any part of its path is a symbolic link.
func (d *disk) walkRecent(root *dirfd.Dir, prefix string, missing missingFunc) (folder, error) {
	if !keepsFolders || d.held() == nil {
		return d.walk(root, prefix, missing)
	}
	return d.openKept(folder{Dir: root}, prefix, missing)
}

// openKept returns the cached directory for prefix, or opens it from its parent and caches it.
func (d *disk) openKept(root folder, prefix string, missing missingFunc) (folder, error) {
	if kept, ok := d.recent.getChecked(root, prefix); ok {
		return kept, nil
	}
	if done := d.recent.opening.join(prefix); done != nil {
		defer done()
	} else if kept, ok := d.recent.getChecked(root, prefix); ok {
		return kept, nil
	}
	dir, info, err := d.openToKeep(root, prefix, missing)
	if err != nil {
		return folder{}, err
	}
	dir.users, dir.newPerm = new(atomic.Int32), new(atomic.Uint32)
	dir.users.Store(2) // one reference for the caller and one for d.recent
	d.recent.put(prefix, &recentFolder{folder: dir, info: info, root: root.Dir})
	return dir, nil
}

// openToKeep opens a directory that is not cached. The info of the root is nil.
func (d *disk) openToKeep(root folder, prefix string, missing missingFunc) (dir folder, info fs.FileInfo, err error) {
	if prefix == "" {
		return root, nil, nil
	}
	above := parentOf(prefix)
	parent, err := d.openKept(root, above, missing)
	if err != nil {
		return folder{}, nil, err
	}
	defer parent.close()
	if dir.Dir, info, err = d.step(parent.Dir, prefix[len(above):len(prefix)-1], prefix, missing); err != nil {
		return folder{}, nil, err
	}
	dir.owned = true
	return dir, info, nil
}

// get returns a cached directory, which the caller must close.
func (r *recentFolders) get(prefix string) (recentFolder, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	kept, ok := r.open[prefix]
	if !ok {
		return recentFolder{}, false
	}
	kept.users.Add(1)
	r.order.MoveToFront(kept.place)
	return *kept, true
}

// getChecked is like get, but only returns a directory to which its path still leads without a link.
func (r *recentFolders) getChecked(root folder, prefix string) (folder, bool) {
	kept, ok := r.get(prefix)
	if !ok {
		return folder{}, false
	}
	if prefix == "" || root.leadsStraightTo(prefix, kept.info) {
		return kept.folder, true
	}
	kept.close()
	return folder{}, false
}

// touchedLevels is the number of directories that touch marks. With more than the cache holds, the
// ancestors of a deep directory would evict it.
const touchedLevels = 16

// touch marks a directory and its nearest cached ancestors as used. The next directory is usually opened
// from one of them. The caller must hold r.mu.
func (r *recentFolders) touch(prefix string) {
	for level := 0; prefix != "" && level < touchedLevels; level++ {
		if kept := r.open[prefix]; kept != nil {
			r.order.MoveToFront(kept.place)
		}
		prefix = parentOf(prefix)
	}
}

// evict closes a cached directory. The caller must hold r.mu.
func (r *recentFolders) evict(prefix string) {
	kept := r.open[prefix]
	kept.close()
	r.order.Remove(kept.place)
	delete(r.open, prefix)
}

func (r *recentFolders) put(prefix string, f *recentFolder) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.open[prefix] != nil {
		r.evict(prefix)
	} else if len(r.open) == maxRecent {
		r.evict(r.order.Back().Value.(string))
	}
	if r.open == nil {
		r.open, r.expiry = map[string]*recentFolder{}, time.AfterFunc(recentTTL, r.forget)
	}
	r.open[prefix], f.place = f, r.order.PushFront(prefix)
	r.touch(prefix)
}

// forget closes all cached directories, so that an idle job does not prevent an unmount.
func (r *recentFolders) forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closeAll()
}

func (r *recentFolders) closeAll() {
	if r.open == nil {
		return
	}
	for _, kept := range r.open {
		kept.close()
	}
	r.expiry.Stop()
	r.order.Init()
	r.open = nil
}
