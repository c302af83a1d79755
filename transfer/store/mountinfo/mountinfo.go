//go:build linux

package mountinfo

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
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
	text, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return nil, fmt.Errorf("read mounts: %w", err)
	}
	var all []Mount
	for line := range strings.Lines(string(text)) {
		if m, ok := parse(line); ok {
			all = append(all, m)
		}
	}
	return all, nil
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
	if err != nil || id == 0 {
		return Mount{}, false
	}
	i := slices.IndexFunc(all, func(m Mount) bool { return m.ID == id })
	if i < 0 {
		return Mount{}, false
	}
	return all[i], true
}

// parse parses a line of the form "ID PARENT MAJOR:MINOR ROOT POINT OPTIONS [TAGS...] - TYPE SOURCE
// OPTIONS".
func parse(line string) (Mount, bool) {
	fields := strings.Fields(line)
	dash := slices.Index(fields, "-")
	if dash < 6 || len(fields) < dash+3 {
		return Mount{}, false
	}
	id, err := strconv.ParseUint(fields[0], 10, 64)
	options := ""
	if len(fields) > dash+3 {
		options = unescape(fields[dash+3])
	}
	return Mount{
		ID: id, Device: fields[2], Root: unescape(fields[3]), Point: unescape(fields[4]), Type: fields[dash+1], Source: unescape(fields[dash+2]), Options: options,
	}, err == nil
}

// unescape decodes the octal escapes that mountinfo uses for white space and backslashes.
func unescape(s string) string {
	if !strings.Contains(s, `\`) {
		return s
	}
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] == '\\' && i+3 < len(s) {
			if c, err := strconv.ParseUint(s[i+1:i+4], 8, 8); err == nil {
				b.WriteByte(byte(c))
				i += 3
				continue
			}
		}
		b.WriteByte(s[i])
	}
	return b.String()
}

// IsOnOwnDevice reports whether the file system is on a block device that only this machine can have
// mounted. File systems without a device have the major number 0
// (https://www.kernel.org/doc/Documentation/admin-guide/devices.txt).
func (m Mount) IsOnOwnDevice() bool {
	isClustered := m.Type == "gfs2" || m.Type == "ocfs2" // Several machines mount one device.
	return !isClustered && !strings.HasPrefix(m.Device, "0:")
}
