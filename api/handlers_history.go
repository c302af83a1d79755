package api

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// historyHandlers serves the audit history.
type historyHandlers struct {
	state    *localState
	proposer *proposer
}

// eventRequest is the body of POST /v1/history, which only nodes may call.
type eventRequest struct {
	Verb        string          `json:"verb"`
	Target      string          `json:"target"`
	Idempotency *idempotencyKey `json:"once,omitempty"`
}

// add records an action performed on another node.
func (h *historyHandlers) add(ctx context.Context, in *request) (*response, error) {
	var n eventRequest
	if err := decode(in.body, &n); err != nil {
		return nil, err
	}
	in.idempotency = n.Idempotency
	if err := h.proposer.propose(ctx, in, n.Verb, n.Target, nil); err != nil {
		return nil, err
	}
	return &response{document: &client.Created{ID: in.caller.Request}}, nil
}

func (h *historyHandlers) list(_ context.Context, in *request) (*response, error) {
	limit, err := queryInt(in, "limit", maxPage, 1, maxPage)
	if err != nil {
		return nil, err
	}
	after, err := queryInt(in, "after", 0, 0, 1<<53)
	if err != nil {
		return nil, err
	}
	d := &client.History{Events: []client.Event{}}
	h.state.Read(func(state *fsm.State) {
		names := map[string]string{}
		for _, n := range state.NodeNames() {
			names[n.ID] = n.Name
		}
		for _, e := range state.History() {
			switch {
			case e.Number <= uint64(after):
				continue
			case len(d.Events) == int(limit):
				d.Next = d.Events[limit-1].Number
				return
			}
			d.Events = append(d.Events, client.Event{
				Number: e.Number, At: time.Unix(0, e.At).UTC(), Actor: e.Actor, Token: e.Token, Role: e.Role, From: e.From, Node: e.Node,
				Request: e.Request, Verb: e.Verb, Target: e.Target, NodeName: names[e.Node], TargetName: names[e.Target],
			})
		}
	})
	return &response{document: d}, nil
}
