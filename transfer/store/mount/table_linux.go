package mount

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/sys/mountinfo"
)

// Mount is one line of /proc/self/mountinfo; see proc_pid_mountinfo(5).
type Mount struct {
	ID     uint64
	Device string // MAJOR:MINOR of the file system
	Root   string // the directory within the file system that is mounted at Point
	Point  string
	Type   string
	Source string
	// Options holds the file system's options, such as an overlay's layer directories.
	Options string
}

// Read returns the mounts that are visible to this process, in the order in which they were
// created.
func Read() ([]Mount, error) {
	table, err := mountinfo.GetMounts(nil)
	if err != nil {
		return nil, fmt.Errorf("read mounts: %w", err)
	}
	all := make([]Mount, len(table))
	for i, info := range table {
		all[i] = mountOf(info)
	}
	return all, nil
}

// optionEscapes decodes the characters that the kernel escapes in options. The library decodes only
// the other fields.
var optionEscapes = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\054`, ",", `\075`, "=", `\134`, `\`)

func mountOf(info *mountinfo.Info) Mount {
	return Mount{
		ID:      uint64(info.ID),
		Device:  fmt.Sprintf("%d:%d", info.Major, info.Minor),
		Root:    info.Root,
		Point:   info.Mountpoint,
		Type:    info.FSType,
		Source:  info.Source,
		Options: optionEscapes.Replace(info.VFSOptions),
	}
}

// IDOf returns the ID of the mount that contains an open file, or 0 if it is unavailable. The ID is
// not reused while the file is open.
func IDOf(f *os.File) uint64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/self/fdinfo/%d", f.Fd()))
	if err != nil {
		return 0
	}
	for line := range strings.Lines(string(text)) {
		if id, ok := strings.CutPrefix(line, "mnt_id:"); ok {
			n, _ := strconv.ParseUint(strings.TrimSpace(id), 10, 64) // 0 means unknown
			return n
		}
	}
	return 0
}

// Find returns the mount with the given ID. It does not find mounts that have been detached or are
// outside the process's chroot.
func Find(id uint64) (Mount, bool) {
	all, err := Read()
	if err != nil {
		return Mount{}, false
	}
	return findIn(all, id)
}

func findIn(all []Mount, id uint64) (Mount, bool) {
	i := slices.IndexFunc(all, func(m Mount) bool { return m.ID == id })
	if i < 0 || id == 0 {
		return Mount{}, false
	}
	return all[i], true
}

// Option returns the value of one of the file system's options, and whether it has that option.
func (m Mount) Option(name string) (value string, ok bool) {
	for option := range strings.SplitSeq(m.Options, ",") {
		if key, value, _ := strings.Cut(option, "="); key == name {
			return value, true
		}
	}
	return "", false
}

// InventsInodes reports whether the inode numbers may change when the file system is mounted again. For SMB, see
// "inode numbers" in mount.cifs(8). Most FUSE servers number their files as they are looked up.
func (m Mount) InventsInodes() bool {
	if IsSMB(m.Type) {
		_, usesServer := m.Option("serverino")
		return !usesServer
	}
	return m.Type == "fuse" || strings.HasPrefix(m.Type, "fuse.")
}

// IsOnOwnDevice reports whether the file system is on a block device that only this machine can have
// mounted. File systems without a device have the major number 0
// (https://www.kernel.org/doc/Documentation/admin-guide/devices.txt).
func (m Mount) IsOnOwnDevice() bool {
	isClustered := m.Type == "gfs2" || m.Type == "ocfs2" // Several machines mount one device.
	return !isClustered && !strings.HasPrefix(m.Device, "0:")
}
