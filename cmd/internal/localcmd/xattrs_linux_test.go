//go:build integration

package localcmd_test

import (
	"encoding/binary"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/xattr"
)

const keepXattrs = "--set=preserve.xattrs=true"

// aclFor returns an ACL that lets one more user read, in the format of linux/posix_acl_xattr.h.
func aclFor(uid uint32) string {
	const undefined = 1<<32 - 1
	data := binary.LittleEndian.AppendUint32(nil, 2)
	for _, e := range [][3]uint32{{0x01, 6, undefined}, {0x02, 4, uid}, {0x04, 0, undefined}, {0x10, 4, undefined}, {0x20, 0, undefined}} {
		data = binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(data, e[0]|e[1]<<16), e[2])
	}
	return string(data)
}

// netRaw is the value of security.capability for cap_net_raw=p.
const netRaw = "\x00\x00\x00\x02\x00\x20\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"

func setXattrs(t *testing.T, path string, attrs store.Xattrs) {
	t.Helper()
	for name, value := range attrs {
		if err := unix.Lsetxattr(path, name, []byte(value), 0); err != nil {
			needs.Lacks(t, "set the extended attribute %s: %v", name, err)
		}
	}
}

func wantXattrs(t *testing.T, path string, want store.Xattrs) {
	t.Helper()
	if got, err := xattr.OfLink(path).Read(); err != nil || !maps.Equal(got, want) {
		t.Errorf("the attributes of %s are %.40q, %v, want %.40q", path, got, err, want)
	}
}

func TestXattrsAreCopiedAndCorrectedBetweenDisks(t *testing.T) {
	b := realStoresBench(t)
	attrs := store.Xattrs{"user.color": "blue", "user.binary": "\x00\xff", "user.empty": "", xattr.AccessACL: aclFor(1234)}
	for name, size := range map[string]int{"small": 1, "large": 5 << 20} {
		b.Write(name, strings.Repeat("x", size))
		setXattrs(t, filepath.Join(b.Src, name), attrs)
	}
	b.Write("bare", "x")
	if err := os.Mkdir(b.Dst, 0o755); err != nil {
		t.Fatal(err)
	}
	setXattrs(t, b.Dst, store.Xattrs{xattr.DefaultACL: aclFor(99)})
	args := []string{"copy", b.Src, b.Dst, keepXattrs}
	wantCounts(t, b, 0, objectCounts{"copied": 3, "lossy": 0}, args...)
	wantXattrs(t, filepath.Join(b.Dst, "small"), attrs)
	wantXattrs(t, filepath.Join(b.Dst, "large"), attrs)
	wantXattrs(t, filepath.Join(b.Dst, "bare"), nil)
	wantCounts(t, b, 0, objectCounts{"copied": 0, "skipped": 3}, args...)

	if err := unix.Removexattr(filepath.Join(b.Src, "small"), "user.color"); err != nil {
		t.Fatal(err)
	}
	setXattrs(t, filepath.Join(b.Dst, "bare"), store.Xattrs{"user.stray": "1"})
	wantCounts(t, b, 0, objectCounts{"failed": 0}, "check", b.Src, b.Dst)
	if out, _ := b.Run(0, append(args, "--dry-run")...); !strings.Contains(out, "user.stray") || strings.Contains(out, "not be preserved") {
		t.Errorf("the dry run printed\n%s\nwant it to name user.stray and predict no loss", out)
	}
	wantCounts(t, b, 4, objectCounts{"failed": 2}, "check", b.Src, b.Dst, keepXattrs)
	wantCounts(t, b, 0, objectCounts{"copied": 2, "skipped": 1}, append(args, "--backup-dir=old/")...)
	saved, _ := filepath.Glob(filepath.Join(b.Dst, "old", "*", "small"))
	if len(saved) != 1 {
		t.Fatalf("the backups of small are %q, want one", saved)
	}
	wantXattrs(t, saved[0], attrs)
	delete(attrs, "user.color")
	wantXattrs(t, filepath.Join(b.Dst, "small"), attrs)
	wantXattrs(t, filepath.Join(b.Dst, "bare"), nil)
}

func TestXattrsPassThroughABucketWhereTheyFit(t *testing.T) {
	b := realStoresBench(t)
	attrs := store.Xattrs{"user.Color": "blue", "user.中文": "\x00", xattr.AccessACL: aclFor(1234)}
	b.Write("dir/a", "x")
	b.Write("bare", "x")
	path := filepath.Join(b.Src, "dir", "a")
	setXattrs(t, path, attrs)
	setXattrs(t, path, store.Xattrs{"user.huge": strings.Repeat("x", 2100)})
	setXattrs(t, filepath.Dir(path), store.Xattrs{"user.dir": "1"})
	_, bucket := seededBucket(t, "")
	up, down := []string{"copy", b.Src, bucket, keepXattrs}, []string{"copy", bucket, b.Dst, keepXattrs}
	if got := wantCounts(t, b, 0, objectCounts{"copied": 2, "lossy": 1}, up...); got.Lost["xattr"] != 1 || got.Lost["directory xattrs"] != 1 {
		t.Errorf("lost = %v, want one attribute and those of one directory", got.Lost)
	}
	wantCounts(t, b, 0, objectCounts{"copied": 2}, down...)
	wantXattrs(t, filepath.Join(b.Dst, "dir", "a"), attrs)
	wantCounts(t, b, 0, objectCounts{"copied": 0}, up...)
	wantCounts(t, b, 0, objectCounts{"copied": 0}, down...)

	if err := unix.Removexattr(path, xattr.AccessACL); err != nil {
		t.Fatal(err)
	}
	delete(attrs, xattr.AccessACL)
	wantCounts(t, b, 0, objectCounts{"copied": 1}, up...)
	wantCounts(t, b, 0, objectCounts{"copied": 1}, down...)
	wantXattrs(t, filepath.Join(b.Dst, "dir", "a"), attrs)
}

func TestPrivilegedXattrsAreNeverSetFromABucket(t *testing.T) {
	b := realStoresBench(t)
	server, bucket := seededBucket(t, "", "garbled", "program")
	privileged := store.Xattrs{xattr.Capability: netRaw, "trusted.a": "1", "user.a": "1"}
	server.Get("program").Header.Set("X-Amz-Meta-"+store.XattrsKey, xattr.Encode(privileged))
	server.Get("garbled").Header.Set("X-Amz-Meta-"+store.XattrsKey, "user.a=!")
	args := []string{"copy", bucket, b.Dst, keepXattrs, "--set=preserve.owner=true"}
	if got := wantCounts(t, b, 0, objectCounts{"copied": 2, "lossy": 2}, args...); got.Lost["xattr"] != 2 {
		t.Errorf("lost = %v, want two attributes", got.Lost)
	}
	wantXattrs(t, filepath.Join(b.Dst, "program"), store.Xattrs{"user.a": "1"})
	wantCounts(t, b, 0, objectCounts{"copied": 0}, args...)
}

func TestCapabilitiesSurviveAChangeOfOwner(t *testing.T) {
	b := realStoresBench(t)
	b.Write("program", "x")
	path, attrs := filepath.Join(b.Src, "program"), store.Xattrs{xattr.Capability: netRaw}
	if os.Chown(path, 1234, 1234) != nil || unix.Setxattr(path, xattr.Capability, []byte(netRaw), 0) != nil {
		attrs = store.Xattrs{"user.a": "1"} // Without root, the test covers only the option's other effects.
	}
	setXattrs(t, path, attrs)
	wantCounts(t, b, 0, objectCounts{"copied": 1}, "copy", b.Src, b.Dst, keepXattrs, "--set=preserve.owner=true")
	wantXattrs(t, filepath.Join(b.Dst, "program"), attrs)
}

// The mode of an entry with an ACL shows the mask as the group's permissions.
func TestCopyWithoutItsACLGivesTheGroupNoAccess(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		command string
		flags   []string
		exit    int
		hasACL  bool // whether the files get their ACL
	}{
		"plain":                   {command: "copy"},
		"times of directories":    {command: "copy", flags: []string{"--set=preserve.dir_times=true"}},
		"pass that ends too soon": {command: "sync", flags: []string{keepXattrs, "--yes"}, exit: 3, hasACL: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := realStoresBench(t)
			b.Write("hr/small", "x")
			b.Write("hr/large", strings.Repeat("x", 5<<20))
			entries := []string{"hr/small", "hr/large", "hr"} // The ACL does not let the owner enter the directory.
			for _, key := range entries {
				setXattrs(t, filepath.Join(b.Src, key), store.Xattrs{xattr.AccessACL: aclFor(1234)})
			}
			mustSucceed(t, os.Chmod(filepath.Join(b.Src, "hr"), 0o750))
			if test.exit != 0 { // The deletion limit ends the pass before directories get their ACLs.
				mustSucceed(t, os.MkdirAll(b.Dst, 0o755), os.WriteFile(filepath.Join(b.Dst, "extra"), nil, 0o600))
				awaitSelected(b, 1, deleteAll...)
			}
			b.Run(test.exit, append([]string{test.command, b.Src, b.Dst}, test.flags...)...)
			for _, key := range entries {
				attrs, err := xattr.OfLink(filepath.Join(b.Dst, key)).Read()
				mustSucceed(t, err)
				if mode := lstat(t, b.Dst, key).Mode(); attrs[xattr.AccessACL] == "" && (mode&0o070 != 0 || test.hasACL && !mode.IsDir()) {
					t.Errorf("the copy of %s has the mode %v and no ACL, want the ACL or no access for the group", key, mode)
				}
			}
		})
	}
}
