package xattr

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Every file on an SMB mount has a security descriptor, which Linux does not list among its attributes. It is
// copied only between SMB mounts, and never translated. For any other destination, an ACL that says more than that of
// its share is a loss.

// The attributes through which Linux sets a descriptor. In store.Xattrs, the first holds a descriptor with only
// the ACL, and the second one with only the owner and the group.
const (
	SMBACL   = "system.cifs_acl"
	smbOwner = "system.cifs_ntsd"
)

// SMBDescriptorAt returns the descriptor of the entry at path, or "" if its file system shows none.
func SMBDescriptorAt(path string) (string, error) { return orNoDescriptor(getFollowing(path, SMBACL)) }

func orNoDescriptor(text string, err error) (string, error) {
	switch {
	case errors.Is(err, errNoAttr), errors.Is(err, errors.ErrUnsupported):
		return "", nil
	case errors.Is(err, fs.ErrPermission):
		return store.UnreadableACL, nil
	}
	return text, err
}

// HasSMBACL reports whether an open file or directory has an SMB ACL.
func HasSMBACL(f *os.File) bool {
	acl, err := Of(f).get(SMBACL)
	return err == nil && acl != ""
}

// smbAttributes returns the attributes that hold a descriptor, or nil if it is not valid.
func smbAttributes(text string) store.Xattrs {
	d, ok := parseDescriptor(text)
	if !ok {
		return nil
	}
	owners := descriptor{owner: d.owner, group: d.group}
	d.owner, d.group = "", ""
	return store.Xattrs{SMBACL: d.encode(), smbOwner: owners.encode()}
}

// onSMB returns a store and the descriptor of its share. ok is false unless the store shows descriptors.
func onSMB(s any) (files store.ACLStore, share string, ok bool) {
	if files, ok = s.(store.ACLStore); ok {
		share = files.ShareDescriptor()
	}
	return files, share, share != ""
}

// ReadSMB returns the attributes that give the copy of a file or directory its descriptor. If dst cannot hold
// them, it returns the loss instead. Both results are nil unless src is on an SMB mount.
func ReadSMB(src, dst any, key string) (attrs store.Xattrs, lost []store.Loss, err error) {
	from, shareText, ok := onSMB(src)
	if !ok {
		return nil, nil, nil
	}
	text, err := from.SMBDescriptor(key)
	if text == "" || err != nil {
		return nil, nil, err
	}
	d, ok := parseDescriptor(text)
	if !ok {
		return nil, []store.Loss{loss(SMBACL, "this user may not read it at the source")}, nil
	}
	if _, _, ok := onSMB(dst); ok {
		return smbAttributes(text), nil, nil
	}
	if share, ok := parseDescriptor(shareText); ok && d.follows(share) {
		return nil, nil, nil
	}
	return nil, []store.Loss{loss(SMBACL, "an SMB ACL is copied only between SMB mounts")}, nil
}

// PrivateSMBACL returns the SMB descriptor of an entry if that may keep it from a user who can read the rest of its
// share, and otherwise "". The entry's mode does not show that, because the mount invents it.
func PrivateSMBACL(src any, key string) string {
	from, shareText, ok := onSMB(src)
	if !ok {
		return ""
	}
	text, err := from.SMBDescriptor(key)
	if err != nil {
		return store.UnreadableACL
	}
	share, _ := parseDescriptor(shareText) // Nothing follows one that cannot be read.
	if d, ok := parseDescriptor(text); ok && !d.hides(share) {
		return ""
	}
	return text
}

// SetSMBACL gives the entry the ACL in a result of PrivateSMBACL.
func (e Entry) SetSMBACL(text string) error {
	acl := smbAttributes(text)[SMBACL]
	if acl == "" {
		return fs.ErrPermission // It could not be read.
	}
	return e.set(SMBACL, acl)
}

// LosesSMBOwner reports whether an entry has another SMB owner than its share, and dst cannot hold that.
func LosesSMBOwner(src, dst any, key string) bool {
	from, shareText, ok := onSMB(src)
	if _, _, holds := onSMB(dst); !ok || holds {
		return false
	}
	text, _ := from.SMBDescriptor(key) // ReadSMB reports one that cannot be read.
	d, ok := parseDescriptor(text)
	share, _ := parseDescriptor(shareText)
	return ok && d.owner != share.owner
}

// SMBDiffers reports whether the copy at key is known to have another descriptor than ReadSMB returns.
func SMBDiffers(src, dst any, key string) bool {
	want, _, err := ReadSMB(src, dst, key)
	if want == nil || err != nil {
		return false
	}
	have, _, err := ReadSMB(dst, dst, key)
	return err == nil && !maps.Equal(want, have)
}

// SplitSMB separates the attributes of ReadSMB from the others.
func SplitSMB(attrs store.Xattrs) (others, smb store.Xattrs) {
	if attrs[SMBACL] == "" {
		return attrs, nil
	}
	others = maps.Clone(attrs)
	maps.DeleteFunc(others, func(name, _ string) bool { return isSMB(name) })
	return others, store.Xattrs{SMBACL: attrs[SMBACL], smbOwner: attrs[smbOwner]}
}

func isSMB(name string) bool { return name == SMBACL || name == smbOwner }

// Merge returns the attributes in both a and b, and modifies neither.
func Merge(a, b store.Xattrs) store.Xattrs {
	if len(b) == 0 {
		return a
	}
	all := maps.Clone(b)
	maps.Copy(all, a)
	return all
}

func (e Entry) readSMB() (store.Xattrs, error) {
	text, err := orNoDescriptor(e.get(SMBACL))
	if err != nil {
		return nil, fmt.Errorf("read extended attribute %q: %w", SMBACL, err)
	}
	return smbAttributes(text), nil
}

// ApplySMB gives the entry the descriptor in u, if that has one, and adds to u.Lost what the server has not stored.
// It must come after Apply and after any chmod, which some mounts turn into another ACL.
func (e Entry) ApplySMB(u *store.XattrUpdate) error {
	_, want := SplitSMB(u.Want)
	if want == nil {
		return nil
	}
	have, err := e.readSMB()
	if err != nil || maps.Equal(want, have) {
		return err
	}
	// Servers refuse an owner with all kinds of errors. The ACL can be set without it.
	if want[smbOwner] == have[smbOwner] || e.set(smbOwner, joinSMB(want)) != nil {
		lost := len(u.Lost)
		if err := e.change(u, SMBACL, "set", func() error { return e.set(SMBACL, want[SMBACL]) }); err != nil || len(u.Lost) > lost {
			return err
		}
	}
	if have, err = e.readSMB(); err != nil {
		return err
	}
	if have[SMBACL] != want[SMBACL] {
		u.Lost = append(u.Lost, loss(SMBACL, "the file system accepted it, but stored another one"))
	}
	if have[smbOwner] != want[smbOwner] {
		u.Lost = append(u.Lost, loss(smbOwner, "the server does not let this user set the owner"))
	}
	return nil
}

// joinSMB is the inverse of smbAttributes.
func joinSMB(attrs store.Xattrs) string {
	d, _ := parseDescriptor(attrs[SMBACL])
	owners, _ := parseDescriptor(attrs[smbOwner])
	d.owner, d.group = owners.owner, owners.group
	return d.encode()
}

// TrySMB is like TryNFS4 for the attributes of ReadSMB.
func TrySMB(f *os.File, want store.Xattrs) (kept store.Xattrs, err error) {
	e := Of(f)
	before, err := e.readSMB()
	if err != nil {
		return nil, err
	}
	if err := e.ApplySMB(&store.XattrUpdate{Want: want}); err != nil {
		return nil, err
	}
	if kept, err = e.readSMB(); err != nil {
		return nil, err
	}
	return kept, e.ApplySMB(&store.XattrUpdate{Want: before}) // The ACL may forbid deleting the file.
}
