//go:build !unix

package switchwith

import "os/exec"

// isolate does nothing, because the system has no process groups.
func isolate(*exec.Cmd) {}
