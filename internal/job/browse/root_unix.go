//go:build unix

package browse

import (
	"os"
	"syscall"
)

// mayBeTopOfDevice reports false only if dir is known to have a parent on the same device.
func mayBeTopOfDevice(dir string) bool {
	self, err := os.Stat(dir)
	if err != nil {
		return true
	}
	parent, err := os.Stat(dir + "/..") // filepath.Join would return the parent of a symbolic link.
	if err != nil || os.SameFile(self, parent) {
		return true
	}
	return self.Sys().(*syscall.Stat_t).Dev != parent.Sys().(*syscall.Stat_t).Dev
}
