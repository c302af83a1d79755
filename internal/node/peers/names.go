package peers

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/internal/replica"
)

// IDKey is the log attribute whose value is always shown as an ID. In all other attributes, node
// IDs are replaced by names.
const IDKey = "id"

// Names maps node IDs to names. Its methods take no lock, so they may be called while logging
// or reading the state.
type Names struct {
	members  atomic.Pointer[memberNames]
	recorded atomic.Pointer[recordedNames]
}

// memberNames holds the names of the current members.
type memberNames struct {
	byID  map[string]string
	owner map[string]string // by name; see ownerOf
	left  []string          // IDs of members that have left but are still listed by gossip
}

// recordedNames holds the names in the replicated state, which include those of former members.
type recordedNames struct {
	list []fsm.NodeName
	byID map[string]string
}

// SetMembers replaces the names of the members.
func (n *Names) SetMembers(nodes []Node) {
	m := &memberNames{byID: make(map[string]string, len(nodes)), owner: make(map[string]string, len(nodes))}
	namesakes := make(map[string][]Node, len(nodes))
	for _, node := range nodes {
		m.byID[node.ID] = node.Name
		namesakes[node.Name] = append(namesakes[node.Name], node)
		if node.State == client.Left {
			m.left = append(m.left, node.ID)
		}
	}
	for name, all := range namesakes {
		m.owner[name] = ownerOf(all)
	}
	n.members.Store(m)
}

// ownerOf returns the ID of the member that a shared name stands for, or "" if that is ambiguous. It is
// the only live one or, if all are down, the last one that was up. A reinstalled node therefore keeps
// its name while its former ID is still listed.
func ownerOf(namesakes []Node) string {
	for _, state := range []string{client.Alive, client.Dead} {
		inState := slices.DeleteFunc(slices.Clone(namesakes), func(n Node) bool { return n.State != state })
		if len(inState) > 0 {
			namesakes = inState
			break
		}
	}
	slices.SortFunc(namesakes, func(a, b Node) int { return b.Since.Compare(a.Since) })
	switch first := namesakes[0]; {
	case len(namesakes) == 1:
		return first.ID
	case first.State == client.Alive, first.Since.Equal(namesakes[1].Since):
		return ""
	default:
		return first.ID
	}
}

// SetRecorded replaces the names from the replicated state.
func (n *Names) SetRecorded(list []fsm.NodeName) {
	if old := n.recorded.Load(); old != nil && slices.Equal(old.list, list) {
		return
	}
	r := &recordedNames{list: list, byID: make(map[string]string, len(list))}
	for _, name := range list {
		r.byID[name.ID] = name.Name
	}
	n.recorded.Store(r)
}

// recordedName returns the name that the replicated state has for a node, or "".
func (n *Names) recordedName(id string) string {
	if r := n.recorded.Load(); r != nil {
		return r.byID[id]
	}
	return ""
}

// unrecorded returns the member names that are missing or different in the replicated state. It
// considers only as many members as the state can hold, so that they do not keep evicting each
// other.
func (n *Names) unrecorded(nodes []Node) (missing []fsm.NodeName) {
	for _, node := range nodes[:min(len(nodes), fsm.MaxNodeNames)] {
		name := fsm.NodeName{ID: node.ID, Name: node.Name}
		if name.Valid() && n.recordedName(node.ID) != node.Name {
			missing = append(missing, name)
		}
	}
	return missing
}

// Display returns a node's name or, if it has no unique name, a prefix of its ID.
func (n *Names) Display(id string) string {
	if name := n.Lookup(id); name != "" {
		return name
	}
	return display.ShortID(id)
}

// WorkerName is like Display, but a former member keeps its name even if another node has taken it, as
// after a reinstallation. It is meant for past work, where the name blames no running node.
func (n *Names) WorkerName(id string) string {
	if n.Departed(id) {
		return cmp.Or(n.recordedName(id), n.Display(id))
	}
	return n.Display(id)
}

// Lookup returns the name of a member or a former member. It returns "" if there is none, or if
// the name stands for another member.
func (n *Names) Lookup(id string) string {
	if n == nil {
		return ""
	}
	members := n.members.Load()
	if members == nil {
		return ""
	}
	name, isMember := members.byID[id]
	if !isMember {
		name = n.recordedName(id)
	}
	if owner, inUse := members.owner[name]; inUse && owner != id {
		return ""
	}
	return name
}

// Successor returns the ID of the member that has the name of a former member, or "".
func (n *Names) Successor(id string) string {
	members, name := n.members.Load(), n.recordedName(id)
	if members == nil || name == "" {
		return ""
	}
	if _, isMember := members.byID[id]; isMember {
		return ""
	}
	return members.owner[name]
}

// Departed reports whether a node is known to have left the cluster, or to have been removed.
func (n *Names) Departed(id string) bool {
	if n == nil {
		return false
	}
	members := n.members.Load()
	if members == nil || len(members.byID) == 0 {
		return false
	}
	_, isMember := members.byID[id]
	return !isMember || slices.Contains(members.left, id)
}

// ReplaceAttr replaces node IDs with names in log attributes. It is meant for slog.HandlerOptions.
func (n *Names) ReplaceAttr(_ []string, a slog.Attr) slog.Attr {
	if a.Key == IDKey || a.Key == slog.MessageKey {
		return a
	}
	switch v := a.Value.Any().(type) {
	case string:
		if name := n.Lookup(v); name != "" {
			a.Value = slog.StringValue(name)
		}
	case []string:
		named := make([]string, len(v))
		for i, text := range v {
			named[i] = cmp.Or(n.Lookup(text), text)
		}
		a.Value = slog.AnyValue(named)
	}
	return a
}

const recordNamesEvery = 500 * time.Millisecond

// Record keeps this node's copy of the names in the replicated state up to date, until ctx
// ends. While the node leads, it also records the names that the state lacks.
func (n *Names) Record(ctx context.Context, r *replica.Replica, members Members) {
	for range tick.Every(ctx, recordNamesEvery) {
		var recorded []fsm.NodeName
		r.Machine.Read(func(s *fsm.State) { recorded = s.NodeNames() })
		n.SetRecorded(recorded)
		if r.LeaderID() != r.ID {
			continue
		}
		missing := n.unrecorded(members.Nodes())
		if len(missing) == 0 {
			continue
		}
		if err := r.Propose(ctx, fsm.NameNodes{Names: missing}); err != nil {
			r.Logger.Debug("node names not recorded, will retry", "error", err)
		}
	}
}
