// Package dirfd provides an open directory whose entries are reached without following symbolic links.
//
// It resembles [os.Root], which resolves whole paths and follows the symbolic links that stay inside it.
// A walk that must not follow any link needs seven system calls to open a directory that way, and two
// here. In a tree with few files in each directory, those calls take a third of a copy's time.
//
// On Windows a [Dir] is an os.Root. Compare the results of Lstat with store.SameFile, because
// os.SameFile accepts only those of package os.
package dirfd

import "errors"

// The errors of OpenDir for an entry that exists.
var (
	ErrLink   = errors.New("is a symbolic link, and links are not followed")
	ErrNotDir = errors.New("not a directory")
)
