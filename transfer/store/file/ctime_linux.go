package file

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file/internal/dirfd"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

var _ store.ChangeTracker = (*disk)(nil)

// ctimeFacts caches the facts about the root's file system that store.ChangeTracker reports.
type ctimeFacts struct {
	viewed sync.Once
	view   string

	probed  sync.Once
	follows bool
}

// AttributeView implements store.ChangeTracker.
func (d *disk) AttributeView() string {
	dir, err := d.nearestDir()
	if err != nil {
		return ""
	}
	d.ctimes.viewed.Do(func() { d.ctimes.view = viewOf(dir.dirID.mount) })
	return d.ctimes.view
}

// viewOf returns the AttributeView of the mount with the given ID.
func viewOf(id uint64) string {
	var capabilities [2]unix.CapUserData
	err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &capabilities[0])
	m, found := mount.Find(id)
	if err != nil || !found {
		return ""
	}
	// Only these let a process see trusted.* and set security.capability; see xattr(7).
	privileges := capabilities[0].Effective & (1<<unix.CAP_SYS_ADMIN | 1<<unix.CAP_SETFCAP)
	return fmt.Sprint(m.Type, attributeOptions(m.Options), privileges)
}

// attributeOptions returns the mount options that may affect the attributes of files. The others
// must not cost a slow pass: an operator may well remount the source read-only before the last one.
func attributeOptions(options string) []string {
	return slices.DeleteFunc(strings.Split(options, ","), func(option string) bool {
		name, _, _ := strings.Cut(option, "=")
		inName := func(part string) bool { return strings.Contains(name, part) }
		return !slices.ContainsFunc([]string{"acl", "attr", "vers", "sec", "id", "mode", "mask", "unix", "posix"}, inName)
	})
}

// TrustsCtimes implements store.ChangeTracker. A source cannot be probed, because that takes
// writes, so one of an unknown type is trusted only if it shares the destination's file system.
func (d *disk) TrustsCtimes(source store.Source) bool {
	other, ok := asDisk(source)
	if !ok || d.role != store.RoleDestination {
		return false
	}
	from, to := other.held(), d.held()
	switch {
	case from == nil, to == nil:
		return false
	case !hasFaithfulCtimes(from.identity.Type) && !to.sharesDevice(from.dirID.info):
		return false
	case hasFaithfulCtimes(to.identity.Type):
		return true
	}
	d.ctimes.probed.Do(func() { d.ctimes.follows = d.probeCtimes(to.dir) })
	return d.ctimes.follows
}

// hasFaithfulCtimes reports whether a type of file system is known to update the ctime with every
// change of a file's attributes. For NFS, see time_metadata in RFC 8881, section 5.8.2.42, and RFC
// 8276, section 8.7. SMB is absent because Samba may report the modification time instead.
func hasFaithfulCtimes(kind string) bool {
	switch kind {
	case "ext2", "ext3", "ext4", "xfs", "btrfs", "bcachefs", "f2fs", "zfs", "tmpfs", "nfs", "nfs4":
		return true
	}
	return false
}

// The probe repeats a change up to probeTries times, probePause apart, because the clock of a file
// system may advance only every 10 ms.
const (
	probeTries = 10
	probePause = 5 * time.Millisecond
)

// probeCtimes reports whether each kind of change updates the ctime of a temporary file in root.
func (d *disk) probeCtimes(root *dirfd.Dir) bool {
	name := d.tempName(0)
	f, err := root.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, privateFile)
	if err != nil {
		return false
	}
	defer func() { _ = folder{Dir: root}.Remove(name) }() // A leftover is cleaned up like any temporary file.
	defer f.Close()
	if _, err := f.WriteString("\n"); err != nil || f.Sync() != nil { // See tryTime.
		return false
	}
	chmod := func(try int) error { return f.Chmod(privateFile | fs.FileMode(1-try%2)<<6) }
	chown := func(int) error { return f.Chown(-1, os.Getegid()) }
	label := func(try int) error { return unix.Fsetxattr(int(f.Fd()), "user.brigade", []byte{byte(try)}, 0) }
	return updatesCtime(f, label) && updatesCtime(f, chmod) && updatesCtime(f, chown)
}

// updatesCtime reports whether a change gives f a later ctime.
func updatesCtime(f *os.File, change func(try int) error) bool {
	before, err := freshCtime(f)
	for try := 0; err == nil && try < probeTries; try++ {
		time.Sleep(probePause)
		if change(try) != nil {
			return false
		}
		var now time.Time
		now, err = freshCtime(f)
		if now.After(before) {
			return true
		}
	}
	return false
}

func freshCtime(f *os.File) (time.Time, error) {
	s, err := statFresh(f, "")
	if err != nil {
		return time.Time{}, err
	}
	return time.Unix(s.Ctime.Sec, int64(s.Ctime.Nsec)), nil
}

// statFresh gets the attributes of name in dir, or of dir itself if name is "", from the server.
// That also updates the kernel's cache, which serves the plain stats that follow.
func statFresh(dir *os.File, name string) (s unix.Statx_t, err error) {
	raw, err := dir.SyscallConn()
	if err != nil {
		return s, err
	}
	closed := raw.Control(func(fd uintptr) {
		for err = unix.EINTR; errors.Is(err, unix.EINTR); {
			err = unix.Statx(int(fd), name, freshFlags, unix.STATX_BASIC_STATS, &s)
		}
	})
	return s, errors.Join(closed, err)
}

// freshFlags are the flags of statx that bypass the cache.
const freshFlags = unix.AT_STATX_FORCE_SYNC | unix.AT_SYMLINK_NOFOLLOW | unix.AT_EMPTY_PATH

// RefreshDir implements store.ChangeTracker.
func (*disk) RefreshDir(dir *os.File) {
	_, _ = statFresh(dir, "") // The caller's next call reports a directory that has become unusable.
}

// lstatFresh is like dir.Lstat, but bypasses the cache. For the result fresh, see
// store.Object.Fresh.
func (d *disk) lstatFresh(dir folder, name string) (info fs.FileInfo, fresh bool, err error) {
	root := d.held()
	if root != nil { // Otherwise the store has been closed.
		fresh = mount.IsLocal(root.identity.Type) || dir.refresh(name) == nil
	}
	if info, err = dir.Lstat(name); err != nil {
		return nil, false, err
	}
	return info, fresh && root.tracks(info), nil
}

// refresh updates the cached attributes of an entry, or of the directory itself if name is "".
func (f folder) refresh(name string) error {
	return f.Control(func(fd int) error { return unix.Statx(fd, name, freshFlags, unix.STATX_BASIC_STATS, new(unix.Statx_t)) })
}

// tracks reports whether the facts about the root's file system apply to a file, and its ctime is
// precise.
func (h *heldDir) tracks(info fs.FileInfo) bool {
	return info.Mode().IsRegular() && h.sharesDevice(info) && changeTime(info).Nanosecond() != 0
}

func (h *heldDir) sharesDevice(info fs.FileInfo) bool {
	own, _ := linksOf(h.dirID.info)
	other, _ := linksOf(info)
	return own.Device == other.Device
}

// FreshStatus implements store.ChangeTracker.
func (d *disk) FreshStatus(key string) (store.FileStatus, error) {
	const op = "stat"
	dir, name, err := d.find(op, key)
	if err != nil {
		return store.FileStatus{}, err
	}
	defer dir.close()
	info, fresh, err := d.lstatFresh(dir, name)
	switch {
	case isAbsent(err):
		return store.FileStatus{}, notFound(op, key)
	case err != nil:
		return store.FileStatus{}, classify(op, key, err)
	case !fresh:
		return d.Status(key)
	}
	status := statusOf(info)
	status.Fresh = true
	return status, nil
}
