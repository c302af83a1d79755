//go:build integration

package nas

import (
	"context"
	_ "embed"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/needs"
)

//go:embed guest.sh
var guestScript []byte

// guestVariable is set for the test binary inside the guest.
const guestVariable = "NAS_GUEST"

// runInGuest runs test in a guest. On the host it boots one, in which this binary calls it again.
func runInGuest(t *testing.T, test func(*testing.T)) {
	if os.Getenv(guestVariable) != "" {
		test(t)
		return
	}
	kernel := needs.Tool(t, "linux.uml", "user-mode-linux")
	for tool, debianPackage := range map[string]string{
		"rpc.nfsd": "nfs-kernel-server", "smbd": "samba", "mount.cifs": "cifs-utils", "modprobe": "kmod",
		"ip": "iproute2", "xfs_quota": "xfsprogs", "rsync": "rsync", "setfacl": "acl", "bindfs": "bindfs",
		"systemctl": "systemd", "getfattr": "attr",
	} {
		needs.Tool(t, tool, debianPackage)
	}
	job := prepareJob(t)
	ctx := t.Context()
	if deadline, ok := t.Deadline(); ok { // Leave time to print the output.
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline.Add(-time.Minute))
		defer cancel()
	}
	guest := exec.CommandContext(ctx, kernel, "mem=1024M", "uml_dir="+job, "ubda="+job+"/old", "ubdb="+job+"/new",
		"root=/dev/root", "rootfstype=hostfs", "rootflags=/", "ro", "init="+job+"/init", "JOB="+job,
		"con=null", "con0=null,fd:1", "quiet", "cryptomgr.notests")
	guest.Env = []string{"HOME=" + job, "LD_PRELOAD=" + job + "/xstate.so"}
	guest.SysProcAttr = &syscall.SysProcAttr{Setsid: true}                                   // The kernel signals its process group when it ends.
	guest.Cancel = func() error { return syscall.Kill(-guest.Process.Pid, syscall.SIGKILL) } // Its helpers hold the pipe too.
	console, err := guest.CombinedOutput()
	output, _ := os.ReadFile(job + "/output") // It is missing if the guest did not boot.
	t.Logf("the guest printed:\n%s", output)
	if status, _ := os.ReadFile(job + "/status"); string(status) != "0\n" {
		t.Errorf("the status in the guest is %q, want 0; the kernel ended with %v:\n%s", status, err, console)
	}
}

// prepareJob returns a directory with everything that the guest needs: its disks, its first process, the
// programs and the command that runs the test.
func prepareJob(t *testing.T) string {
	// The guest's /dev hides /dev/shm, and the kernel's socket needs a short path.
	job, err := os.MkdirTemp("/tmp", "nas")
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(job)) })
	program, err := binary.Find(t.TempDir())
	must(t, err)
	self, err := os.Executable()
	must(t, err)
	run(t, "cp", program, job+"/brigade")
	run(t, "cp", self, job+"/test")
	run(t, "cp", "-r", "../../deploy", job)
	run(t, needs.Tool(t, "gcc", "gcc"), "-Wall", "-Wextra", "-Werror", "-shared", "-fPIC", "-o", job+"/xstate.so", "testdata/xstate.c")
	for _, disk := range []string{"old", "new"} {
		run(t, needs.Tool(t, "mkfs.ext4", "e2fsprogs"), "-q", "-E", "lazy_journal_init=1,nodiscard", filepath.Join(job, disk), "1G")
	}
	pattern := "^" + t.Name() + "$"
	if _, subtests, ok := strings.Cut(flag.Lookup("test.run").Value.String(), "/"); ok {
		pattern += "/" + subtests
	}
	must(t, os.WriteFile(job+"/pattern", []byte(pattern), 0o600))
	must(t, os.WriteFile(job+"/seed", []byte(os.Getenv("TEST_SEED")), 0o600))
	must(t, os.WriteFile(job+"/trees", []byte(os.Getenv("NAS_TREES")), 0o600))
	command := fmt.Sprintf(`%s=1 NAS_TREES=$(cat /mnt/trees) TEST_SEED=$(cat /mnt/seed) /mnt/test -test.v -test.timeout 0 -test.run "$(cat /mnt/pattern)"`, guestVariable)
	must(t, os.WriteFile(job+"/command", []byte(command), 0o600))
	must(t, os.WriteFile(job+"/init", guestScript, 0o700))
	return job
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// run runs a program that must succeed, and returns its output.
func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := exec.Command(program, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
	return string(out)
}
