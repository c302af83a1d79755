//go:build integration

package localcmd_test

import (
	"context"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/transfer/store/xattr"
)

// nas is a FUSE file system that stands in for an NFSv4 mount. Every file has an ACL, which cannot be
// removed. Setting an ACL sets the mode, and a chmod discards the ACL.
type nas struct {
	smb          bool // it has SMB ACLs instead
	ignoresAtime bool
}

// The principals that a nas treats specially.
const (
	unknownUser = "unknown@a.example" // it rejects the ACL
	aliasUser   = "ann@old.example"   // it stores realUser instead
	realUser    = "ann@new.example"
	heirs       = "heirs@a.example" // new entries of a directory inherit the ACL, and a chmod keeps it
)

// storedACL is the attribute in which a nas keeps an ACL.
const storedACL = "user.__nfs4_acl"

// nfs4ACL returns an ACL that denies reading to the given users, and otherwise repeats perm.
func nfs4ACL(perm uint32, denied ...string) string {
	data := binary.BigEndian.AppendUint32(nil, uint32(len(denied)+3))
	add := func(kind, mask uint32, who string) {
		for _, field := range []uint32{kind, 0, mask, uint32(len(who))} {
			data = binary.BigEndian.AppendUint32(data, field)
		}
		data = append(append(data, who...), make([]byte, -len(who)&3)...)
	}
	for _, who := range denied {
		add(1, 1, who)
	}
	for i, who := range []string{"OWNER@", "GROUP@", "EVERYONE@"} {
		bits := perm >> (6 - 3*i)
		add(0, 0x120080|bits>>2&1|(bits>>1&1)*6|(bits&1)*0x20, who)
	}
	return string(data)
}

// permOfACL returns the permission bits that an ACL allows, and whether it names any user.
func permOfACL(acl []byte) (perm uint32, named bool) {
	for rest := acl[4:]; len(rest) > 0; {
		kind, mask, length := binary.BigEndian.Uint32(rest), binary.BigEndian.Uint32(rest[8:]), binary.BigEndian.Uint32(rest[12:])
		shift, special := map[string]int{"OWNER@": 6, "GROUP@": 3, "EVERYONE@": 0}[string(rest[16:16+length])]
		if special && kind == 0 {
			perm |= ((mask&1)<<2 | mask&2 | mask>>5&1) << shift
		}
		named, rest = named || !special, rest[16+(length+3)&^3:]
	}
	return perm, named
}

// mount mounts the file system on a directory, which it creates. It must be called within withNAS.
func (n nas) mount(t *testing.T, at string) {
	t.Helper()
	root := &nasNode{LoopbackNode: &fs.LoopbackNode{RootData: &fs.LoopbackRoot{Path: t.TempDir()}}, nas: n}
	mustSucceed(t, os.MkdirAll(at, 0o755))
	server, err := fs.Mount(at, root, &fs.Options{NullPermissions: true, MountOptions: fuse.MountOptions{DirectMountStrict: true}})
	if err != nil {
		needs.Lacks(t, "mount a FUSE file system: %v", err)
	}
	t.Cleanup(func() {
		if server.Unmount() != nil {
			mustSucceed(t, unix.Unmount(at, unix.MNT_DETACH))
		}
	})
}

// withNAS runs a top-level test where it can mount a nas.
func withNAS(t *testing.T, test func(*testing.T)) {
	t.Helper()
	t.Parallel()
	needs.Root(t, "only root may open /dev/fuse on some systems")
	needs.WithMounts(t, test)
}

type nasNode struct {
	*fs.LoopbackNode
	nas nas
}

func (n *nasNode) WrapChild(_ context.Context, child fs.InodeEmbedder) fs.InodeEmbedder {
	return &nasNode{LoopbackNode: child.(*fs.LoopbackNode), nas: n.nas}
}

func (n *nasNode) backing() string { return filepath.Join(n.RootData.Path, n.Path(nil)) }

// stored returns the ACL that was set, or "" if there is none.
func (n *nasNode) stored() string {
	buf := make([]byte, 1024)
	size, _ := unix.Lgetxattr(n.backing(), storedACL, buf)
	return string(buf[:max(size, 0)])
}

func respond(dest []byte, value string) (uint32, syscall.Errno) {
	if len(dest) < len(value) {
		return uint32(len(value)), syscall.ERANGE
	}
	return uint32(copy(dest, value)), 0
}

func (n *nasNode) Listxattr(_ context.Context, dest []byte) (uint32, syscall.Errno) {
	if n.nas.smb {
		return 0, 0
	}
	return respond(dest, xattr.NFS4ACL+"\x00")
}

func (n *nasNode) Getxattr(_ context.Context, name string, dest []byte) (uint32, syscall.Errno) {
	switch {
	case n.nas.smb && name == "system.cifs_acl":
		return respond(dest, "a security descriptor")
	case n.nas.smb, name != xattr.NFS4ACL:
		return 0, syscall.ENOTSUP
	case n.stored() != "":
		return respond(dest, n.stored())
	}
	var s unix.Stat_t
	if err := unix.Lstat(n.backing(), &s); err != nil {
		return 0, fs.ToErrno(err)
	}
	return respond(dest, nfs4ACL(s.Mode))
}

func (n *nasNode) Setxattr(_ context.Context, name string, value []byte, _ uint32) syscall.Errno {
	if name == storedACL { // A test has gone around the checks.
		return fs.ToErrno(unix.Lsetxattr(n.backing(), name, value, 0))
	}
	if name != xattr.NFS4ACL {
		return syscall.ENOTSUP
	}
	if strings.Contains(string(value), unknownUser) {
		return syscall.EINVAL
	}
	var s unix.Stat_t
	perm, named := permOfACL(value)
	if err := errors.Join(unix.Lstat(n.backing(), &s), unix.Chmod(n.backing(), s.Mode&0o7000|perm)); err != nil {
		return syscall.EIO
	}
	if !named {
		value = nil
	}
	return fs.ToErrno(unix.Lsetxattr(n.backing(), storedACL, []byte(strings.ReplaceAll(string(value), aliasUser, realUser)), 0))
}

func (*nasNode) Removexattr(context.Context, string) syscall.Errno { return syscall.EINVAL }

func (n *nasNode) Setattr(ctx context.Context, f fs.FileHandle, in *fuse.SetAttrIn, out *fuse.AttrOut) syscall.Errno {
	if _, chmod := in.GetMode(); chmod && !strings.Contains(n.stored(), heirs) {
		_ = unix.Lremovexattr(n.backing(), storedACL) // It may have none.
	}
	if n.nas.ignoresAtime {
		in.Valid &^= fuse.FATTR_ATIME
	}
	return n.LoopbackNode.Setattr(ctx, f, in, out)
}

// bequeath gives a new entry the directory's ACL if that is inheritable.
func (n *nasNode) bequeath(name string) {
	if acl := n.stored(); strings.Contains(acl, heirs) {
		_ = unix.Lsetxattr(filepath.Join(n.backing(), name), storedACL, []byte(acl), 0) // Its creation may have failed.
	}
}

func (n *nasNode) Create(ctx context.Context, name string, flags, mode uint32, out *fuse.EntryOut) (*fs.Inode, fs.FileHandle, uint32, syscall.Errno) {
	defer n.bequeath(name)
	return n.LoopbackNode.Create(ctx, name, flags, mode, out)
}

func (n *nasNode) Mkdir(ctx context.Context, name string, mode uint32, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	defer n.bequeath(name)
	return n.LoopbackNode.Mkdir(ctx, name, mode, out)
}

// Tmpfile fails, as it does on NFS.
func (*nasNode) Tmpfile(context.Context, uint32, uint32, *fuse.EntryOut) (*fs.Inode, fs.FileHandle, uint32, syscall.Errno) {
	return nil, nil, 0, syscall.ENOTSUP
}
