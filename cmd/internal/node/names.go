package node

import (
	"log/slog"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
)

// idKey is the attribute of a log line that keeps an ID where all others show the name of the node.
const idKey = "id"

// nodeNames are what people call the nodes, by ID. Names that several nodes share are none.
type nodeNames struct {
	known atomic.Pointer[map[string]string]
}

// learn takes over the names of the members.
func (n *nodeNames) learn(nodes []nodeNow) {
	names, times := make(map[string]string, len(nodes)), make(map[string]int, len(nodes))
	for _, node := range nodes {
		times[node.name]++
	}
	for _, node := range nodes {
		if node.name != "" && times[node.name] == 1 {
			names[node.id] = node.name
		}
	}
	n.known.Store(&names)
}

// of is the name of a node, else the beginning of its ID.
func (n *nodeNames) of(id string) string {
	if name := n.lookUp(id); name != "" {
		return name
	}
	return term.ShortID(id)
}

func (n *nodeNames) lookUp(id string) string {
	if n == nil {
		return ""
	}
	if names := n.known.Load(); names != nil {
		return (*names)[id]
	}
	return ""
}

// inLog has a line of the log name nodes and not their IDs.
func (n *nodeNames) inLog(_ []string, a slog.Attr) slog.Attr {
	if a.Key == idKey || a.Key == slog.MessageKey {
		return a
	}
	switch v := a.Value.Any().(type) {
	case string:
		if name := n.lookUp(v); name != "" {
			a.Value = slog.StringValue(name)
		}
	case []string:
		named := make([]string, len(v))
		for i, text := range v {
			if named[i] = n.lookUp(text); named[i] == "" {
				named[i] = text
			}
		}
		a.Value = slog.AnyValue(named)
	}
	return a
}
