package file

import (
	"path/filepath"

	"golang.org/x/sys/windows"
)

// includesSMB reports whether a directory is on a network share.
func includesSMB(dir *heldDir) bool {
	volume, err := windows.UTF16PtrFromString(filepath.VolumeName(dir.path) + `\`)
	return err == nil && windows.GetDriveType(volume) == windows.DRIVE_REMOTE
}
