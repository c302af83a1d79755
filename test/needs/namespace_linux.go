package needs

import (
	"os"
	"os/exec"
	"syscall"
	"testing"
)

// inNamespace is the environment variable that names the test that a child process runs.
const inNamespace = "BRIGADE_TEST_MOUNTS"

// WithMounts runs a top-level test again in a child process with a private mount namespace, and calls
// f there. An ordinary user gets a user namespace too, so f may mount file systems in either case.
func WithMounts(t *testing.T, f func(t *testing.T)) {
	t.Helper()
	if os.Getenv(inNamespace) == t.Name() {
		if err := syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, ""); err != nil {
			t.Fatal(err)
		}
		f(t)
		return
	}
	Mounts(t)
	attr := &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS}
	if os.Geteuid() != 0 {
		attr.Cloneflags |= syscall.CLONE_NEWUSER
		attr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}
		attr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
	cmd.Env, cmd.SysProcAttr = append(os.Environ(), inNamespace+"="+t.Name()), attr
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("in a mount namespace: %v\n%s", err, out)
	}
}
