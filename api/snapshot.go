package api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"
)

const (
	snapshotPath = "/v1/snapshot"
	// snapshotLeaderTimeout is how long a snapshot waits for a leader. It is as long as for a change.
	snapshotLeaderTimeout = writePatience
	// snapshotIdleTimeout ends a download in which either side makes no progress.
	snapshotIdleTimeout = 5 * time.Minute
)

// snapshotSaver is a Control that can save the replicated state together with its segments.
type snapshotSaver interface {
	// SaveSnapshot writes a snapshot of this node's state to w. stale means that no leader has
	// confirmed the state. After an error, no reader accepts what was written.
	SaveSnapshot(ctx context.Context, w io.Writer, stale bool) error
}

// SnapshotFile is a snapshot, as brigade raft restore reads it.
type SnapshotFile string

// saveSnapshot responds to GET /v1/snapshot.
func (s *Server) saveSnapshot(_ context.Context, in *call) (*reply, error) {
	saver, ok := s.cfg.Control.(snapshotSaver)
	if !ok {
		return nil, problemf(http.StatusNotFound, CodeNotFound, "not found", "this node saves no snapshots")
	}
	allowStale := false
	if text := in.URL.Query().Get("stale"); text != "" {
		var err error
		allowStale, err = strconv.ParseBool(text)
		if err != nil {
			return nil, problemf(http.StatusBadRequest, CodeBadRequest, "bad request", "invalid stale=%q: expected true or false", clean(text, maxTarget))
		}
	}
	return &reply{stream: func(w http.ResponseWriter) {
		out := &snapshotWriter{w: w}
		switch err := s.sendSnapshot(out, in, saver, allowStale); {
		case err == nil:
			s.cfg.Logger.Info("snapshot saved", "by", in.caller, "bytes", out.written)
		case out.written == 0:
			s.fail(w, in.Request, err)
		default:
			s.cfg.Logger.Warn("snapshot not finished", "by", in.caller, "error", err)
			_ = http.NewResponseController(w).Flush() // The stream may end with the reason.
			panic(http.ErrAbortHandler)               // Clients such as curl must not see a complete response.
		}
	}}, nil
}

func (s *Server) sendSnapshot(out *snapshotWriter, in *call, saver snapshotSaver, allowStale bool) error {
	leave, err := s.waiting.enter(out.w, in.caller)
	if err != nil {
		return err
	}
	defer leave()
	unhurried(out.w, snapshotIdleTimeout)
	if s.stateless() {
		return s.relaySnapshot(out, in)
	}
	timeout := snapshotLeaderTimeout
	if allowStale {
		timeout = readPatience
	}
	current := s.awaitCommitted(in.Context(), timeout)
	if !current && !allowStale {
		return problemf(http.StatusServiceUnavailable, CodeNoLeader, "no leader",
			"no leader confirms that this node's state is current; try again, or save the state that it has with --stale")
	}
	return saver.SaveSnapshot(in.Context(), out, !current)
}

// awaitCommitted reports whether, within the timeout, this node applied every entry that was
// committed before the call.
func (s *Server) awaitCommitted(ctx context.Context, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		confirm := s.firstSyncWithLeader
		if s.leads() {
			confirm = s.verifyLeadership
		}
		if confirm(ctx) == nil {
			return true
		}
		select {
		case <-time.After(leaderPoll):
		case <-ctx.Done():
			return false
		}
	}
}

// relaySnapshot streams the leader's snapshot for a node that does not hold the state.
func (s *Server) relaySnapshot(out *snapshotWriter, in *call) error {
	if !s.passesOn(in.Request) {
		return ErrNoLeader
	}
	resp, err := s.forward(in.Context(), in)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		data, _ := io.ReadAll(io.LimitReader(resp.Body, maxSmall)) // problemFrom reports a partial body.
		return problemFrom("the leader", resp, data)
	}
	_, err = io.Copy(out, resp.Body)
	return err
}

// snapshotWriter begins the response with its first write, and renews the deadline with each.
type snapshotWriter struct {
	w       http.ResponseWriter
	written int64
}

func (s *snapshotWriter) Write(p []byte) (int, error) {
	if s.written == 0 {
		s.w.Header().Set("Content-Type", bytesMedia)
		s.w.Header().Set("Cache-Control", "no-store")
	}
	s.written += int64(len(p))
	unhurried(s.w, snapshotIdleTimeout)
	return s.w.Write(p)
}

var errSnapshotStalled = fmt.Errorf("the node sent nothing for %v", snapshotIdleTimeout)

// Snapshot calls read with the stream of a snapshot, which may take any time as long as it makes
// progress. read must verify that the stream is complete. With allowStale, a node without a leader
// sends the state that it has.
func (c *Client) Snapshot(ctx context.Context, allowStale bool, read func(io.Reader) error) error {
	download, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	idle := time.AfterFunc(snapshotIdleTimeout, func() { cancel(errSnapshotStalled) })
	defer idle.Stop()
	r, err := c.request(download, http.MethodGet, snapshotPath+"?stale="+strconv.FormatBool(allowStale), nil, nil)
	if err != nil {
		return err
	}
	untimed := *c.http
	untimed.Timeout = 0
	resp, err := untimed.Do(r)
	if err != nil {
		return c.callError(ctx, c.unanswered(err))
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		data, _ := io.ReadAll(io.LimitReader(resp.Body, maxSmall)) // problemFrom reports a partial body.
		if speaksTLS(resp, data) {
			return c.callError(ctx, c.wantsTLS())
		}
		return c.callError(ctx, problemFrom(c.base, resp, data))
	}
	err = read(&progressReader{resp.Body, idle})
	if err != nil && errors.Is(context.Cause(download), errSnapshotStalled) {
		return errSnapshotStalled
	}
	return err
}

// progressReader restarts an idle timer with each read.
type progressReader struct {
	r    io.Reader
	idle *time.Timer
}

func (p *progressReader) Read(b []byte) (int, error) {
	p.idle.Reset(snapshotIdleTimeout)
	return p.r.Read(b)
}
