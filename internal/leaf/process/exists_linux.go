package process

import (
	"bytes"
	"fmt"
	"os"
)

// Exists reports whether a process with the given ID is running on this machine. A zombie, whose
// parent has not reaped it yet, does not count
// (https://man7.org/linux/man-pages/man5/proc_pid_stat.5.html, state Z).
func Exists(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return false
	}
	name := bytes.LastIndexByte(stat, ')') // The process name may contain any character.
	return name >= 0 && len(stat) > name+2 && stat[name+2] != 'Z' && stat[name+2] != 'X'
}
