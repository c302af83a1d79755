package file

import (
	"io/fs"
	"maps"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/xattr"
)

var _ store.ACLStore = (*disk)(nil)

// maxTriedBytes limits the total size of the ACLs that an aclState remembers.
const maxTriedBytes = 4 << 20

// aclState holds what a store knows about NFSv4 ACLs.
type aclState struct {
	preserved, onlyChecks atomic.Bool // see KeepACLs

	mu         sync.Mutex            // guards the following fields, and serializes the trials
	tried      map[aclAttempt]string // the results of xattr.TryNFS4
	triedBytes int
}

// aclAttempt is an ACL on one of the file systems below the root.
type aclAttempt struct {
	device uint64
	acl    string
}

// KeepACLs implements store.ACLStore.
func (d *disk) KeepACLs(onlyChecks bool) {
	d.acls.onlyChecks.Store(onlyChecks)
	d.acls.preserved.Store(true)
}

// HasUncheckedACLs implements store.ACLStore.
func (d *disk) HasUncheckedACLs() bool {
	if _, err := d.handle(); err != nil {
		return false
	}
	root := d.held()
	return root != nil && (includesSMB(root) || xattr.HasSMBACL(root.file))
}

// withStorableNFS4 returns want with the result of storableNFS4 for its NFSv4 ACL.
func (d *disk) withStorableNFS4(key string, e xattr.Entry, want store.Xattrs) store.Xattrs {
	kept := store.Xattrs{}
	maps.Copy(kept, want)
	delete(kept, xattr.NFS4ACL)
	if acl := d.storableNFS4(key, e, want[xattr.NFS4ACL]); acl != "" {
		kept[xattr.NFS4ACL] = acl
	}
	return kept
}

// storableNFS4 returns the NFSv4 ACL that a new copy of the file e at key would have if it were given
// want. Either is "" if there is none.
func (d *disk) storableNFS4(key string, e xattr.Entry, want string) string {
	if !d.acls.preserved.Load() { // A preview writes nothing.
		return want
	}
	have, err := e.ReadNFS4()
	if err != nil || have == want {
		return want
	}
	kept, err := d.tryNFS4(key, want)
	switch {
	case err != nil: // The write finds out.
		return want
	case want == "" && kept != "": // The server gives each file an ACL, which may name the file's owner.
		return have
	}
	return kept
}

// tryNFS4 tries an ACL on a temporary file beside key, because NFS has no unnamed files. A tree has few
// distinct ACLs, so it remembers the results.
func (d *disk) tryNFS4(key, acl string) (kept string, err error) {
	dir, _, err := d.find("stat", key)
	if err != nil {
		return "", err
	}
	defer dir.close()
	s := &d.acls
	s.mu.Lock()
	defer s.mu.Unlock()
	before, err := dir.Lstat(".")
	if err != nil {
		return "", err
	}
	attempt := aclAttempt{statusOf(before).ID.Device, acl}
	if known, ok := s.tried[attempt]; ok {
		return known, nil
	}
	err = d.withScratchFile(dir, before.ModTime(), func(f *os.File) (err error) {
		kept, err = xattr.TryNFS4(f, acl)
		return err
	})
	if err != nil {
		return "", err
	}
	if s.tried == nil || s.triedBytes > maxTriedBytes {
		s.tried, s.triedBytes = map[aclAttempt]string{}, 0
	}
	s.tried[attempt] = kept
	s.triedBytes += len(acl) + len(kept)
	return kept, nil
}

// withScratchFile calls use with a temporary file in dir, whose modification time is mtime. A check restores
// that time. A copy leaves that to its last task, because the directory would look as if it had been moved
// into place during the pass, and nothing in it would be deleted.
func (d *disk) withScratchFile(dir folder, mtime time.Time, use func(*os.File) error) error {
	if d.role != store.RoleDestination {
		return fs.ErrPermission
	}
	name := d.tempName(0)
	f, err := dir.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, privateFile)
	if err != nil {
		return err
	}
	err = use(f)
	_ = f.Close()        // nothing was written
	_ = dir.Remove(name) // a leftover is cleaned up like any temporary file
	if d.acls.onlyChecks.Load() {
		_ = setTimes(dir.Root, ".", time.Time{}, mtime) // only the directory's owner may do this
	}
	return err
}
