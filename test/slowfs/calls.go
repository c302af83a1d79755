//go:build linux

package slowfs

import (
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// delayed adds a round trip to the operations of a file system. Closing a file and checking
// permissions are free, because an NFS client mostly does them locally.
type delayed struct {
	fuse.RawFileSystem
	*meter
	cache time.Duration // see Options.Cache
}

// interrupt is closed when the kernel interrupts a call.
type interrupt = <-chan struct{}

// SetAttr lets the kernel cache the new attributes, which an NFS server returns with its response.
func (d *delayed) SetAttr(stop interrupt, in *fuse.SetAttrIn, out *fuse.AttrOut) fuse.Status {
	d.roundTrip("setattr")
	status := d.RawFileSystem.SetAttr(stop, in, out)
	out.SetTimeout(d.cache)
	return status
}

// GetXAttr does not delay the kernel's own question before each write, which NFS never sends.
func (d *delayed) GetXAttr(stop interrupt, in *fuse.InHeader, name string, value []byte) (uint32, fuse.Status) {
	if name != "security.capability" {
		d.roundTrip("getxattr")
	}
	return d.RawFileSystem.GetXAttr(stop, in, name, value)
}

// Fsync does not flush the directory behind the mount, whose disk would distort the delay.
func (d *delayed) Fsync(interrupt, *fuse.FsyncIn) fuse.Status {
	d.roundTrip("fsync")
	return fuse.OK
}

// FsyncDir is like Fsync.
func (d *delayed) FsyncDir(interrupt, *fuse.FsyncIn) fuse.Status {
	d.roundTrip("fsyncdir")
	return fuse.OK
}

func (d *delayed) Lookup(stop interrupt, in *fuse.InHeader, name string, out *fuse.EntryOut) fuse.Status {
	d.roundTrip("lookup")
	return d.RawFileSystem.Lookup(stop, in, name, out)
}

func (d *delayed) GetAttr(stop interrupt, in *fuse.GetAttrIn, out *fuse.AttrOut) fuse.Status {
	d.roundTrip("getattr")
	return d.RawFileSystem.GetAttr(stop, in, out)
}

func (d *delayed) Statx(stop interrupt, in *fuse.StatxIn, out *fuse.StatxOut) fuse.Status {
	d.roundTrip("getattr")
	return d.RawFileSystem.Statx(stop, in, out)
}

func (d *delayed) StatFs(stop interrupt, in *fuse.InHeader, out *fuse.StatfsOut) fuse.Status {
	d.roundTrip("statfs")
	return d.RawFileSystem.StatFs(stop, in, out)
}

func (d *delayed) OpenDir(stop interrupt, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	d.roundTrip("opendir")
	return d.RawFileSystem.OpenDir(stop, in, out)
}

func (d *delayed) ReadDir(stop interrupt, in *fuse.ReadIn, out *fuse.DirEntryList) fuse.Status {
	d.roundTrip("readdir")
	return d.RawFileSystem.ReadDir(stop, in, out)
}

func (d *delayed) ReadDirPlus(stop interrupt, in *fuse.ReadIn, out *fuse.DirEntryList) fuse.Status {
	d.roundTrip("readdirplus")
	return d.RawFileSystem.ReadDirPlus(stop, in, out)
}

func (d *delayed) Readlink(stop interrupt, in *fuse.InHeader) ([]byte, fuse.Status) {
	d.roundTrip("readlink")
	return d.RawFileSystem.Readlink(stop, in)
}

func (d *delayed) Open(stop interrupt, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	d.roundTrip("open")
	return d.RawFileSystem.Open(stop, in, out)
}

func (d *delayed) Read(stop interrupt, in *fuse.ReadIn, buf []byte) (fuse.ReadResult, fuse.Status) {
	d.roundTrip("read")
	return d.RawFileSystem.Read(stop, in, buf)
}

func (d *delayed) ListXAttr(stop interrupt, in *fuse.InHeader, names []byte) (uint32, fuse.Status) {
	d.roundTrip("listxattr")
	return d.RawFileSystem.ListXAttr(stop, in, names)
}

func (d *delayed) Create(stop interrupt, in *fuse.CreateIn, name string, out *fuse.CreateOut) fuse.Status {
	d.roundTrip("create")
	return d.RawFileSystem.Create(stop, in, name, out)
}

func (d *delayed) Writev(stop interrupt, in *fuse.WriteIn, data [][]byte) (uint32, fuse.Status) {
	d.roundTrip("write")
	return d.RawFileSystem.Writev(stop, in, data)
}

func (d *delayed) Fallocate(stop interrupt, in *fuse.FallocateIn) fuse.Status {
	d.roundTrip("fallocate")
	return d.RawFileSystem.Fallocate(stop, in)
}

func (d *delayed) SetXAttr(stop interrupt, in *fuse.SetXAttrIn, name string, value []byte) fuse.Status {
	d.roundTrip("setxattr")
	return d.RawFileSystem.SetXAttr(stop, in, name, value)
}

func (d *delayed) RemoveXAttr(stop interrupt, in *fuse.InHeader, name string) fuse.Status {
	d.roundTrip("removexattr")
	return d.RawFileSystem.RemoveXAttr(stop, in, name)
}

func (d *delayed) Mkdir(stop interrupt, in *fuse.MkdirIn, name string, out *fuse.EntryOut) fuse.Status {
	d.roundTrip("mkdir")
	return d.RawFileSystem.Mkdir(stop, in, name, out)
}

func (d *delayed) Symlink(stop interrupt, in *fuse.InHeader, target, name string, out *fuse.EntryOut) fuse.Status {
	d.roundTrip("symlink")
	return d.RawFileSystem.Symlink(stop, in, target, name, out)
}

func (d *delayed) Link(stop interrupt, in *fuse.LinkIn, name string, out *fuse.EntryOut) fuse.Status {
	d.roundTrip("link")
	return d.RawFileSystem.Link(stop, in, name, out)
}

func (d *delayed) Rename(stop interrupt, in *fuse.RenameIn, oldName, newName string) fuse.Status {
	d.roundTrip("rename")
	return d.RawFileSystem.Rename(stop, in, oldName, newName)
}

func (d *delayed) Unlink(stop interrupt, in *fuse.InHeader, name string) fuse.Status {
	d.roundTrip("unlink")
	return d.RawFileSystem.Unlink(stop, in, name)
}

func (d *delayed) Rmdir(stop interrupt, in *fuse.InHeader, name string) fuse.Status {
	d.roundTrip("rmdir")
	return d.RawFileSystem.Rmdir(stop, in, name)
}
