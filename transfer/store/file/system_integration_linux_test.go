//go:build integration

package file

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// fullDir tells a test process started by TestFullDisk where to work, and fullBy what limits it there.
const (
	fullDir = "BRIGADE_TEST_FULL_DIR"
	fullBy  = "BRIGADE_TEST_FULL_BY"
)

// TestFullDisk runs itself again in a mount namespace with a small tmpfs, as root or in a user namespace, and once more
// under a limit of the file size, for which every system lets a user ask.
func TestFullDisk(t *testing.T) {
	if dir := os.Getenv(fullDir); dir != "" {
		fullDisk(t, dir, os.Getenv(fullBy))
		return
	}
	if out, err := again(t, "rlimit", nil); err != nil {
		t.Errorf("with a limited file size: %v\n%s", err, out)
	}
	needs.Mounts(t)
	attr := &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWNS}
	if os.Geteuid() != 0 {
		attr.Cloneflags |= unix.CLONE_NEWUSER
		attr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}
		attr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}
	}
	if out, err := again(t, "tmpfs", attr); err != nil {
		t.Errorf("on a full tmpfs: %v\n%s", err, out)
	}
}

func again(t *testing.T, by string, attr *syscall.SysProcAttr) (string, error) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestFullDisk$", "-test.v")
	cmd.Env = append(os.Environ(), fullDir+"="+t.TempDir(), fullBy+"="+by)
	cmd.SysProcAttr = attr
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func fullDisk(t *testing.T, dir, by string) {
	const room = 1 << 20
	class := store.Full
	if by == "tmpfs" {
		must(t, unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""))
		must(t, unix.Mount("none", dir, "tmpfs", 0, fmt.Sprintf("size=%d", room)))
	} else {
		class = store.Permanent // a file too large is the file's own failure
		signal.Ignore(unix.SIGXFSZ)
		must(t, unix.Setrlimit(unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: room, Max: room}))
	}
	dst := open(t, dir, store.RoleDestination)
	write(t, dir, "kept")
	big := bytes.Repeat([]byte("x"), 2*room)
	_, err := dst.Put(t.Context(), "kept", store.Body{Bytes: big, Size: int64(len(big))}, store.PutOptions{})
	wantClass(t, "put bytes", err, class, "kept")
	_, err = dst.Put(t.Context(), "d/stream", store.Body{Reader: bytes.NewReader(big), Size: int64(len(big))}, store.PutOptions{})
	wantClass(t, "put stream", err, class, "d/stream")
	_, err = dst.CreateRanged(t.Context(), "ranged", int64(len(big)), store.PutOptions{})
	wantClass(t, "create", err, class, "ranged")
	if _, err := dst.Put(t.Context(), "small", body("x"), store.PutOptions{}); err != nil {
		t.Errorf("put of what fits: %v", err)
	}
	if got := paths(t, dir); !slices.Equal(got, []string{"d/", "kept", "small"}) {
		t.Errorf("paths = %q, want [d/ kept small]", got)
	}
	if got, err := os.ReadFile(filepath.Join(dir, "kept")); err != nil || string(got) != "kept" {
		t.Errorf("the old content became %d bytes, %v", len(got), err)
	}
	if by == "tmpfs" {
		must(t, unix.Mount("none", dir, "tmpfs", unix.MS_REMOUNT|unix.MS_RDONLY, ""))
		readOnly(t, dst)
	}
}

func readOnly(t *testing.T, dst *disk) {
	_, err := dst.Check(t.Context())
	must(t, err)
	for _, key := range []string{"kept", "new", "d2/new"} {
		_, err := dst.Put(t.Context(), key, body("x"), store.PutOptions{})
		wantClass(t, "put on a read-only file system", err, store.Full, key)
	}
	_, err = dst.Put(t.Context(), "d2/", store.Body{}, store.PutOptions{Kind: store.KindDir})
	wantClass(t, "directory on a read-only file system", err, store.Full)
	wantClass(t, "delete on a read-only file system", dst.Delete(t.Context(), "kept"), store.Full)
}
