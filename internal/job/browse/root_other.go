//go:build !unix

package browse

import (
	"os"
	"path/filepath"
)

// mayBeTopOfDevice reports false only if dir is known to be an ordinary directory below the root of a
// drive or share. A folder on which a volume is mounted has the mode of an irregular file.
func mayBeTopOfDevice(dir string) bool {
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil || filepath.Dir(dir) == dir {
		return true
	}
	info, err := os.Lstat(dir)
	return err != nil || info.Mode().Type() != os.ModeDir
}
