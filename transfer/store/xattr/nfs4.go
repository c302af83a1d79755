package xattr

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// An NFSv4 ACL differs from other attributes in three ways. It cannot be removed, so one that only
// repeats the mode counts as absent. A chmod rewrites or discards it. And a server may accept it, but
// store another one.

// NFS4ACL is the attribute in which Linux shows the ACL of a file on an NFSv4 mount.
const NFS4ACL = "system.nfs4_acl"

// reasonOwnACL is the reason for a loss of an entry whose source has no ACL.
const reasonOwnACL = "the file system gives the copy an ACL of its own"

// ReadNFS4 returns the entry's NFSv4 ACL if it says more than the mode, and otherwise "".
func (e Entry) ReadNFS4() (string, error) {
	acl, err := e.get(NFS4ACL)
	return beyondMode(acl, err, e.mode)
}

// beyondMode is ReadNFS4, given the result of reading the attribute.
func beyondMode(acl string, err error, modeOf func() (fs.FileMode, error)) (string, error) {
	switch {
	case errors.Is(err, errNoAttr), errors.Is(err, errors.ErrUnsupported):
		return "", nil
	case errors.Is(err, fs.ErrPermission):
		return store.UnreadableACL, nil
	case err != nil, acl == "":
		return "", err
	}
	mode, err := modeOf()
	if err != nil {
		return "", err
	}
	if mode&fs.ModeSymlink != 0 || repeatsMode(acl, mode) { // Nothing checks the permissions of a link.
		return "", nil
	}
	return acl, nil
}

func (e Entry) mode() (fs.FileMode, error) {
	stat := e.file.Stat
	if e.file == nil {
		stat = func() (fs.FileInfo, error) { return os.Lstat(e.path) }
	}
	info, err := stat()
	if err != nil {
		return 0, err
	}
	return info.Mode(), nil
}

// applyNFS4 is the part of Apply for the NFSv4 ACL. had is whether the entry had one before.
func (e Entry) applyNFS4(u *store.XattrUpdate, had bool) error {
	want := u.Want[NFS4ACL]
	if u.FromMetadata || (want == "" && !had) {
		return nil
	}
	have, err := e.ReadNFS4() // A change of another attribute may have included a chmod.
	switch {
	case err != nil:
		return err
	case want == store.UnreadableACL:
		u.Lost = append(u.Lost, loss(NFS4ACL, "this user may not read it at the source"))
	case want == have:
		return nil
	case want != "":
		if accepted, err := e.setNFS4(u, want); accepted || err != nil {
			return err
		}
	}
	if have == "" {
		return nil
	}
	return e.resetNFS4(u) // The present ACL may admit users whom the source does not.
}

// setNFS4 sets an ACL, and records a loss unless the server has stored exactly that one.
func (e Entry) setNFS4(u *store.XattrUpdate, acl string) (accepted bool, err error) {
	lost := len(u.Lost)
	err = e.change(u, NFS4ACL, "set", func() error { return e.set(NFS4ACL, acl) })
	if err != nil || len(u.Lost) > lost {
		return false, err
	}
	stored, err := e.ReadNFS4()
	if err != nil {
		return true, fmt.Errorf("read extended attribute %q: %w", NFS4ACL, err)
	}
	if stored != acl {
		u.Lost = append(u.Lost, loss(NFS4ACL, "the file system accepted it, but stored another one"))
	}
	return true, nil
}

// resetNFS4 replaces the entry's ACL with one that only repeats its mode.
func (e Entry) resetNFS4(u *store.XattrUpdate) error {
	mode, err := e.mode()
	if err != nil {
		return err
	}
	lost := len(u.Lost)
	err = e.change(u, NFS4ACL, "removed", func() error { return e.set(NFS4ACL, nfs4OfMode(mode)) })
	if err != nil || len(u.Lost) > lost {
		return err
	}
	left, err := e.ReadNFS4()
	if left != "" {
		u.Lost = append(u.Lost, loss(NFS4ACL, reasonOwnACL))
	}
	return err
}

// Chmod sets the mode of an open file or directory, and keeps its NFSv4 ACL. If that ACL calls for other
// permission bits, the server may change them back.
func Chmod(f *os.File, mode fs.FileMode) error {
	e := Of(f)
	acl, err := e.ReadNFS4()
	if err != nil {
		return err
	}
	if acl == "" || acl == store.UnreadableACL {
		return f.Chmod(mode)
	}
	// The ACL has usually set the mode already. A needless chmod would lift its denials for a moment.
	if now, err := e.mode(); err != nil || now&^fs.ModeType == mode&^fs.ModeType {
		return err
	}
	if err := f.Chmod(mode); err != nil {
		return err
	}
	if err := e.set(NFS4ACL, acl); err != nil {
		//nolint:errorlint // Callers ignore the errors of a file system that has no modes, but must see this one.
		return fmt.Errorf("extended attribute %q cannot be set: %v", NFS4ACL, err)
	}
	return nil
}

// TryNFS4 returns the NFSv4 ACL that the new file f has after it is given want, which is "" for none.
func TryNFS4(f *os.File, want string) (kept string, err error) {
	e, u := Of(f), &store.XattrUpdate{Want: store.Xattrs{NFS4ACL: want}}
	const mayHaveInherited = true
	if err := e.applyNFS4(u, mayHaveInherited); err != nil {
		return "", err
	}
	if kept, err = e.ReadNFS4(); kept == "" || err != nil {
		return "", err
	}
	return kept, e.resetNFS4(u) // The ACL may forbid deleting the file.
}
