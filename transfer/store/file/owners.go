package file

import (
	"os"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file/internal/dirfd"
)

var (
	_ store.Owned       = (*disk)(nil)
	_ store.OwnerKeeper = (*disk)(nil)
)

// Owner returns the owner of a file, link or directory.
func (d *disk) Owner(key string) (owner store.Owner, ok bool) {
	if _, err := d.handle(); err != nil {
		return owner, false
	}
	look := os.Lstat
	if d.options.links == linksFollow || key == "" { // The root is reached through a link.
		look = os.Stat
	}
	info, err := look(d.native(key))
	if err != nil {
		return owner, false
	}
	return ownerOf(info)
}

// GivesAway reports whether this process can change the owner of files, which requires root.
func (d *disk) GivesAway() bool { return os.Geteuid() == 0 }

// KeepOwners makes new directories get the owners that they have in the given source.
func (d *disk) KeepOwners(from store.Owned) { d.owners.Store(&from) }

// giveFolder sets a new directory's owner to its owner at the source.
func (d *disk) giveFolder(parent *dirfd.Dir, name, prefix string) error {
	from := d.owners.Load()
	if from == nil {
		return nil
	}
	owner, ok := (*from).Owner(prefix)
	if !ok {
		return nil
	}
	return unlessRefused(parent.Lchown(name, owner.UID, owner.GID)) // The files in it report that too.
}
