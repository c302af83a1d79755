package file

import (
	"io/fs"
	"maps"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
	"github.com/bucketbrigade/brigade/transfer/store/xattr"
)

var _ store.ACLStore = (*disk)(nil)

// maxTriedBytes limits the total size of the ACLs that an aclState remembers.
const maxTriedBytes = 4 << 20

// aclState holds what a store knows about the ACLs of file servers.
type aclState struct {
	preserved, onlyChecks atomic.Bool // see KeepACLs

	share atomic.Pointer[string] // see ShareDescriptor; nil until it is known

	mu         sync.Mutex                  // guards the following fields, and serializes the trials
	tried      map[aclAttempt]store.Xattrs // the results of tryACL
	triedBytes int
}

// aclAttempt is an ACL on one of the file systems below the root.
type aclAttempt struct {
	device uint64
	acl    string // the result of xattr.Encode
}

// KeepACLs implements store.ACLStore.
func (d *disk) KeepACLs(onlyChecks bool) {
	d.acls.onlyChecks.Store(onlyChecks)
	d.acls.preserved.Store(true)
}

// MayHaveSMBACLs implements store.ACLStore.
func (d *disk) MayHaveSMBACLs() bool {
	if _, err := d.handle(); err != nil {
		return false
	}
	root := d.held()
	return root != nil && (includesSMB(root) || xattr.HasSMBACL(root.file))
}

// ShareDescriptor implements store.ACLStore.
func (d *disk) ShareDescriptor() string {
	if known := d.acls.share.Load(); known != nil {
		return *known
	}
	dir, err := d.nearestDir()
	if err != nil {
		return ""
	}
	share := ""
	if mount.IsSMB(dir.identity.Type) {
		if share, err = xattr.SMBDescriptorAt(dir.identity.MountPoint); err != nil {
			return store.UnreadableACL // The files still have descriptors, and the next call tries again.
		}
	}
	d.acls.share.Store(&share)
	return share
}

// SMBDescriptor implements store.ACLStore.
func (d *disk) SMBDescriptor(key string) (string, error) {
	if _, err := d.handle(); err != nil {
		return "", d.rootError("stat", err)
	}
	text, err := xattr.SMBDescriptorAt(d.native(key))
	return text, classify("stat", key, err)
}

// storableSMB returns the attributes of xattr.ReadSMB that a new copy of the file at key would have if it were
// given want, which may be nil.
func (d *disk) storableSMB(key string, want store.Xattrs) store.Xattrs {
	if want == nil || !d.acls.preserved.Load() { // A preview writes nothing.
		return want
	}
	kept, err := d.tryACL(key, want, xattr.TrySMB)
	if err != nil { // The write finds out.
		return want
	}
	return kept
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
	tried, err := d.tryACL(key, store.Xattrs{xattr.NFS4ACL: want}, func(f *os.File, _ store.Xattrs) (store.Xattrs, error) {
		kept, err := xattr.TryNFS4(f, want)
		return store.Xattrs{xattr.NFS4ACL: kept}, err
	})
	kept := tried[xattr.NFS4ACL]
	switch {
	case err != nil: // The write finds out.
		return want
	case want == "" && kept != "": // The server gives each file an ACL, which may name the file's owner.
		return have
	}
	return kept
}

// aclTrial returns the attributes that the new file f has after it is given those in want.
type aclTrial func(f *os.File, want store.Xattrs) (kept store.Xattrs, err error)

// tryACL tries an ACL on a temporary file beside key, because file servers have no unnamed files. A tree has few
// distinct ACLs, so it remembers the results.
func (d *disk) tryACL(key string, want store.Xattrs, try aclTrial) (kept store.Xattrs, err error) {
	dir, _, err := d.find("stat", key)
	if err != nil {
		return nil, err
	}
	defer dir.close()
	s := &d.acls
	s.mu.Lock()
	defer s.mu.Unlock()
	before, err := dir.Lstat(".")
	if err != nil {
		return nil, err
	}
	attempt := aclAttempt{statusOf(before).ID.Device, xattr.Encode(want)}
	if known, ok := s.tried[attempt]; ok {
		return known, nil
	}
	err = d.withScratchFile(dir, before.ModTime(), func(f *os.File) (err error) {
		kept, err = try(f, want)
		return err
	})
	if err != nil {
		return nil, err
	}
	if s.tried == nil || s.triedBytes > maxTriedBytes {
		s.tried, s.triedBytes = map[aclAttempt]store.Xattrs{}, 0
	}
	s.tried[attempt] = kept
	s.triedBytes += len(attempt.acl) + len(xattr.Encode(kept))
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
		_ = setTimes(dir.Dir, ".", time.Time{}, mtime) // only the directory's owner may do this
	}
	return err
}
