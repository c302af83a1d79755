//go:build integration && linux

package chaos_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/needs"
)

// drawInjection returns what strace is to do, in the syntax of its option --inject. It counts the calls of each thread apart.
func drawInjection(r *rand.Rand) string {
	calls := pick(r, "fsync", "fdatasync", "pwrite64", "/^rename", "fsync,fdatasync,syncfs")
	return fmt.Sprintf("%s:%s:when=%d%s", calls, pick(r, "error=EIO", "error=ENOSPC", "signal=KILL"), 1+r.IntN(3), pick(r, "", "+"))
}

// inject has system calls of the node fail or kill it, until the function that it returns is called.
func (n *node) inject(t *testing.T, injection string) (stop func()) {
	t.Helper()
	if !n.proc.Running() || n.traced {
		return func() {}
	}
	calls, _, _ := strings.Cut(injection, ":")
	var trace bytes.Buffer
	cmd := exec.Command(needs.Tool(t, "strace", "strace"), "-f", "--signal=KILL", "--trace="+calls, "--inject="+injection, "-p", strconv.Itoa(n.proc.PID()))
	cmd.Stderr = &trace
	must(t, cmd.Start())
	n.traced, n.injected = true, true
	stop = sync.OnceFunc(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) // it may have ended with the node
		// It waits for ever if the node dies while it detaches.
		defer time.AfterFunc(3*time.Second, func() { _ = cmd.Process.Kill() }).Stop()
		_ = cmd.Wait()
		n.traced = false
		first, _, _ := strings.Cut(trace.String(), "\n")
		t.Logf("%s, %s: %d calls failed, running: %v (%s)", n.name, injection, strings.Count(trace.String(), "(INJECTED)"), n.proc.Running(), first)
	})
	t.Cleanup(stop)
	return stop
}

// diedOfInjection reports whether strace killed the node, or the node gave up over an error that strace made.
func (n *node) diedOfInjection(said string) bool {
	if !n.injected {
		return false
	}
	// A call ends with ENOSYS if strace detaches while it tampers with it.
	for _, errno := range []syscall.Errno{syscall.EIO, syscall.ENOSPC, syscall.ENOSYS} {
		if strings.Contains(said, errno.Error()) {
			return true
		}
	}
	return n.proc.State().Sys().(syscall.WaitStatus).Signal() == syscall.SIGKILL
}
