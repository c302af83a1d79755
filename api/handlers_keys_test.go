package api

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

const oldKey, nextKey, thirdKey = "00000000000000aa", "00000000000000bb", "00000000000000cc"

// keyRoom is nodes that say what a test has them say.
type keyRoom struct {
	mu    sync.Mutex
	nodes []client.KeyNode
}

func (r *keyRoom) KeyNodes(context.Context) []client.KeyNode {
	r.mu.Lock()
	defer r.mu.Unlock()
	return append([]client.KeyNode{}, r.nodes...)
}

func (r *keyRoom) say(nodes ...client.KeyNode) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.nodes = nodes
}

// keyNode is a node that is there, with keys of which the first is used.
func keyNode(id string, keys ...string) client.KeyNode {
	return client.KeyNode{ID: id, Address: id + ":7461", State: client.Alive, Uses: keys[0], Accepts: keys, Leftover: []string{}}
}

func awayNode(id, state string) client.KeyNode {
	return client.KeyNode{ID: id, Address: id + ":7461", State: state}
}

func brokenNode(id, problem string, keys ...string) client.KeyNode {
	n := keyNode(id, keys...)
	n.Problem = problem
	return n
}

// TestKeyStatus judges what nodes say: which phase it is, what is in the way and what to do.
func TestKeyStatus(t *testing.T) {
	settled, switched := fsm.Keys{}, fsm.Keys{Current: nextKey, Old: oldKey, Since: 1}
	over := fsm.Keys{Current: nextKey, Since: 1, Retired: []fsm.RetiredKey{{ID: oldKey, At: 2}}}
	left := keyNode(benchNode, nextKey)
	left.Leftover = []string{oldKey}
	for name, test := range map[string]struct {
		keys   fsm.Keys
		nodes  []client.KeyNode
		sealed []string
		phase  string
		waits  []string // what the lines about what is in the way say
		next   string
	}{
		"one key":                 {settled, []client.KeyNode{keyNode(benchNode, oldKey), keyNode("b", oldKey)}, nil, client.KeySettled, nil, "keygen --add"},
		"one key, a node is away": {settled, []client.KeyNode{keyNode(benchNode, oldKey), awayNode("b", client.Dead)}, nil, client.KeySettled, nil, "keygen --add"},
		"one node has a new one": {settled, []client.KeyNode{keyNode(benchNode, oldKey), keyNode("b", oldKey, nextKey)}, nil,
			client.KeyOffered, []string{"node " + benchNode}, "copy the key file"},
		"all have it": {settled, []client.KeyNode{keyNode(benchNode, oldKey, nextKey), keyNode("b", oldKey, nextKey)}, nil, client.KeyOffered, nil, "--switch"},
		"two new ones": {settled, []client.KeyNode{keyNode(benchNode, oldKey, nextKey), keyNode("b", oldKey, thirdKey)},
			nil, client.KeyOffered, []string{nextKey + " on node " + benchNode}, "copy the same key file"},
		"a node is away": {settled, []client.KeyNode{keyNode(benchNode, oldKey, nextKey), awayNode("b", client.Dead)}, nil,
			client.KeyOffered, []string{"node b (b:7461) is dead"}, "--without b"},
		"a node hangs": {settled, []client.KeyNode{keyNode(benchNode, oldKey, nextKey), awayNode("b", client.Suspect)}, nil,
			client.KeyOffered, []string{"is suspect"}, "--without b"},
		"a node leaves": {settled, []client.KeyNode{keyNode(benchNode, oldKey, nextKey), awayNode("b", client.Left)}, nil, client.KeyOffered, nil, "--switch"},
		"a file is broken": {settled, []client.KeyNode{keyNode(benchNode, oldKey, nextKey), brokenNode("b", "broken", oldKey, nextKey)},
			nil, client.KeyOffered, []string{"node b (b:7461): broken"}, "broken"},
		"a file is broken, at one": {settled, []client.KeyNode{keyNode(benchNode, oldKey), brokenNode("b", "broken", oldKey)}, nil, client.KeySettled, nil, "broken"},
		"another one is used": {settled, []client.KeyNode{keyNode(benchNode, oldKey, nextKey), keyNode("b", nextKey)},
			nil, client.KeyOffered, []string{"uses key " + nextKey}, oldKey},
		"switched": {switched, []client.KeyNode{keyNode(benchNode, nextKey, oldKey), keyNode("b", nextKey)}, nil, client.KeySwitched, nil, "--finish"},
		"a node has not followed": {switched, []client.KeyNode{keyNode(benchNode, nextKey, oldKey), keyNode("b", oldKey)},
			nil, client.KeySwitched, []string{"node b (b:7461) does not use key"}, "both keys"},
		"sealed values": {switched, []client.KeyNode{keyNode(benchNode, nextKey, oldKey)}, []string{"j", "k"}, client.KeySwitched, []string{"old key (2, "}, "including j, k)"},
		"switched, one is away": {switched, []client.KeyNode{keyNode(benchNode, nextKey, oldKey), awayNode("b", client.Dead)},
			nil, client.KeySwitched, []string{"is dead"}, "--without b"},
		"over": {over, []client.KeyNode{left, keyNode("b", nextKey)}, nil, client.KeySettled, nil, "--remove " + oldKey},
		"over, not heard of": {over, []client.KeyNode{keyNode(benchNode, nextKey), keyNode("b", nextKey, oldKey)}, nil,
			client.KeySettled, []string{"has not yet learned"}, "has not yet learned"},
		"the next change": {over, []client.KeyNode{keyNode(benchNode, nextKey, thirdKey), keyNode("b", nextKey, thirdKey)}, nil, client.KeyOffered, nil, "--switch"},
	} {
		t.Run(name, func(t *testing.T) {
			d := newKeyRotation(test.keys, test.nodes, test.sealed, benchNode)
			if d.Phase != test.phase || len(d.Waits) != len(test.waits) || !strings.Contains(d.Next, test.next) {
				t.Fatalf("%s, in the way %q, next %q", d.Phase, d.Waits, d.Next)
			}
			for i, want := range test.waits {
				if !strings.Contains(d.Waits[i], want) {
					t.Errorf("%q does not say %q", d.Waits[i], want)
				}
			}
		})
	}
}

// TestKeyWithoutOne asks a node that has no cluster key.
func TestKeyWithoutOne(t *testing.T) {
	b := newBench(t)
	_, err := b.client.Key(t.Context())
	var p *client.Problem
	if !errors.As(err, &p) || p.Status != http.StatusConflict || !strings.Contains(p.Detail, "no cluster key") {
		t.Errorf(`error = %v, want 409 with "no cluster key"`, err)
	}
}
