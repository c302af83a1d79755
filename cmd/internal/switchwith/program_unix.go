//go:build unix

package switchwith

import (
	"os/exec"
	"syscall"
)

// isolate gives a step its own session. Ctrl-C then cannot cut a switch short, a prompt for a password
// fails instead of hanging, and a step that times out leaves no process that could still begin a hold.
func isolate(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
}
