package api

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"strconv"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/wire"
)

// snapshotHandler streams backups of the replicated state.
type snapshotHandler struct {
	control Control
	state   *localState
	peers   *peerClient
	waiting *waiters
	out     *responder
	log     *slog.Logger
}

const (
	snapshotPath = "/v1/snapshot"
	// snapshotLeaderTimeout is how long a snapshot request waits for a leader. It is the same as
	// for a write.
	snapshotLeaderTimeout = writeTimeout
)

// save responds to GET /v1/snapshot.
func (h *snapshotHandler) save(_ context.Context, in *request) (*response, error) {
	allowStale := false
	if text := in.URL.Query().Get("stale"); text != "" {
		var err error
		allowStale, err = strconv.ParseBool(text)
		if err != nil {
			return nil, badRequest("invalid stale=%q: expected true or false", wire.Sanitize(text, wire.MaxEcho))
		}
	}
	return &response{stream: func(w http.ResponseWriter) {
		out := &snapshotWriter{w: w}
		switch err := h.send(out, in, allowStale); {
		case err == nil:
			h.log.Info("snapshot saved", "by", in.caller, "bytes", out.written)
		case out.written == 0:
			h.out.fail(w, in.Request, err)
		default:
			h.log.Warn("snapshot download did not complete", "by", in.caller, "error", err)
			// Flush, because the end of the stream may hold the error message.
			_ = http.NewResponseController(w).Flush()
			panic(http.ErrAbortHandler) // clients such as curl must not see a complete response
		}
	}}, nil
}

func (h *snapshotHandler) send(out *snapshotWriter, in *request, allowStale bool) error {
	leave, err := h.waiting.acquire(out.w, in.caller)
	if err != nil {
		return err
	}
	defer leave()
	extendDeadline(out.w, wire.SnapshotIdleTimeout)
	if h.state.stateless() {
		return h.relay(out, in)
	}
	timeout := snapshotLeaderTimeout
	if allowStale {
		timeout = readTimeout
	}
	current := h.state.awaitCommitted(in.Context(), timeout)
	if !current && !allowStale {
		return problemf(http.StatusServiceUnavailable, client.CodeNoLeader, "no leader",
			"no leader has confirmed that this node's state is current; try again, or use --stale to save it anyway")
	}
	return h.control.SaveSnapshot(in.Context(), out, !current)
}

// relay streams the leader's snapshot for a node that does not hold the state.
func (h *snapshotHandler) relay(out *snapshotWriter, in *request) error {
	if !h.peers.canForward(in.Request) {
		return ErrNoLeader
	}
	resp, err := h.peers.forward(in.Context(), in)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		// DecodeProblem handles a partial body
		data, _ := io.ReadAll(io.LimitReader(resp.Body, wire.MaxSmall))
		return wire.DecodeProblem("the leader", resp, data, new(client.Problem))
	}
	_, err = io.Copy(out, resp.Body)
	return err
}

// snapshotWriter sets the response headers on the first write, and extends the deadline on every
// write.
type snapshotWriter struct {
	w       http.ResponseWriter
	written int64
}

func (s *snapshotWriter) Write(p []byte) (int, error) {
	if s.written == 0 {
		s.w.Header().Set("Content-Type", wire.MediaBytes)
		s.w.Header().Set("Cache-Control", "no-store")
	}
	s.written += int64(len(p))
	extendDeadline(s.w, wire.SnapshotIdleTimeout)
	return s.w.Write(p)
}
