//go:build unix

package smoke_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/released"
)

func TestSignalEndsTheWaitForInput(t *testing.T) {
	for _, line := range []string{
		"import fifo", "copy src dst --files-from fifo", "copy src dst --exclude-from fifo", "ctl add fifo",
		"node start --config fifo", "remote import --rclone fifo", "ctl status --addr 127.0.0.1:1 --token-file fifo",
		"copy src dst --files-from -", "remote import --rclone -",
	} {
		for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT} {
			t.Run(line+" "+signal.String(), func(t *testing.T) {
				w := newWorld(t)
				fifo := filepath.Join(w.home, "fifo")
				w.must(syscall.Mkfifo(fifo, 0o600))
				input, err := os.OpenFile(fifo, os.O_RDWR, 0)
				w.must(err)
				defer input.Close()
				cmd := w.program.Command(t.Context(), strings.Fields(line)...)
				cmd.Stdin = input
				_, err = input.WriteString("#")
				w.must(err)
				p, err := driver.Capture(cmd)
				w.must(err)
				defer p.Kill()
				w.must(released.Eventually("the command has read the first byte", func() bool { return isDrained(input) }))
				if code, err := p.Stop(signal, time.Minute); err != nil || code != exitcode.Interrupted {
					t.Errorf("brigade %s exited with %d, %v; want %d", line, code, err, exitcode.Interrupted)
				}
			})
		}
	}
}

// isDrained reports whether a FIFO is empty.
func isDrained(fifo *os.File) bool {
	ready, err := unix.Poll([]unix.PollFd{{Fd: int32(fifo.Fd()), Events: unix.POLLIN}}, 0)
	return err == nil && ready == 0
}
