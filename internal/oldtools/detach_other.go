//go:build !unix

package oldtools

import "os/exec"

// detach does nothing, because only Unix has background nodes.
func detach(*exec.Cmd) {}
