package xattr

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Involves reports whether one of the stores is a file system. Between two object stores, attributes
// are ordinary user metadata.
func Involves(src store.Source, dst store.Destination) bool {
	_, from := src.(store.XattrStore)
	_, to := dst.(store.XattrStore)
	return from || to
}

// Comparable reports whether a Comparison applies to objects of the given kind. metadata is whether
// the job copies user metadata, which carries the attributes between object stores. Directories
// between file systems are left to package finish.
func Comparable(src store.Source, dst store.Destination, kind store.Kind, metadata bool) bool {
	_, from := src.(store.XattrStore)
	_, to := dst.(store.XattrStore)
	if from || to {
		return kind != store.KindDir || from != to
	}
	return metadata && src.Abilities().Metadata && dst.Abilities().Metadata
}

// Transfer carries the attributes of one object to its copy.
type Transfer struct {
	dst     store.Destination
	onFile  bool         // the source is a file system, and not an object's metadata
	attrs   store.Xattrs // set if onFile is
	version store.Object // the file that attrs were read from
	unheld  []store.Loss // the SMB ACL, if the destination cannot hold it
	lost    []store.Loss
	update  store.XattrUpdate
}

// Start reads the attributes of the source object with the given name, if it is a file.
func Start(src store.Source, dst store.Destination, name string) (*Transfer, error) {
	t := &Transfer{dst: dst}
	from, ok := src.(store.XattrStore)
	if !ok {
		return t, nil
	}
	var err error
	t.onFile = true
	t.attrs, t.version, err = from.Xattrs(name)
	if isFile := t.version.Key != ""; err != nil || !isFile { // Package finish copies the SMB ACLs of directories.
		return t, err
	}
	smb, unheld, err := ReadSMB(src, dst, name)
	t.attrs, t.unheld = Merge(t.attrs, smb), unheld
	return t, err
}

// None is like Start for a file that is known to have no attributes.
func None(dst store.Destination) *Transfer { return &Transfer{dst: dst, onFile: true} }

// AddTo adds the attributes to the options of a write, which must already hold all other metadata.
// src is the source object's metadata, or nil.
func (t *Transfer) AddTo(opts *store.PutOptions, src *store.Metadata) {
	t.update, t.lost = store.XattrUpdate{Want: t.attrs, FromMetadata: !t.onFile}, nil
	if !t.onFile {
		t.update.Want, t.lost = fromMetadata(src)
	}
	if _, ok := t.dst.(store.XattrStore); ok {
		opts.Xattrs, opts.Meta = &t.update, withAttrs(opts.Meta, nil)
		return
	}
	var kept store.Xattrs
	kept, t.lost = fit(t.dst, opts.Meta, t.attrs)
	opts.Meta = withAttrs(opts.Meta, kept)
}

// Misplaced reports whether the write would put capabilities on content that was read from another
// file, or another version of it. read has the ctime and inode number of the file that was read.
func (t *Transfer) Misplaced(read *store.Object) bool {
	_, capable := t.update.Want[Capability]
	return capable && t.version.Identity != 0 && (t.version.Identity != read.Identity || !t.version.Written.Equal(read.Written))
}

// Lost returns the attributes that the write did not preserve. It returns nil if t is nil.
func (t *Transfer) Lost() []store.Loss {
	if t == nil {
		return nil
	}
	return slices.Concat(t.unheld, t.lost, t.update.Lost)
}

// Comparison compares the attributes of a source object and its copy.
type Comparison struct {
	Source      store.Source
	Destination store.Destination
	// Repairable limits the comparison to differences that a new copy would remove.
	Repairable bool
}

// Difference describes the first attribute that differs, or returns "" if none does. An object in an
// object store must include its metadata. Attributes that metadata cannot carry are ignored.
func (c Comparison) Difference(src, dst *store.Object) (string, error) {
	t, err := Start(c.Source, c.Destination, src.Name())
	if err != nil {
		return "", err
	}
	want := t.attrs
	if !t.onFile {
		want, _ = fromMetadata(src.Meta)
	}
	files, ok := c.Destination.(store.XattrStore)
	if !ok {
		return c.metadataDifference(want, dst.Meta, t.onFile), nil
	}
	have, _, err := files.Xattrs(dst.Key)
	if store.ClassOf(err) == store.NotFound {
		return "no longer at the destination", nil
	}
	if err != nil {
		return "", err
	}
	if !t.onFile {
		have = withoutInherited(files, dst.Key, want, have)
	}
	if len(t.unheld) > 0 && !c.Repairable {
		return difference(store.Xattrs{SMBACL: ""}, nil), nil
	}
	if want[SMBACL] != "" {
		smb, _, err := ReadSMB(files, files, dst.Key)
		if err != nil {
			return "", err
		}
		have = Merge(have, smb)
	}
	if c.Repairable && !maps.Equal(want, have) {
		want = storable(files, dst, want)
	}
	return difference(want, have), nil
}

// metadataDifference compares want with the attributes in the metadata of a copy, which is nil if
// the destination allows only listing.
func (c Comparison) metadataDifference(want store.Xattrs, m *store.Metadata, fromFile bool) string {
	if m == nil {
		return ""
	}
	have, _ := fromMetadata(m)
	// A copy of a file has the attributes that fit. A copy of an object has all of them or none.
	if kept, lost := fit(c.Destination, *m, want); fromFile {
		want = kept
	} else if len(lost) > 0 && len(have) == 0 {
		return ""
	}
	return difference(want, have)
}

// storable returns the attributes in want that dst can have. The store tries them on a file, which
// cannot have a default ACL.
func storable(files store.XattrStore, dst *store.Object, want store.Xattrs) store.Xattrs {
	kept := store.Xattrs{}
	maps.Copy(kept, files.StorableXattrs(dst.Key, want))
	if acl, ok := want[DefaultACL]; ok && dst.Kind == store.KindDir {
		kept[DefaultACL] = acl
	}
	return kept
}

// withoutInherited returns the attributes in have that an update from metadata is responsible for.
func withoutInherited(files store.XattrStore, key string, want, have store.Xattrs) store.Xattrs {
	have, _ = portable(have, "")
	if strings.HasSuffix(key, "/") { // a directory is updated in place, which never removes an ACL
		maps.DeleteFunc(have, func(name, _ string) bool { return isACL(name) && want[name] == "" })
		return have
	}
	if _, recorded := want[AccessACL]; !recorded && have[AccessACL] != "" {
		if dir, _, err := files.Xattrs(parent(key)); err != nil || dir[DefaultACL] != "" {
			delete(have, AccessACL)
		}
	}
	return have
}

func difference(want, have store.Xattrs) string {
	for _, name := range slices.Sorted(maps.Keys(want)) {
		switch value, ok := have[name]; {
		case !ok:
			return fmt.Sprintf("extended attribute %q is missing at the destination", name)
		case value != want[name]:
			return fmt.Sprintf("extended attribute %q differs at the destination", name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(have)) {
		if _, ok := want[name]; !ok {
			return fmt.Sprintf("extended attribute %q exists only at the destination", name)
		}
	}
	return ""
}

// parent returns the key of the directory that contains key, which is "" for the root.
func parent(key string) string {
	return key[:strings.LastIndexByte(strings.TrimSuffix(key, "/"), '/')+1]
}

// maxSeenDirs is the maximum number of directories that a DirLosses remembers.
const maxSeenDirs = 4096

// DirLosses finds the attributes of source directories that a copy to an object store loses, because
// a directory with entries has no object. The zero value is ready to use, and is safe for concurrent
// use.
type DirLosses struct {
	mu   sync.Mutex
	seen map[string]bool
}

// Above returns a loss for each directory above key that has attributes and has not been examined
// recently.
func (d *DirLosses) Above(src store.Source, dst store.Destination, key string) (lost []store.Loss) {
	from, ok := src.(store.XattrStore)
	if _, toFiles := dst.(store.XattrStore); !ok || toFiles {
		return nil
	}
	for key != "" && d.add(parent(key)) {
		key = parent(key)
		if attrs, _, err := from.Xattrs(key); err == nil && len(attrs) > 0 {
			lost = append(lost, store.Loss{What: "directory xattrs", Name: "/" + key, Reason: "the directory has no object to hold them"})
		}
	}
	return lost
}

// add remembers a directory, and reports whether it is new.
func (d *DirLosses) add(dir string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.seen[dir] {
		return false
	}
	if d.seen == nil || len(d.seen) >= maxSeenDirs {
		d.seen = map[string]bool{}
	}
	d.seen[dir] = true
	return true
}
