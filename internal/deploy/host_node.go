package deploy

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/deploy/sshhost"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

const pollInterval = 500 * time.Millisecond // interval between checks of a node's status

// start starts the host's node, and waits until it is in a cluster with a leader.
func (h *host) start(ctx context.Context, timeout time.Duration) error {
	var err error
	if h.service {
		_, err = h.script(ctx, nil, "serve")
	} else {
		_, err = h.script(ctx, nil, "start", h.program, h.logs, "--config", h.config)
	}
	if err != nil {
		return fmt.Errorf("start the node: %w", err)
	}
	return h.awaitReady(ctx, timeout)
}

// deployedArgs returns the flags that amount to the way in which start runs the node.
func (h *host) deployedArgs() []string {
	if h.service { // The unit sets the data directory.
		return []string{"--config", h.config, "--data", h.data}
	}
	return []string{"--config", h.config}
}

// checkStart returns an error if the host's node could not start with the given flags.
func (h *host) checkStart(ctx context.Context, args ...string) error {
	_, err := h.script(ctx, nil, "check", append([]string{h.program, h.logs}, args...)...)
	if exit, ok := errors.AsType[*sshhost.ExitError](err); ok {
		exit.Stderr = strings.TrimPrefix(exit.Stderr, "brigade: ")
	}
	if err != nil {
		return fmt.Errorf("the node was left running, because it could not start again: %w", err)
	}
	return nil
}

// awaitReady waits until the node is running and knows a leader.
func (h *host) awaitReady(ctx context.Context, timeout time.Duration) error {
	return poll(ctx, timeout, func() (bool, string, error) {
		status, err := h.clusterStatus(ctx)
		if lost := ignoreExitStatus(err); lost != nil {
			return false, "", lost
		}
		if status != nil && status.Leader != "" && !status.Stale {
			return true, "", nil
		}
		if status != nil {
			if h.onNoLeader != nil {
				h.onNoLeader(status)
			}
			return false, "it cannot find a leader; make sure that ports 7461 (TCP) and 7462 (TCP and UDP) are open " +
				"between the machines", nil
		}
		text, err := h.script(ctx, nil, "ended", h.logs)
		if err == nil && text != "" {
			err = fmt.Errorf("the node exited: %s", text)
		}
		return false, "it is not responding yet", ignoreExitStatus(err)
	})
}

// awaitVoters waits until no voter is down, because restarting another node could otherwise cost
// the cluster its quorum.
func (h *host) awaitVoters(ctx context.Context, timeout time.Duration) error {
	return poll(ctx, timeout, func() (bool, string, error) {
		status, err := h.clusterStatus(ctx)
		if err != nil || status == nil {
			return false, "the node is not responding", ignoreExitStatus(err)
		}
		away := slices.IndexFunc(status.Nodes, func(m client.Machine) bool {
			return m.Role != "nonvoter" && (m.State == client.Suspect || m.State == client.Dead || m.State == client.Stopped)
		})
		if away < 0 {
			return true, "", nil
		}
		return false, fmt.Sprintf("the node at %s is %s, so stopping another node could cost the cluster its quorum", status.Nodes[away].Address, status.Nodes[away].State), nil
	})
}

// poll calls check until it reports done or fails. After the timeout, the error holds the last reason.
func poll(ctx context.Context, timeout time.Duration, check func() (done bool, why string, err error)) error {
	begin := time.Now()
	for range tick.NowAndEvery(ctx, pollInterval) {
		done, why, err := check()
		switch {
		case done || err != nil:
			return err
		case time.Since(begin) > timeout:
			return fmt.Errorf("the node is not ready after %v: %s", timeout, why)
		}
	}
	return context.Cause(ctx)
}

// voteRule says what a voter does if its stop would cost the quorum while a job is running.
type voteRule string

const (
	keepVote  voteRule = "keep"  // any majority of the voters can start the cluster again
	yieldVote voteRule = "yield" // the remaining nodes continue
)

// stop shuts the node down for a restart, or together with the rest of its cluster.
func (h *host) stop(ctx context.Context) error {
	_, err := h.stopWith(ctx, keepVote)
	return err
}

// stopWith shuts the node down gracefully, and returns its notes on what it leaves behind. It remains a
// member of the cluster.
func (h *host) stopWith(ctx context.Context, rule voteRule) (notes []string, err error) {
	text, err := h.script(ctx, nil, "stop", h.program, h.data, h.logs, string(rule))
	if err != nil {
		return nil, fmt.Errorf("stop the node: %w", err)
	}
	for line := range strings.Lines(text) {
		notes = append(notes, display.Printable(strings.TrimSpace(line)))
	}
	return notes, nil
}

// leave removes the node from its cluster, and waits until its process has exited.
func (h *host) leave(ctx context.Context, timeout time.Duration) error {
	if _, err := h.script(ctx, nil, "leave", h.program, h.data); err != nil {
		return fmt.Errorf("leave the cluster: %w", err)
	}
	err := poll(ctx, timeout, func() (bool, string, error) {
		status, err := h.clusterStatus(ctx)
		return status == nil, "it is still releasing its tasks", ignoreExitStatus(err)
	})
	return errors.Join(err, h.stop(ctx))
}

// uninstall removes the installed files, and the node's data too if data is set.
func (h *host) uninstall(ctx context.Context, data bool) error {
	files := []string{h.program, h.config, h.key}
	if !h.service {
		files = append(files, path.Join(h.logs, "start.log"), path.Join(h.logs, "node.pid"))
	}
	if data {
		files = append(files, h.data, h.data+".key")
		if !h.service {
			files = append(files, path.Join(h.logs, "node.log"))
		}
	}
	if _, err := h.script(ctx, nil, "remove", append([]string{h.logs, h.folder}, files...)...); err != nil {
		return fmt.Errorf("uninstall: %w", err)
	}
	return nil
}
