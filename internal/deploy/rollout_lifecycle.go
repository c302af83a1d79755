package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
)

// Stop stops the nodes concurrently. They remain members of the cluster. They give up their votes only if
// they were selected from the host list, and other members remain.
func (r *Rollout) Stop(ctx context.Context) {
	hosts := r.distinct(r.each(ctx, r.hosts, r.prepare))
	rule := keepVote
	partial, _ := r.othersRemain(ctx, hosts) // If that is unknown, the whole cluster may be stopping.
	if partial && len(r.opts.Only) > 0 {
		rule = yieldVote
	}
	r.each(ctx, hosts, func(ctx context.Context, h *host) (string, error) {
		if !h.running && !h.service { // A service may be in the middle of starting.
			return "already stopped", nil
		}
		notes, err := h.stopWith(ctx, rule)
		if !partial { // The notes of the first nodes would be outdated at once.
			notes = nil
		}
		return strings.Join(append([]string{"stopped"}, notes...), "; "), err
	})
}

// Start starts nodes that have already been deployed.
func (r *Rollout) Start(ctx context.Context) {
	r.each(ctx, r.distinct(r.each(ctx, r.hosts, r.prepareDeployed)), func(ctx context.Context, h *host) (string, error) {
		if h.running {
			return "running", h.awaitReady(ctx, r.opts.Timeout)
		}
		return "started", h.start(ctx, r.opts.Timeout)
	})
}

// Restart restarts the nodes one at a time, so that jobs keep running.
func (r *Rollout) Restart(ctx context.Context) {
	remaining := r.distinct(r.each(ctx, r.hosts, r.prepareDeployed))
	for i, h := range remaining {
		var err error
		if h.running {
			err = h.checkStart(ctx, h.deployedArgs()...)
		}
		if h.running && err == nil {
			err = errors.Join(h.awaitVoters(ctx, r.opts.Timeout), h.stop(ctx))
		}
		if err == nil {
			err = h.start(ctx, r.opts.Timeout)
		}
		r.report(h, "restarted", err)
		if err != nil {
			r.fail(remaining[i+1:], fmt.Errorf("not restarted, because the restart of %s failed", h.name))
			return
		}
	}
}

// prepareDeployed is like prepare, but fails if no node is installed on the host.
func (r *Rollout) prepareDeployed(ctx context.Context, h *host) (string, error) {
	if _, err := r.prepare(ctx, h); err != nil {
		return "", err
	}
	config, err := h.script(ctx, nil, "read", h.config)
	if err == nil && config == "" {
		err = fmt.Errorf("%s does not exist; install a node with brigade deploy first", h.config)
	}
	return "", err
}

// Remove removes the nodes from their cluster one at a time, and uninstalls them. If the whole
// cluster is being removed, the nodes only stop instead of leaving, so that redeploying them with
// their data restores the same cluster.
func (r *Rollout) Remove(ctx context.Context, data bool) {
	remaining := r.distinct(r.each(ctx, r.hosts, r.prepare))
	stays, err := r.othersRemain(ctx, remaining)
	if err != nil {
		r.fail(remaining, err)
		return
	}
	for _, h := range remaining {
		text := "removed"
		var err error
		if stays && h.running {
			text, err = "left the cluster, removed", h.leave(ctx, r.opts.Timeout)
		} else {
			err = h.stop(ctx)
		}
		if err == nil {
			err = h.uninstall(ctx, data)
		}
		if err == nil && !data {
			text += "; its data remains in " + h.data
		}
		r.report(h, text, err)
	}
}

// othersRemain reports whether the cluster has members other than the given hosts.
func (r *Rollout) othersRemain(ctx context.Context, hosts []*host) (bool, error) {
	for _, h := range hosts {
		if !h.running {
			continue
		}
		status, err := h.clusterStatus(ctx)
		if err != nil {
			return false, fmt.Errorf("get the cluster's members from %s: %w", h.name, err)
		}
		return status != nil && slices.ContainsFunc(status.Nodes, func(m client.Machine) bool {
			return m.State != client.Left && !slices.ContainsFunc(hosts, func(h *host) bool { return h.nodeID == m.ID })
		}), nil
	}
	return false, nil
}
