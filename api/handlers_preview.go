package api

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/wire"
)

// previewHandler lists the destination of a job that is about to be submitted.
type previewHandler struct {
	node    string // this node's ID
	jobs    Jobs
	members Members
	peers   *peerClient
	log     *slog.Logger
}

// Limits on asking other nodes to preview a destination.
const (
	maxPreviewNodes = 16
	previewTimeout  = 10 * time.Second
	maxPreview      = 64 << 10 // maximum response size in bytes
)

// previewReplaces reports whether another node's preview p is more informative than the best one so
// far. The argument own is the preview from the node that received the request.
func previewReplaces(p, best, own *client.Preview) bool {
	switch {
	case p.Ineligible:
		return false
	case best.Ineligible:
		return true
	case p.Problem != "":
		return false
	case own.Decisive && (own.Objects > 0 || p.MountDepth <= own.MountDepth):
		// Keep this node's preview. Another node's directory is preferred only if this one is empty
		// and the other is on a deeper mount.
		return false
	case best == own && own.Candidate != nil && !own.Decisive && own.Objects == 0:
		return true // the destination does not exist on this node
	}
	return best.Problem != "" || p.Objects > best.Objects
}

// preview checks a job without submitting it. If this node cannot list the destination, it asks the
// other nodes, because credentials and paths may exist on only some of them.
func (h *previewHandler) preview(ctx context.Context, in *request) (*response, error) {
	if h.members.Leader() == "" {
		return nil, ErrNoLeader // without a leader, the job could not be submitted anyway
	}
	own, err := h.previewHere(ctx, in)
	if err != nil {
		return nil, err
	}
	own.Node = h.node
	needsOthers := own.Local || own.Problem != "" || own.Ineligible
	if to := h.peers.transport; to != nil && needsOthers && in.Header.Get(ForwardedHeader) == "" {
		own = h.previewOnOthers(ctx, in, to, own)
	}
	return &response{document: own}, nil
}

func (h *previewHandler) previewHere(ctx context.Context, in *request) (*client.Preview, error) {
	if in.URL.Query().Has("edit") {
		return h.jobs.PreviewEdit(ctx, in.URL.Query().Get("edit"), in.body)
	}
	if in.URL.Query().Get("source") == "true" {
		return h.jobs.PreviewSource(ctx, in.body)
	}
	return h.jobs.Preview(ctx, in.body)
}

// previewOnOthers asks the other nodes to list the destination as well. Of the directories that the
// job may use, it returns the preview of the one with the most objects.
func (h *previewHandler) previewOnOthers(ctx context.Context, in *request, to Forwarder, own *client.Preview) *client.Preview {
	best, fallback := own, own
	ctx, cancel := context.WithTimeout(ctx, previewTimeout)
	defer cancel()
	var wg sync.WaitGroup
	var mu sync.Mutex
	asked := 0
	for _, n := range h.members.Machines(ctx) {
		if n.ID == h.node || n.State != client.Alive || asked == maxPreviewNodes || own.Eligible != nil && !own.Eligible(n.Member()) {
			continue
		}
		asked++
		wg.Go(func() {
			other, err := h.previewOn(ctx, in, to, n.ID)
			if err != nil {
				h.log.Debug("destination preview failed on a node", "node", n.ID, "error", err)
				return
			}
			if other.Local {
				other.NodeName = cmp.Or(n.Name, n.ID)
			}
			candidate := own.Candidate == nil || own.Candidate(ctx, n.ID)
			mu.Lock()
			defer mu.Unlock()
			if candidate && previewReplaces(other, best, own) {
				best = other
			}
			if previewReplaces(other, fallback, own) {
				fallback = other
			}
		})
	}
	wg.Wait()
	if best == own && !own.Runnable {
		return fallback // no node can run the job yet, so it may end up on any of them
	}
	return best
}

func (h *previewHandler) previewOn(ctx context.Context, in *request, to Forwarder, node string) (*client.Preview, error) {
	r, err := h.peers.newRequest(ctx, in)
	if err != nil {
		return nil, err
	}
	resp, err := to.ForwardTo(node, r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(io.LimitReader(resp.Body, maxPreview))
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		return nil, wire.DecodeProblem(node, resp, data, new(client.Problem))
	}
	var p client.Preview
	return &p, json.Unmarshal(data, &p)
}
