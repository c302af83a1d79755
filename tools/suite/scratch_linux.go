package main

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// memoryDir returns /dev/shm if the tests can use it, and "" otherwise. It must have 8 GiB free,
// allow programs to run, and support the extended attributes that versitygw needs (Linux 6.6).
func memoryDir() string {
	const dir, need = "/dev/shm", 8 << 30
	var fs unix.Statfs_t
	if unix.Statfs(dir, &fs) != nil || fs.Flags&unix.ST_NOEXEC != 0 {
		return ""
	}
	if fs.Bavail*uint64(fs.Bsize) < need || availableMemory() < need {
		return ""
	}
	probe, err := os.MkdirTemp(dir, "probe")
	if err != nil {
		return ""
	}
	defer os.Remove(probe)
	if unix.Setxattr(probe, "user.probe", nil, 0) != nil {
		return ""
	}
	return dir
}

// availableMemory returns MemAvailable in bytes, or 0 if it is unknown.
func availableMemory() uint64 {
	text, _ := os.ReadFile("/proc/meminfo")
	_, rest, _ := strings.Cut(string(text), "MemAvailable:")
	var kib uint64
	fmt.Sscan(rest, &kib)
	return kib << 10
}
