//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"
	"golang.org/x/sys/unix"
)

// describeMachine returns a description of the hardware, the operating system and the Go version.
func describeMachine() string {
	memory := humanize.IBytes(uint64(procBytes("/proc/meminfo", "MemTotal")))
	model := cmp.Or(procField("/proc/cpuinfo", "model name"), "unknown CPU")
	return fmt.Sprintf("%d × %s, %s, %s/%s, %s", runtime.NumCPU(), model, memory, runtime.GOOS, runtime.GOARCH, runtime.Version())
}

// fileSystemOf returns the type of the file system that holds dir.
func fileSystemOf(ctx context.Context, dir string) (string, error) {
	out, err := exec.CommandContext(ctx, "df", "--output=fstype", dir).CombinedOutput()
	fields := strings.Fields(string(out))
	if err != nil || len(fields) == 0 {
		return "", errors.Join(fmt.Errorf("find the file system of %s: %s", dir, out), err)
	}
	return fields[len(fields)-1], nil
}

// dataBytes is the most disk space that the data of a complete run takes.
const dataBytes = 22e9

// checkFreeSpace returns an error unless dir has room for the given number of bytes.
func checkFreeSpace(dir string, needed uint64) error {
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return fmt.Errorf("get the free space of %s: %w", dir, err)
	}
	free := s.Bavail * uint64(s.Bsize)
	if free < needed {
		return fmt.Errorf("%s has %s free, but the benchmark needs %s; free some space or use -dir",
			dir, humanize.Bytes(free), humanize.Bytes(needed))
	}
	return nil
}

// procField returns the value of a "name: value" line in a file, or "" if there is none.
func procField(path, name string) string {
	content, _ := os.ReadFile(path)
	for line := range strings.Lines(string(content)) {
		key, value, _ := strings.Cut(line, ":")
		if strings.TrimSpace(key) == name {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// procBytes returns the value of a "name: N kB" line in bytes, or 0 if there is none.
func procBytes(path, name string) int64 {
	kib, _ := strconv.ParseInt(strings.TrimSuffix(procField(path, name), " kB"), 10, 64)
	return kib << 10
}
