//go:build unix

package switchwith

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/internal/job/switchover"
)

func script(t *testing.T, text string) *program {
	path := filepath.Join(t.TempDir(), "gate; $x")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+text), 0o700); err != nil {
		t.Fatal(err)
	}
	environ := []string{"PATH=" + os.Getenv("PATH"), "GATE_X=1", "OLD=secret", "AWS_SECRET_ACCESS_KEY=secret", "BRIGADE_TOKEN=secret"}
	return &program{path, environment(environ, 2500*time.Millisecond)}
}

func TestProgramGetsOneArgumentAndNoSecret(t *testing.T) {
	got, err := script(t, `echo "$# $1 $GATE_X $BRIGADE_SWITCH_DEADLINE"; ! env | grep =secret`).Do(t.Context(), switchover.Hold)
	if want := "1 hold 1 3\n"; got != want || err != nil {
		t.Errorf("Do(hold) = %q, %v, want %q", got, err, want)
	}
}

func TestOnlyCode3OfSwitchMeansLapsed(t *testing.T) {
	for _, c := range []struct {
		action switchover.Action
		end    string
		lapsed bool
	}{
		{switchover.Point, "exit 3", true},
		{switchover.Point, "exit 1", false},
		{switchover.Point, "kill -9 $$", false},
		{switchover.Release, "exit 3", false},
	} {
		_, err := script(t, "echo the cause >&2; "+c.end).Do(t.Context(), c.action)
		if errors.Is(err, switchover.ErrLapsed) != c.lapsed || !c.lapsed && !strings.Contains(fmt.Sprint(err), "the cause") {
			t.Errorf("Do(%s) with %s = %v, want lapsed: %v, or else the program's output", c.action, c.end, err, c.lapsed)
		}
	}
}

func TestCanceledStepLeavesNoProcess(t *testing.T) {
	p := script(t, `(sleep 20; echo survived) > "$0.fifo" & wait`)
	if err := syscall.Mkfifo(p.path+".fifo", 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() {
		_, err := p.Do(ctx, switchover.Hold)
		ended <- err
	}()
	fifo, err := os.Open(p.path + ".fifo")
	cancel()
	if err != nil {
		t.Fatal(err)
	}
	defer fifo.Close()
	output, _ := io.ReadAll(fifo)
	if err := <-ended; err == nil || len(output) > 0 {
		t.Errorf("Do(hold) = %v, and its child printed %q; want an error and nothing", err, output)
	}
}
