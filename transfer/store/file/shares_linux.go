package file

import (
	"fmt"
	"os"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// The results of Shares.
const (
	sharedFolders = "the source and destination share directories through different mount points"
	followedLinks = "the source follows symbolic links, which may point into the destination"
)

// Shares implements store.OverlapChecker. Two paths can expose the same files through bind mounts,
// a file system that is mounted twice, or a stacked file system. A source that follows symbolic
// links can also expose the destination's files under other names.
func (d *disk) Shares(with store.Source) (how string, err error) {
	other, ok := asDisk(with)
	if !ok {
		return "", nil
	}
	if other.options.links == linksFollow {
		return followedLinks, nil
	}
	all, err := mount.Read()
	if err != nil {
		return "", classify("stat", "", err)
	}
	to, err := d.displayPath()
	if err != nil {
		return "", err
	}
	from, err := other.displayPath()
	if err != nil {
		return "", err
	}
	// The caller's probe settles the other unknown results, but cannot reach a layer at any depth.
	if result, why := mount.CompareTrees(all, to, from); result == mount.Same || why == mount.HiddenLayer {
		return sharedFolders, nil
	}
	return "", nil
}

func (d *disk) displayPath() (mount.Dir, error) {
	if _, err := d.handle(); err != nil {
		return mount.Dir{}, d.rootError("stat", err)
	}
	d.mu.Lock()
	at := d.root
	d.mu.Unlock()
	folder, err := os.Readlink(fmt.Sprintf("/proc/self/fd/%d", at.file.Fd()))
	return mount.Dir{Mount: at.dirID.mount, Path: folder}, classify("stat", "", err)
}
