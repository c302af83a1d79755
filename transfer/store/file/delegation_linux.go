package file

import (
	"errors"
	"os"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// An NFSv4 server may delegate a file to the client that opens it. That client then trusts its cache until the
// server recalls the delegation, which Linux's server does not do for a change of the ACL. Each recall also
// delays the user who writes the file. A client declines the delegation if the file is opened with O_DIRECT; see
// OPEN4_SHARE_ACCESS_WANT_NO_DELEG in RFC 8881, section 18.16.3.

var _ store.DelegationChecker = (*disk)(nil)

// delegationFacts caches whether a store's files may be delegated.
type delegationFacts struct {
	known      sync.Once
	possible   bool
	declinable bool // the root's mount uses NFSv4.1 or later
}

// mayBeDelegated reports whether a file below the root, which must be open, may be on an NFSv4 mount.
func (d *disk) mayBeDelegated() bool {
	d.delegations.known.Do(func() {
		if root := d.held(); root != nil {
			d.delegations.possible = root.includes(func(kind string) bool { return kind == "nfs4" || kind == "autofs" })
			m, _ := mount.Find(root.dirID.mount)
			version, _ := m.Option("vers")
			d.delegations.declinable = m.Type == "nfs4" && version != "4.0"
		}
	})
	return d.delegations.possible
}

// openUndelegated calls open with the flag to add to a read-only open. descriptor returns the descriptor of its
// result. The file's reads use the page cache as usual.
func openUndelegated[T any](d *disk, open func(flag int) (T, error), descriptor func(T) uintptr) (T, error) {
	if !d.mayBeDelegated() {
		return open(0)
	}
	f, err := open(unix.O_DIRECT)
	if errors.Is(err, unix.EINVAL) { // It is on another file system, which has no direct I/O.
		return open(0)
	}
	if err != nil {
		return f, err
	}
	if flags, err := unix.FcntlInt(descriptor(f), unix.F_GETFL, 0); err == nil {
		_, _ = unix.FcntlInt(descriptor(f), unix.F_SETFL, flags&^unix.O_DIRECT) // Otherwise reads succeed or report it.
	}
	return f, nil
}

// forgetListing makes the client read an open directory from the server again. Other programs on this machine may hold
// delegations, and a stat then shows the cached mode. A listing updates that, and with it the ACL.
func (d *disk) forgetListing(dir *os.File) {
	if d.mayBeDelegated() {
		_ = unix.Fadvise(int(dir.Fd()), 0, 0, unix.FADV_DONTNEED) // This is only advice.
	}
}

// DetectsDelegations implements store.DelegationChecker. With NFSv4.0, the test itself would get a delegation.
func (d *disk) DetectsDelegations() bool {
	_, err := d.handle()
	return err == nil && d.mayBeDelegated() && d.delegations.declinable
}

// IsDelegated implements store.DelegationChecker. From Linux 5.14 on, the client grants a lease only for a
// delegated file.
func (d *disk) IsDelegated(key string) bool {
	root := d.held()
	if root == nil || !d.DetectsDelegations() {
		return false
	}
	dir, name, err := d.find("stat", key)
	if err != nil {
		return false
	}
	defer dir.close()
	f, info, err := d.openFile(dir, key, name)
	if err != nil {
		return false
	}
	defer f.Close()               // That ends the lease.
	if !root.sharesDevice(info) { // A local disk below the root would grant any lease.
		return false
	}
	_, err = unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_RDLCK)
	return err == nil
}
