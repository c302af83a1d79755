package deploy

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
)

// A node that was started by hand without a cluster key is a separate, standalone cluster. One such
// node can become the first node of the deployed cluster and keep its jobs. Jobs cannot be moved
// into an existing cluster.

// hasJobs reports whether the host's standalone node may have jobs. A stopped node cannot be
// queried, so it is assumed to have some.
func (h *host) hasJobs(ctx context.Context) (bool, error) {
	if !h.running {
		return true, nil
	}
	text, err := h.script(ctx, nil, "jobs", h.program, h.data)
	if err != nil {
		return false, fmt.Errorf("list the node's jobs: %w", err)
	}
	var list client.JobList
	if err := json.Unmarshal([]byte(text), &list); err != nil {
		return false, fmt.Errorf("parse the node's job list: %w", err)
	}
	return len(list.Jobs) > 0, nil
}

// withJobsFirst moves the first host whose standalone node has jobs to the front, because the first
// host creates the cluster.
func withJobsFirst(ctx context.Context, hosts []*host) ([]*host, error) {
	for i, h := range hosts {
		if !h.standalone {
			continue
		}
		busy, err := h.hasJobs(ctx)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", h.name, err)
		}
		if busy {
			return slices.Concat([]*host{h}, hosts[:i], hosts[i+1:]), nil
		}
	}
	return hosts, nil
}

// stopStandalone stops a running standalone node, so that it can be restarted with the cluster key.
func (h *host) stopStandalone(ctx context.Context) error {
	if !h.standalone || !h.running {
		return nil
	}
	h.running = false
	return h.stop(ctx)
}

// retireStandalone renames the data directory of a standalone node, so that the host can join the
// cluster as a new node. It fails if the node may have jobs.
func (h *host) retireStandalone(ctx context.Context) error {
	if !h.standalone {
		return nil
	}
	busy, err := h.hasJobs(ctx)
	if err != nil {
		return err
	}
	if busy {
		return fmt.Errorf("its standalone node has jobs (or is stopped and may have some), which cannot be moved into this cluster; "+
			"remove them on that node, or delete its data with %s, and deploy again",
			cmdline.New("deploy").With("--remove", "--remove-data", "--ip", h.name))
	}
	if err := h.stopStandalone(ctx); err != nil {
		return err
	}
	if _, err := h.script(ctx, nil, "aside", h.data); err != nil {
		return fmt.Errorf("rename the data directory of the standalone node: %w", err)
	}
	h.standalone, h.nodeID = false, ""
	return nil
}
