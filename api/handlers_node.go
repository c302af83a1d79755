package api

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"os"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/wire"
)

// nodeHandlers serves the routes that concern this node itself.
type nodeHandlers struct {
	node     string // this node's ID
	state    *localState
	leader   Leader
	members  Members
	peers    *peerClient
	proposer *proposer
	control  Control
	metrics  http.Handler // may be nil
	openAPI  func() ([]byte, error)
	log      *slog.Logger
}

// health reports that the process is alive.
func (h *nodeHandlers) health(context.Context, *request) (*response, error) {
	return &response{document: &client.Health{Status: "ok"}}, nil
}

// ready reports whether the node can serve requests. It must know a leader and have caught up with
// it.
func (h *nodeHandlers) ready(ctx context.Context, _ *request) (*response, error) {
	if h.members.Leader() == "" || h.state.stateless() && !h.peers.leaderResponds(ctx) {
		return nil, ErrNoLeader
	}
	if err := h.state.awaitFirstSync(ctx, readyTimeout); err != nil {
		return nil, err
	}
	return &response{document: &client.Health{Status: "ok"}}, nil
}

// showMetrics serves a Prometheus scrape. It always uses the text format, regardless of the Accept
// header.
func (h *nodeHandlers) showMetrics(_ context.Context, in *request) (*response, error) {
	if h.metrics == nil {
		return nil, notFound("this node does not export metrics")
	}
	return &response{stream: func(w http.ResponseWriter) {
		r := in.Clone(in.Context())
		r.Header.Set("Accept", wire.MediaText)
		h.metrics.ServeHTTP(w, r)
	}}, nil
}

func (h *nodeHandlers) showDocument(context.Context, *request) (*response, error) {
	text, err := h.openAPI()
	if err != nil {
		return nil, err
	}
	return &response{document: json.RawMessage(text)}, nil
}

func (h *nodeHandlers) show(context.Context, *request) (*response, error) {
	host, _ := os.Hostname() // empty on error
	self := &client.Self{ID: h.node, Host: host, PID: os.Getpid(), Leave: h.control.LeaveProgress(), Stop: h.control.StopReport()}
	return &response{document: self}, nil
}

func (h *nodeHandlers) stop(ctx context.Context, in *request) (*response, error) {
	if in.replay == nil {
		h.log.Info("stop requested", "by", in.caller)
		h.proposer.recordNodeEvent(ctx, in, "stop")
		h.control.Stop()
	}
	return &response{status: http.StatusAccepted, document: &client.Self{ID: h.node}}, nil
}

func (h *nodeHandlers) leave(ctx context.Context, in *request) (*response, error) {
	if in.replay == nil {
		if err := h.beginLeave(ctx, in); err != nil {
			return nil, err
		}
	}
	return &response{status: http.StatusAccepted, document: &client.Self{ID: h.node, Leave: h.control.LeaveProgress()}}, nil
}

func (h *nodeHandlers) beginLeave(ctx context.Context, in *request) error {
	var opts client.LeaveOptions
	if err := decodeOptional(in.body, &opts); err != nil {
		return err
	}
	h.log.Info("leave requested", "by", in.caller, "force", opts.Force)
	if err := h.control.MayLeave(ctx, opts); err != nil {
		return err
	}
	// Record the event first, because a node that has left cannot write to the history.
	h.proposer.recordNodeEvent(ctx, in, "leave")
	return h.control.Leave(ctx, opts)
}

// hashState returns a hash of the state. It has its own route because it encodes the whole state,
// which is slow if there are many tasks.
func (h *nodeHandlers) hashState(context.Context, *request) (*response, error) {
	index, hash := h.state.HashAt()
	return &response{document: &client.StateHash{Index: index, SHA256: hex.EncodeToString(hash[:])}}, nil
}

// showIndex returns the leader's log index to another node, once all previously committed entries
// have been applied.
func (h *nodeHandlers) showIndex(ctx context.Context, _ *request) (*response, error) {
	if err := h.leader.Ready(ctx); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoLeader, err)
	}
	return &response{document: &client.Freshness{}}, nil
}
