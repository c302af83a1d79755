package api

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
)

// leaver is a Control that takes LeaveOptions and reports the progress of a leave.
type leaver interface {
	LeaveWith(ctx context.Context, opts LeaveOptions) error
	LeaveProgress() *LeaveProgress
}

// leaveProgress returns nil if this node has not been asked to leave.
func (s *Server) leaveProgress() *LeaveProgress {
	if c, ok := s.cfg.Control.(leaver); ok {
		return c.LeaveProgress()
	}
	return nil
}

func (s *Server) leaveNode(ctx context.Context, in *call) (*reply, error) {
	if in.done == nil {
		if err := s.leave(ctx, in); err != nil {
			return nil, err
		}
	}
	return &reply{status: http.StatusAccepted, document: &Self{ID: s.cfg.Node, Leave: s.leaveProgress()}}, nil
}

func (s *Server) leave(ctx context.Context, in *call) error {
	var opts LeaveOptions
	if len(in.body) > 0 {
		if err := decode(in.body, &opts); err != nil {
			return err
		}
	}
	s.cfg.Logger.Info("leave asked for", "by", in.caller, "force", opts.Force)
	if c, ok := s.cfg.Control.(leaveChecker); ok {
		if err := c.MayLeave(); err != nil {
			return err
		}
	}
	s.tell(ctx, in, "leave") // first, because afterwards the node cannot write to the history
	if c, ok := s.cfg.Control.(leaver); ok {
		return c.LeaveWith(ctx, opts)
	}
	return s.cfg.Control.Leave(ctx)
}

// LeaveWith is Leave with options. Nodes of releases 0.4 and 0.5 ignore the options and hand over no
// segments. For them the progress is nil.
func (c *Client) LeaveWith(ctx context.Context, opts LeaveOptions) (*LeaveProgress, error) {
	body, err := json.Marshal(opts)
	if err != nil {
		return nil, fmt.Errorf("encode request: %w", err)
	}
	var d Self
	err = c.call(ctx, http.MethodPost, "/v1/node/leave", nil, body, &d)
	return d.Leave, err
}
