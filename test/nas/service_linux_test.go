//go:build integration

package nas

import (
	_ "embed"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"testing"

	"github.com/bucketbrigade/brigade/test/output"
)

//go:embed service.sh
var serviceScript string

// enableDropIn holds the commands of docs/guides/migrate-a-nas.md.
const enableDropIn = `install -D -m 644 -t /etc/systemd/system/brigade.service.d /usr/share/brigade/file-server.conf
systemctl daemon-reload && systemctl restart brigade`

func testService(t *testing.T) {
	from, to := newShare(t, nfs42, "old"), newShare(t, nfs42, "new")
	write(t, from.disk, "public", "alice/private", "tool")
	run(t, "chown", "-R", "2001:3000", from.disk+"/alice", from.disk+"/tool")
	run(t, "chmod", "-R", "go=", from.disk+"/alice")
	run(t, "chmod", "4755", from.disk+"/tool")

	systemd := exec.Command("bash", "-c", serviceScript, "service.sh", from.mount, to.mount)
	systemd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWNS}
	systemd.Stdout, systemd.Stderr = os.Stdout, os.Stdout
	run(t, "modprobe", "-d", "/run", "overlay")
	must(t, systemd.Start())
	t.Cleanup(func() {
		must(t, systemd.Process.Kill())
		_ = systemd.Wait() // It reports the signal.
	})
	shell := func(script string) (string, error) {
		cmd := exec.Command("nsenter", "-m", "-p", "-t", strconv.Itoa(systemd.Process.Pid), "bash", "-ec", script)
		cmd.Env = []string{"PATH=/usr/local/bin:/usr/bin:/bin", "HOME=/run"}
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	await(t, "the service", func() bool {
		state, _ := shell("systemctl is-active brigade")
		return state == "active\n" || state == "failed\n"
	})

	out, _ := shell("brigade ctl add /mnt/old /mnt/new --set preset=migrate --id nas; timeout 300 brigade ctl status nas --watch")
	output.Contains(t, "the job of the plain service", out, "/usr/share/brigade/file-server.conf")

	out, err := shell(enableDropIn + `
		test -e /run/mounted
		brigade ctl redo nas --yes
		brigade ctl status nas --watch`)
	if err != nil {
		t.Fatalf("the job of the service with the drop-in: %v\n%s", err, out)
	}
	if pending := run(t, "rsync", "-aAX", "--dry-run", "--itemize-changes", from.disk+"/", to.disk+"/"); pending != "" {
		t.Errorf("after the migration, rsync would still carry:\n%s", pending)
	}
}
