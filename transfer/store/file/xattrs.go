package file

import (
	"os"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/internal/rights"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/xattr"
)

var _ store.XattrStore = (*disk)(nil)

// Xattrs implements store.XattrStore.
func (d *disk) Xattrs(key string) (attrs store.Xattrs, version store.Object, err error) {
	err = d.withEntry(key, func(e xattr.Entry, o store.Object) (err error) {
		version = o
		attrs, err = e.Read()
		return err
	})
	if isAbsent(err) {
		err = notFound("stat", key)
	}
	return attrs, version, classify("stat", key, err)
}

// StorableXattrs implements store.XattrStore.
func (d *disk) StorableXattrs(key string, want store.Xattrs) store.Xattrs {
	want, smb := xattr.SplitSMB(want)
	// If the entry cannot be examined, all attributes count as storable, and the write finds out.
	_ = d.withEntry(key, func(e xattr.Entry, o store.Object) error {
		want = d.withoutForbiddenACLs(key, o.Rights, want)
		err := d.withDir(parentOf(key), func(dir *os.File) error {
			kept, err := xattr.Try(dir, want)
			if err == nil {
				want = kept
			}
			return err
		})
		if err != nil {
			want = d.withStorableNFS4(key, e, e.Supported(want))
		}
		return nil
	})
	return xattr.Merge(want, d.storableSMB(key, smb))
}

// withoutForbiddenACLs returns want without the ACLs that a new copy would not get, if that had the same owner
// and group as the existing file at key. The argument have holds the rights of that file.
func (d *disk) withoutForbiddenACLs(key string, have store.Rights, want store.Xattrs) store.Xattrs {
	if !have.Known || xattr.ACLIn(want) == (store.ACL{}) {
		return want
	}
	source, _ := d.permissions(key)
	c := rights.Copy{Owner: have.Owner()}
	if dir, err := d.StatRights(parentOf(key)); err == nil && !d.preservesOwner(key) {
		c.SharesGroup = rights.SharesGroup(dir.Rights, c.GID)
	}
	if d.preservesOwner(key) && d.GivesAway() {
		c.UID = source.Owner().UID
	}
	kept, _ := rights.Carried(want, source.Rights, c)
	return kept
}

// withEntry calls use with the file, link or directory at key. The object is set only for a file.
func (d *disk) withEntry(key string, use func(xattr.Entry, store.Object) error) error {
	if key == "" || strings.HasSuffix(key, "/") {
		return d.withDir(key, func(dir *os.File) error { return use(xattr.Of(dir), store.Object{}) })
	}
	dir, name, err := d.find("stat", key)
	if err != nil {
		return err
	}
	defer dir.close()
	if info, err := dir.Lstat(name); err == nil && isLink(info) && d.options.links == linksKeep {
		return use(xattr.OfLink(d.native(key)), store.Object{})
	}
	f, info, err := d.openFile(dir, key, name)
	if err != nil {
		return err
	}
	defer f.Close()
	o, _, err := describeFile(key, info)
	if err != nil {
		return err
	}
	return use(xattr.Of(f), o)
}

// withDir calls use with the open directory for prefix. The directory around a single file is not
// part of the store.
func (d *disk) withDir(prefix string, use func(*os.File) error) error {
	if d.single != nil {
		return os.ErrNotExist
	}
	dir, err := d.openFolder(prefix)
	if err != nil {
		return err
	}
	defer dir.close()
	f, err := dir.OpenSelf()
	if err != nil {
		return err
	}
	defer f.Close()
	return use(f)
}

// setLinkXattrs applies u, which may be nil, to a temporary symbolic link.
func (t *tempFile) setLinkXattrs(u *store.XattrUpdate) error {
	if u == nil {
		return nil
	}
	_, err := xattr.OfLink(t.d.native(parentOf(t.key) + t.name)).Apply(u)
	return classify(t.op, t.key, err)
}

// setDirXattrs applies u, which may be nil, to the directory at key.
func (d *disk) setDirXattrs(key string, u *store.XattrUpdate) error {
	if u == nil {
		return nil
	}
	source, _ := d.permissions(key)
	return classify("put", key, d.withDir(key, func(dir *os.File) error {
		info, err := dir.Stat()
		if err != nil {
			return err
		}
		c := rights.OfDir(rightsOf(info), d.preservesOwner(key))
		if acl, err := rights.Apply(xattr.Of(dir), u, source.Rights, c); acl.POSIX != "" || err != nil {
			return err
		}
		if err := xattr.Of(dir).Restrict(u.Want[xattr.AccessACL]); !hasNoModes(err) {
			return err
		}
		return nil
	}))
}
