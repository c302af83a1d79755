package file

import (
	"io/fs"
	"os"
)

// hasHardLinks returns false, because a FileInfo has no link count on Windows.
func hasHardLinks(fs.FileInfo) bool { return false }

// hasXattrs returns false. Alternate data streams are not detected.
func hasXattrs(*os.File) bool { return false }
