//go:build !linux

package file

// hasWriter returns false, because only Linux reports whether a file is open for writing. Windows
// refuses to rename most such files.
func (folder) hasWriter(string) bool { return false }
