package file

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"unsafe"

	"golang.org/x/sys/windows"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// create creates and opens a file. It fails with fs.ErrExist if the name exists.
func (f folder) create(name string, perm fs.FileMode) (*rawFile, error) {
	created, err := f.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, perm)
	if err != nil {
		return nil, err
	}
	return &rawFile{created}, nil
}

// renameInfo is FILE_RENAME_INFORMATION, with room for one file name.
type renameInfo struct {
	replaceIfExists bool
	rootDirectory   windows.Handle
	nameLength      uint32 // in bytes
	name            [windows.MAX_PATH]uint16
}

// renameNew atomically renames oldname to newname, and fails with fs.ErrExist if newname exists.
// Unlike a hard link, this works on every file system.
func (f folder) renameNew(oldname, newname string) (supported bool, err error) {
	name, err := windows.UTF16FromString(newname)
	if err != nil {
		return true, err
	}
	if len(name) > windows.MAX_PATH {
		return true, windows.ERROR_FILENAME_EXCED_RANGE
	}
	return true, f.withEntry(oldname, func(dir, entry windows.Handle) error {
		info := renameInfo{rootDirectory: dir, nameLength: uint32(2 * (len(name) - 1))}
		copy(info.name[:], name)
		return windows.NtSetInformationFile(entry, new(windows.IO_STATUS_BLOCK),
			(*byte)(unsafe.Pointer(&info)), uint32(unsafe.Sizeof(info)), windows.FileRenameInformation)
	})
}

// Remove is like os.Root.Remove, which asks for a deletion with POSIX semantics. That method falls
// back to the older request for some of the ways in which a system can refuse, but not for "not
// implemented", which Wine returns.
func (f folder) Remove(name string) error {
	err := f.Root.Remove(name)
	if !errors.Is(err, windows.ERROR_INVALID_FUNCTION) {
		return err
	}
	return f.withEntry(name, func(_, entry windows.Handle) error {
		deleteFile := byte(1) // FILE_DISPOSITION_INFO
		return windows.SetFileInformationByHandle(entry, windows.FileDispositionInfo, &deleteFile, 1)
	})
}

// withEntry calls use with handles for the directory and for one of its entries, which is open for
// renaming or deleting. If the entry is a link, the handle refers to the link itself.
func (f folder) withEntry(name string, use func(dir, entry windows.Handle) error) error {
	self, err := f.OpenSelf()
	if err != nil {
		return err
	}
	defer self.Close()
	dir := windows.Handle(self.Fd())
	attrs := windows.OBJECT_ATTRIBUTES{RootDirectory: dir}
	attrs.Length = uint32(unsafe.Sizeof(attrs))
	if attrs.ObjectName, err = windows.NewNTUnicodeString(filepath.FromSlash(name)); err != nil {
		return err
	}
	const (
		access  = windows.SYNCHRONIZE | windows.DELETE
		share   = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE
		options = windows.FILE_OPEN_REPARSE_POINT | windows.FILE_OPEN_FOR_BACKUP_INTENT | windows.FILE_SYNCHRONOUS_IO_NONALERT
	)
	var entry windows.Handle
	err = windows.NtCreateFile(&entry, access, &attrs, new(windows.IO_STATUS_BLOCK), nil, 0, share, windows.FILE_OPEN, options, 0, 0)
	if err == nil {
		err = use(dir, entry)
		_ = windows.CloseHandle(entry) // nothing was written through it
	}
	if status, ok := errors.AsType[windows.NTStatus](err); ok {
		return status.Errno()
	}
	return err
}

// leadsStraightTo is never called, because keepsFolders is false.
func (folder) leadsStraightTo(string, fs.FileInfo) bool { return false }

// rightsAt returns the permissions of the entry at a path below the open root. It fails for a symbolic link,
// unless the location has links=follow.
func (d *disk) rightsAt(path string) (store.Object, error) {
	stat := os.Lstat
	if d.options.links == linksFollow || path == "" {
		stat = os.Stat
	}
	info, err := stat(d.native(path))
	if err != nil {
		return store.Object{}, err
	}
	if isLink(info) {
		return store.Object{}, errLink
	}
	return store.Object{Rights: rightsOf(info)}, nil
}

// touchDir is not implemented, because no directory is restricted on Windows.
func touchDir(*os.File) error { return errors.ErrUnsupported }

// syncFlags are the flags with which a file is opened in order to sync it.
const syncFlags = os.O_WRONLY

// removeDir removes an empty directory.
func (f folder) removeDir(name string) error {
	if info, err := f.Lstat(name); err == nil && !info.IsDir() {
		return fs.ErrExist
	}
	return f.Remove(name)
}

// renameInto is not implemented, so a move copies the file.
func (folder) renameInto(string, folder, string) error { return errors.ErrUnsupported }
