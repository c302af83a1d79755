package api

import (
	"net/http"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
)

// haltFor returns what the cluster needs, or nil. The names and addresses of nodes are only for callers
// with a token, so /readyz does not show them.
func (s *localState) haltFor(r *http.Request) *client.Halt {
	if rank(callerOf(r.Context()).Role) == 0 {
		return nil
	}
	return s.members.Halt()
}

// leaderless returns a no-leader problem with a general remedy, which addHalt may replace.
func leaderless(title string, cause, remedy *message.Message) *client.Problem {
	return problemWith(http.StatusServiceUnavailable, client.CodeNoLeader, title, message.Join(cause, remedy))
}

// addHalt makes a no-leader problem name the nodes that the cluster needs. halt may be nil.
func addHalt(p *client.Problem, halt *client.Halt) {
	if halt == nil {
		return
	}
	cause, remedy := message.Stored(p.Error()), halt.Message
	if m := p.Message; m != nil && m.Code == message.CodeJoin { // See leaderless.
		cause = m.Args[0]
	}
	if halt.NamesNodesToStart() {
		remedy = message.Join(remedy,
			message.New("halt.or_recover", "after a permanent loss, see brigade raft recover --help"))
	}
	p.Halt, p.Message = halt, message.Join(cause, remedy)
	p.Detail = p.Message.Text
}
