//go:build linux

// Package mountinfo reads the Linux mount table.
package mountinfo

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
)

// Mount is a line of /proc/self/mountinfo, see proc_pid_mountinfo(5).
type Mount struct {
	ID     uint64
	Device string // MAJOR:MINOR of the file system
	Root   string // the folder of the file system that stands at Point
	Point  string
	Type   string
	Source string
	// Options are those of the file system, such as the folders that an overlay is made of.
	Options string
}

// Read lists the mounts that this process sees, in the order in which they were made.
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

// IDOf returns the ID of the mount that an open file is in, 0 if the system does not tell. It is not used again while
// the file is open.
func IDOf(f *os.File) uint64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/self/fdinfo/%d", f.Fd()))
	if err != nil {
		return 0
	}
	for line := range strings.Lines(string(text)) {
		if id, ok := strings.CutPrefix(line, "mnt_id:"); ok {
			n, _ := strconv.ParseUint(strings.TrimSpace(id), 10, 64) // 0 is unknown
			return n
		}
	}
	return 0
}

// Find returns the mount of an ID. One that was unmounted is not found, nor one outside of a chroot.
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

// parse reads "ID PARENT MAJOR:MINOR ROOT POINT OPTIONS [TAGS...] - TYPE SOURCE OPTIONS".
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

// unescape replaces the octal escapes that mountinfo has for blanks and backslashes.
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
