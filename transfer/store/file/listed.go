package file

import (
	"errors"
	"hash/maphash"
	"io"
	"io/fs"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file/internal/dirfd"
)

// This file checks the results of lookups against fresh listings; see store.NameChecker.

var _ store.NameChecker = (*disk)(nil)

// revalidate makes the client drop the names that it has cached for a directory, if that has changed.
func (f folder) revalidate() {
	_ = f.refresh("") // The caller's next call reports a directory that has become unusable.
}

// eachFreshName calls visit with the names in a directory, until it returns false.
func (f folder) eachFreshName(visit func(name string) bool) error {
	f.revalidate()
	file, err := openNames(f.Dir)
	if err != nil {
		return err
	}
	defer file.Close()
	for {
		names, err := file.Readdirnames(maxNames)
		for _, name := range names {
			if !visit(name) {
				return nil
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// isLocal reports whether the root is open, and on a file system that no other machine can change.
func (d *disk) isLocal() bool {
	root := d.held()
	return root != nil && root.identity.IsLocal()
}

// IsListed implements store.NameChecker.
func (d *disk) IsListed(key string) (listed bool, err error) {
	root, err := d.handle()
	if err != nil {
		return false, d.rootError("list", err)
	}
	if d.isLocal() {
		return false, nil
	}
	prefix, name := splitKey(key)
	// The client may have cached the absence of a directory too.
	dir, err := d.walk(root, prefix, func(parent *dirfd.Dir, _, _ string) error {
		folder{Dir: parent}.revalidate()
		return nil
	})
	if isAbsent(err) || errors.Is(err, errLink) {
		return false, nil
	}
	if err != nil {
		return false, classify("list", key, err)
	}
	defer dir.close()
	err = dir.eachFreshName(func(other string) bool {
		listed = other == name
		return !listed
	})
	return listed, classify("list", key, err)
}

// IsFormerName implements store.NameChecker.
func (d *disk) IsFormerName(key string) bool {
	for path := strings.TrimSuffix(key, "/"); path != ""; {
		prefix, name := splitKey(path)
		if d.lacks(prefix, name) {
			return true
		}
		path = strings.TrimSuffix(prefix, "/")
	}
	return false
}

// lacks reports whether a directory is known to lack name, although a lookup finds it. A listing alone is no proof,
// so it must have the name in another case, or the server must deny it. The SMB client keeps serving the old name
// of a renamed file while it has the attributes of the new one.
func (d *disk) lacks(prefix, name string) bool {
	dir, err := d.openFolder(prefix)
	if err != nil {
		return false
	}
	defer dir.close()
	exact, variant := false, false
	err = dir.eachFreshName(func(other string) bool {
		exact = other == name
		variant = variant || strings.EqualFold(other, name)
		return !exact
	})
	if err != nil || exact {
		return false
	}
	return variant || isMissing(dir.refresh(name))
}

// Unopenable implements store.NameChecker. It trusts a local disk, whose listings have already looked up each
// name.
func (d *disk) Unopenable(key string) error {
	if d.single != nil || d.isLocal() {
		return nil
	}
	if err := d.checkGone(key); !errors.Is(err, errReappeared) {
		return err
	}
	return nil
}

// errReappeared means that a name exists again after a lookup has missed it.
var errReappeared = errors.New("the name was missing for a moment")

// checkGone is like Unopenable, for any file system. It may also return errReappeared.
func (d *disk) checkGone(key string) error {
	const op = "open"
	if err := d.checkSameRoot(); err != nil {
		return err
	}
	prefix, name := splitKey(strings.TrimSuffix(key, "/"))
	dir, err := d.openFolder(prefix)
	if isAbsent(err) && prefix != "" {
		return d.checkGone(prefix)
	}
	if errors.Is(err, errLink) {
		return nil
	}
	if err != nil {
		return classify(op, key, err)
	}
	defer dir.close()
	listed, err := d.listing.has(dir, prefix, name, d.keepsDirTimes())
	switch {
	case isAbsent(err), errors.Is(err, fs.ErrPermission): // There is no listing that could contradict the lookup.
		return nil
	case err != nil || !listed:
		return classify(op, key, err)
	}
	if dir.isReachable(name) { // It has been created again, or the server's disk has returned.
		return errReappeared
	}
	return &store.Error{
		Op: op, Key: key, Class: store.Permanent, Err: errors.New("the directory lists this name, but the mount cannot open it"),
		Hint: "rename it on the server, or check the mount's options for names, such as iocharset and mapchars",
	}
}

// isReachable reports whether the server knows an entry by its listed name. A plain Lstat could return the
// attributes that came with the listing.
func (f folder) isReachable(name string) bool {
	_, err := f.Lstat(name)
	return !isMissing(err) && !isMissing(f.refresh(name))
}

// settledAge is how old the modification time of a directory must be for any later change to alter it.
const settledAge = 3 * time.Second

// freshListing holds the latest listing of checkGone, which usually asks for many names in one directory.
type freshListing struct {
	mu     sync.Mutex
	prefix string
	seed   maphash.Seed
	names  map[uint64]bool // hashes of the names; nil if there is no listing
	// mtime is the directory's modification time before the listing, or zero if that was too recent to rely on.
	mtime time.Time
	// trusted is the time until which a name that the listing lacks counts as gone, even if the directory changes.
	trusted time.Time
}

// keepsDirTimes reports whether a directory's modification time is known to change with its entries. That of a
// mounted bucket does not.
func (d *disk) keepsDirTimes() bool {
	root := d.held()
	return root != nil && !root.identity.HasUnknownType()
}

// has reports whether the directory at prefix lists name. keepsTimes is the result of keepsDirTimes.
func (l *freshListing) has(dir folder, prefix, name string, keepsTimes bool) (bool, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	known := l.names != nil && l.prefix == prefix
	lists := func() bool { return l.names[maphash.String(l.seed, name)] }
	if known && !lists() && time.Now().Before(l.trusted) {
		return false, nil
	}
	dir.revalidate()
	info, err := dir.Lstat(".")
	if err != nil {
		return false, err
	}
	if !known || !keepsTimes || !info.ModTime().Equal(l.mtime) {
		err = l.read(dir, prefix, info.ModTime())
	}
	return err == nil && lists(), err
}

func (l *freshListing) read(dir folder, prefix string, mtime time.Time) error {
	began, names := time.Now(), map[uint64]bool{}
	l.names, l.prefix, l.seed, l.mtime = nil, prefix, maphash.MakeSeed(), time.Time{}
	err := dir.eachFreshName(func(name string) bool {
		names[maphash.String(l.seed, name)] = true
		return true
	})
	if err != nil {
		return err
	}
	if began.Sub(mtime) > settledAge {
		l.mtime = mtime
	}
	// A directory that keeps changing is listed for at most a fifth of the time.
	l.names, l.trusted = names, time.Now().Add(max(time.Second, 4*time.Since(began)))
	return nil
}
