//go:build unix

package oldtools

import (
	"os/exec"
	"syscall"
)

// detach lets a command outlive the terminal from which it is started.
func detach(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} }
