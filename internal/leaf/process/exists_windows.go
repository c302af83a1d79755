package process

import "os"

// Exists reports whether a process with the given ID exists on this machine.
func Exists(pid int) bool {
	p, err := os.FindProcess(pid)
	if err != nil {
		return false
	}
	_ = p.Release()
	return true
}
