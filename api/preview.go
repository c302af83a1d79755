package api

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/placement"
)

// What bounds the questions to other nodes about a destination.
const (
	maxAsked   = 16
	askedLimit = 10 * time.Second
	maxPreview = 64 << 10 // bytes of the answer
)

// Preview is what adding a job would meet: another job of its ID, and objects at its destination.
type Preview struct {
	ID          string      `json:"id"`
	Exists      bool        `json:"exists"`                // a job with this ID is there; the destination was not looked at
	Same        bool        `json:"same,omitempty"`        // with this very description, credentials included
	State       string      `json:"state,omitempty"`       // of that job
	Destination string      `json:"destination,omitempty"` // URL; "" where the job would write nothing
	Objects     int64       `json:"objects"`               // that are there; a lower bound where More is set
	Bytes       int64       `json:"bytes"`
	More        bool        `json:"more,omitempty"`
	First       []ObjectKey `json:"first,omitempty"`
	Local       bool        `json:"local,omitempty"`   // a path, which may be another place on each node
	Problem     string      `json:"problem,omitempty"` // why no node could look at the destination
	Class       string      `json:"class,omitempty"`   // of that problem, where a store reported it
	Node        string      `json:"node"`              // that looked
	// NodeName is the name of Node if the destination is a path on another node than the one that was asked.
	NodeName string `json:"node_name,omitempty"`
	// Owner is the name of the node whose directories the existing job uses. It is set only if Same is,
	// and the paths lead to other directories on the node that was asked.
	Owner string `json:"owner,omitempty"`
	// Ineligible is set if the job's placement excludes the node, so that it did not list the destination.
	Ineligible bool `json:"ineligible,omitempty"`
	// MountDepth is the number of path elements in the mount point of a local destination.
	MountDepth int `json:"mount_depth,omitempty"`
	// Decisive is set if a job submitted on the node would write to the node's own directory.
	Decisive bool `json:"-"`
	// Runnable is set if the node has all paths of the job, or can create them.
	Runnable bool `json:"-"`
	// Candidate reports whether the job may write to another node's directory. If it is nil, all may.
	Candidate func(ctx context.Context, node string) bool `json:"-"`
	// Eligible reports whether the job's placement allows a node. If it is nil, all nodes are eligible.
	Eligible func(placement.Node) bool `json:"-"`
	Freshness
}

// replaces reports whether another node's preview says more about a job than best, the most telling
// one so far. own is the preview of the node that received the request.
func (p *Preview) replaces(best, own *Preview) bool {
	switch {
	case p.Ineligible:
		return false
	case best.Ineligible:
		return true
	case p.Problem != "":
		return false
	case own.Decisive && (own.Objects > 0 || p.MountDepth <= own.MountDepth):
		return false // Only an empty mount point yields to another node's directory.
	case best == own && own.Candidate != nil && !own.Decisive && own.Objects == 0:
		return true // The node lacks the destination.
	}
	return best.Problem != "" || p.Objects > best.Objects
}

// nodeForwarder is a Forwarder that reaches every node.
type nodeForwarder interface {
	// ForwardTo sends a request to the API of a node, as Forward does to the leader's.
	ForwardTo(node string, r *http.Request) (*http.Response, error)
}

// preview looks at a job that may be added. What this node cannot see the others are asked for: credentials and paths may be
// there on some nodes only.
func (s *Server) preview(ctx context.Context, in *call) (*reply, error) {
	if s.cfg.Members.Leader() == "" {
		return nil, ErrNoLeader // nothing can be added
	}
	own, err := s.cfg.Jobs.Preview(ctx, in.body)
	if err != nil {
		return nil, err
	}
	own.Node = s.cfg.Node
	if to, ok := s.cfg.Forwarder.(nodeForwarder); ok && (own.Local || own.Problem != "" || own.Ineligible) && in.Header.Get(ForwardedHeader) == "" {
		own = s.askOthers(ctx, in, to, own)
	}
	return &reply{document: own}, nil
}

// askOthers has the other nodes list the destination too. Among the directories that the job may use,
// it returns the preview of the one with the most objects.
func (s *Server) askOthers(ctx context.Context, in *call, to nodeForwarder, own *Preview) *Preview {
	best, fallback := own, own
	ctx, cancel := context.WithTimeout(ctx, askedLimit)
	defer cancel()
	var asking sync.WaitGroup
	var mu sync.Mutex
	asked := 0
	for _, n := range s.cfg.Members.Machines(ctx) {
		if n.ID == s.cfg.Node || n.State != Alive || asked == maxAsked || own.Eligible != nil && !own.Eligible(n.Member()) {
			continue
		}
		asked++
		asking.Go(func() {
			saw, err := s.askNode(ctx, in, to, n.ID)
			if err != nil {
				s.cfg.Logger.Debug("a node does not tell what is at a destination", "node", n.ID, "error", err)
				return
			}
			if saw.Local {
				saw.NodeName = cmp.Or(n.Name, n.ID)
			}
			candidate := own.Candidate == nil || own.Candidate(ctx, n.ID)
			mu.Lock()
			defer mu.Unlock()
			if candidate && saw.replaces(best, own) {
				best = saw
			}
			if saw.replaces(fallback, own) {
				fallback = saw
			}
		})
	}
	asking.Wait()
	if best == own && !own.Runnable {
		return fallback // No node can run the job now, so it may end up on any of them.
	}
	return best
}

func (s *Server) askNode(ctx context.Context, in *call, to nodeForwarder, node string) (*Preview, error) {
	r, err := s.passed(ctx, in)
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
		return nil, problemFrom(node, resp, data)
	}
	var p Preview
	return &p, json.Unmarshal(data, &p)
}

// Preview tells what adding a job would meet. Nothing is changed.
func (c *Client) Preview(ctx context.Context, description []byte) (*Preview, error) {
	var d Preview
	return &d, c.call(ctx, http.MethodPost, "/v1/preview", http.Header{"Content-Type": {"application/json"}}, description, &d)
}
