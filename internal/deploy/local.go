package deploy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/internal/process"
	"github.com/bucketbrigade/brigade/internal/sshhost"
)

// Local controls the node on this machine. Its methods return a description of what they did.
type Local struct {
	DataDir string        // "" means the default
	Timeout time.Duration // how long to wait for the node to become ready
	Getenv  func(string) string
}

// localShell runs commands on this machine.
type localShell struct{}

// Run runs a command, with the same results as sshhost.Machine.Run.
func (localShell) Run(ctx context.Context, stdin io.Reader, words ...string) (string, error) {
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	var stdout, stderr bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, &stdout, &stderr
	err := cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = &sshhost.ExitError{Code: exit.ExitCode(), Stderr: strings.TrimSpace(stderr.String())}
	}
	return stdout.String(), err
}

// localHost returns this machine as a host. It uses the deployed installation if there is one, and
// otherwise the defaults of `brigade node start`.
func (l Local) localHost(ctx context.Context) (h *host, deployed bool, err error) {
	if runtime.GOOS == "windows" {
		return nil, false, errors.New("background nodes are not supported on Windows; run brigade node start and keep its window open")
	}
	wanted, err := process.DataDir(l.Getenv, l.DataDir)
	if err != nil {
		return nil, false, err
	}
	h = &host{name: "this machine", shell: localShell{}}
	if err := h.detectLayout(ctx); err != nil {
		return nil, false, err
	}
	config, err := h.script(ctx, nil, "read", h.config)
	if deployed = err == nil && config != "" && wanted == h.data; !deployed {
		program, err := os.Executable()
		if err != nil {
			return nil, false, fmt.Errorf("locate the brigade executable: %w", err)
		}
		h.layout = layout{program: program, data: wanted, logs: wanted + ".logs"}
	}
	return h, deployed, h.inspect(ctx)
}

// Start starts this machine's node in the background and waits until it is ready.
func (l Local) Start(ctx context.Context) (string, error) {
	h, deployed, err := l.localHost(ctx)
	switch {
	case err != nil:
		return "", err
	case h.running:
		return "the node is already running", h.awaitReady(ctx, l.Timeout)
	case deployed:
		return "the node has started", h.start(ctx, l.Timeout)
	}
	if _, err = h.script(ctx, nil, "start", h.program, h.logs, "--data", h.data); err != nil {
		return "", fmt.Errorf("start the node: %w", err)
	}
	return "the node has started; it logs to " + filepath.Join(h.logs, "start.log"), h.awaitReady(ctx, l.Timeout)
}

// Stop stops this machine's node.
func (l Local) Stop(ctx context.Context) (string, error) {
	h, _, err := l.localHost(ctx)
	if err != nil {
		return "", err
	}
	if !h.running {
		return "no node is running on this machine with data directory " + h.data, nil
	}
	return "the node has stopped", h.stop(ctx)
}

// Restart stops this machine's node, and starts it again. It leaves a node running that could not
// start again.
func (l Local) Restart(ctx context.Context) (string, error) {
	h, deployed, err := l.localHost(ctx)
	if err != nil {
		return "", err
	}
	if h.running {
		args := []string{"--data", h.data}
		if deployed {
			args = h.deployedArgs()
		}
		if err := h.checkStart(ctx, args...); err != nil {
			return "", err
		}
		if err := h.stop(ctx); err != nil {
			return "", err
		}
	}
	return l.Start(ctx)
}
