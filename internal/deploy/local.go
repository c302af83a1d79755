package deploy

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/deploy/sshhost"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
)

// Local controls the node on this machine. Its methods return a description of what they did.
type Local struct {
	DataDir  string        // "" means the default
	Timeout  time.Duration // how long to wait for the node to become ready
	Getenv   func(string) string
	Warnings io.Writer // receives notes for the user
	// LogFile is the log of a node that is configured with none. "" means start.log.
	LogFile     string
	BeforeStart func() // is called while the node is stopped, before it is started; may be nil
	OnNoLeader  func() // is called after the note that there is no leader; may be nil

	environ []string // the environment of the commands; nil means that of this process
}

// DefaultLogVariable is the environment variable that passes Local.LogFile to the node. Unlike a
// flag it is not remembered, so later starts do not depend on that directory.
const DefaultLogVariable = "BRIGADE_DEFAULT_LOG_FILE"

// leaderGrace is longer than an election takes if a quorum is running.
const leaderGrace = 10 * time.Second

// localShell runs commands on this machine.
type localShell struct {
	environ []string // nil means the environment of this process
}

// Run runs a command, with the same results as sshhost.Machine.Run.
func (s localShell) Run(ctx context.Context, stdin io.Reader, words ...string) (string, error) {
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Env = s.environ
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
	h = &host{name: "this machine", shell: localShell{l.environ}, onNoLeader: l.watchNoLeader()}
	if err := h.detectLayout(ctx); err != nil {
		return nil, false, err
	}
	if config, err := h.script(ctx, nil, "read", h.config); err == nil && wanted == h.data {
		if deployed, err = h.isDeployed(ctx, config); err != nil {
			return nil, false, err
		}
	}
	if !deployed {
		h.layout = layout{data: wanted, logs: wanted + ".logs"}
	}
	// A package installs the program in another directory than brigade deploy does.
	if _, err := os.Stat(h.program); err != nil {
		if h.program, err = os.Executable(); err != nil {
			return nil, false, fmt.Errorf("locate the brigade executable: %w", err)
		}
	}
	return h, deployed, h.inspect(ctx)
}

// isDeployed reports whether the node runs with the installed configuration file, which has the given
// text. A package installs a file that has only comments, and a user may ignore it and its service.
func (h *host) isDeployed(ctx context.Context, config string) (bool, error) {
	switch {
	case hasSettings(config):
		return true, nil
	case config == "" || !h.service:
		return false, nil
	}
	used, err := h.script(ctx, nil, "used")
	if err != nil {
		return false, fmt.Errorf("check the service: %w", err)
	}
	return used != "", nil
}

// hasSettings reports whether a YAML file has anything but comments.
func hasSettings(config string) bool {
	for line := range strings.Lines(config) {
		line = strings.TrimSpace(line)
		if line != "" && !strings.HasPrefix(line, "#") {
			return true
		}
	}
	return false
}

// watchNoLeader returns a host.onNoLeader that says, after leaderGrace, what the node waits for.
func (l Local) watchNoLeader() func(*client.Machines) {
	var since time.Time
	reported := false
	return func(status *client.Machines) {
		if since.IsZero() {
			since = time.Now()
		}
		if reported || time.Since(since) < leaderGrace {
			return
		}
		reported = true
		var down []string
		for _, m := range status.Nodes {
			if m.State == client.Suspect || m.State == client.Dead || m.State == client.Stopped {
				down = append(down, m.Address)
			}
		}
		remedy := "start the other nodes"
		switch {
		case status.Halt != nil:
			remedy = display.Printable(status.Halt.Remedy)
		case len(down) > 0:
			remedy = "start " + display.Printable(strings.Join(down, ", "))
		}
		l.note("the node is running, and keeps running if you interrupt this command, but has no leader yet; " + remedy +
			", or check that ports 7461 (TCP) and 7462 (TCP and UDP) are open between the machines")
		if l.OnNoLeader != nil {
			l.OnNoLeader()
		}
	}
}

func (l Local) note(text string) {
	_, _ = fmt.Fprintln(l.Warnings, text) // The command succeeds even if the note cannot be written.
}

// Start starts this machine's node in the background and waits until it is ready.
func (l Local) Start(ctx context.Context) (string, error) {
	if l.LogFile != "" {
		if l.environ == nil {
			l.environ = os.Environ()
		}
		l.environ = append(slices.Clip(l.environ), DefaultLogVariable+"="+l.LogFile)
	}
	h, deployed, err := l.localHost(ctx)
	switch {
	case err != nil:
		return "", err
	case h.running:
		return "the node is already running", h.awaitReady(ctx, l.Timeout)
	case l.BeforeStart != nil:
		l.BeforeStart()
	}
	if deployed {
		return "the node has started", h.start(ctx, l.Timeout)
	}
	if _, err = h.script(ctx, nil, "start", h.program, h.logs, "--data", h.data); err != nil {
		return "", fmt.Errorf("start the node: %w", err)
	}
	log := cmp.Or(l.LogFile, filepath.Join(h.logs, "start.log"))
	return "the node has started; it logs to " + log, h.awaitReady(ctx, l.Timeout)
}

// Deployment returns the configuration file of an installed node, and whether systemd runs that node.
// The file is "" if the node runs with the options that it remembers.
func (l Local) Deployment(ctx context.Context) (config string, service bool, err error) {
	h, _, err := l.localHost(ctx)
	if err != nil {
		return "", false, err
	}
	return h.config, h.service, nil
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
	notes, err := h.stopWith(ctx, yieldVote)
	for _, note := range notes {
		l.note(note)
	}
	return "the node has stopped", err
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
		var note string
		if !h.service && !h.sudo { // Otherwise systemd or sudo sets the environment.
			l.environ, note = h.restartEnviron(ctx, os.Environ())
			h.shell = localShell{l.environ}
		}
		if err := h.checkStart(ctx, args...); err != nil {
			return "", err
		}
		if note != "" {
			l.note(note)
		}
		if err := h.stop(ctx); err != nil {
			return "", err
		}
	}
	return l.Start(ctx)
}
