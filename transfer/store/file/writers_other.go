//go:build !linux

package file

// hasWriter knows nothing, because only Linux reports whether a file is open for writing. Windows
// refuses to rename most such files.
func (folder) hasWriter(string) (open, known bool) { return false, false }
