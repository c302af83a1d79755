//go:build integration

package api

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// stepKey takes a step over HTTP and returns its status and what was said.
func (b *bench) stepKey(step, body string) (int, client.KeyStatus, client.Problem) {
	b.t.Helper()
	resp, text := b.request(http.MethodPost, "/v1/key/"+step, body, nil)
	var d client.KeyStatus
	var p client.Problem
	into := any(&d)
	if resp.StatusCode != http.StatusOK {
		into = &p
	}
	if err := json.Unmarshal([]byte(text), into); err != nil {
		b.t.Fatalf("Unmarshal() = %v, want nil; response: %s", err, text)
	}
	return resp.StatusCode, d, p
}

// TestKeySteps takes the steps in their order, and tries every other one in between.
func TestKeySteps(t *testing.T) {
	t.Parallel() // it mostly waits
	room := &keyRoom{}
	b := newBench(t, func(c *Config) { c.Keys = room })
	refused := func(step, body, says string) {
		t.Helper()
		before := b.effects()
		code, _, p := b.stepKey(step, body)
		if code != http.StatusConflict || !strings.Contains(p.Detail, says) || b.effects() != before {
			t.Errorf("%s: %d, %q, want %q", step, code, p.Detail, says)
		}
	}
	taken := func(step, body, phase string) {
		t.Helper()
		if code, d, p := b.stepKey(step, body); code != http.StatusOK || d.Phase != phase {
			t.Fatalf("key step %s = %d, %+v, %+v; want 200 and phase %v", step, code, d, p, phase)
		}
	}
	room.say(keyNode(benchNode, oldKey), keyNode("b", oldKey))
	refused("switch", "", "brigade keygen --add")
	refused("finish", "", "no key rotation is in progress")
	refused("back", "", "no previous key to switch back to")
	room.say(keyNode(benchNode, oldKey, nextKey), keyNode("b", oldKey))
	refused("switch", "", "node b (b:7461) does not have the new key")
	refused("switch", `{"without": ["b"]}`, "cannot be skipped")
	refused("finish", "", rotateSwitch)
	room.say(keyNode(benchNode, oldKey, nextKey), awayNode("b", client.Dead))
	refused("switch", "", "node b (b:7461) is dead")
	refused("switch", `{"without": ["c"]}`, `unknown node "c"`)
	b.must(fsm.SubmitJob{ID: "j", Nonce: []byte("0123456789abcdef"), Kind: "copy", Spec: []byte(`{"source":{"sealed":{"secret_key":"AQAAAAAAAACqxyz="}}}`)})
	taken("switch", `{"without": ["b"]}`, client.KeySwitched)
	taken("switch", "", client.KeySwitched) // again
	room.say(keyNode(benchNode, nextKey, oldKey), keyNode("b", oldKey))
	refused("finish", "", "does not use key")
	room.say(keyNode(benchNode, nextKey), keyNode("b", oldKey))
	refused("back", "", "add it back to the node's key file first")
	room.say(keyNode(benchNode, nextKey, oldKey), keyNode("b", nextKey, oldKey))
	refused("finish", "", "still have secrets encrypted with the old key (1, including")
	b.must(fsm.RemoveJob{Job: "j", Nonce: []byte("0123456789abcdef")})
	inUse := func(want string) {
		t.Helper()
		b.machine.Read(func(s *fsm.State) {
			if got := s.Keys().Current; got != want {
				t.Errorf("the key in use is %s, want %s", got, want)
			}
		})
	}
	for _, step := range []struct{ name, uses string }{{"back", oldKey}, {"back", oldKey}, {"switch", nextKey}, {"switch", nextKey}, {"back", oldKey}} {
		taken(step.name, "", client.KeySwitched)
		inUse(step.uses)
	}
	refused("finish", "", "does not use key")
	room.say(keyNode(benchNode, oldKey, nextKey), keyNode("b", oldKey, nextKey))
	taken("finish", "", client.KeySettled)
	taken("finish", "", client.KeySettled)
	var keys fsm.Keys
	b.machine.Read(func(s *fsm.State) { keys = s.Keys() })
	if keys.Current != oldKey || keys.Retired[0].ID != nextKey || keys.Old != "" || len(keys.Retired) != 1 {
		t.Errorf("Keys() = %+v, want the original key current, no old key, and only the next key retired", keys)
	}
	h, err := b.client.History(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var did []string
	for _, e := range h.Events {
		did = append(did, e.Verb)
	}
	if got := strings.Join(did, " "); !strings.HasPrefix(got, "key-use") || !strings.HasSuffix(got, "key-end") {
		t.Errorf("the history tells of %s", got)
	}
}

// laggingCluster has a node that still reports a retired key the first time that it is asked. Until then,
// it has no room for another key.
type laggingCluster struct {
	fixedIssuer
	queries atomic.Int64
	spread  atomic.Bool
}

func (c *laggingCluster) KeyNodes(context.Context) []client.KeyNode {
	nodes := []client.KeyNode{keyNode(benchNode, nextKey), keyNode("b", nextKey)}
	switch {
	case c.queries.Add(1) == 1:
		nodes[1] = keyNode("b", nextKey, oldKey)
	case c.spread.Load():
		nodes = []client.KeyNode{keyNode(benchNode, nextKey, thirdKey), keyNode("b", nextKey, thirdKey)}
	}
	for i := range nodes {
		nodes[i].Managed = true
	}
	return nodes
}

func (c *laggingCluster) SpreadKey(context.Context, string) error {
	c.spread.Store(c.queries.Load() > 1)
	return nil
}

func TestNewKeyWaitsUntilTheRetiredOneIsDropped(t *testing.T) {
	cluster := &laggingCluster{}
	b := newBench(t, func(c *Config) { c.Keys, c.Issuer = cluster, cluster })
	b.must(fsm.SwitchKey{From: oldKey, To: nextKey, At: 1}, fsm.RetireKey{Key: oldKey, At: 2})
	if code, d, p := b.stepKey("new", ""); code != http.StatusOK || d.Current != thirdKey {
		t.Errorf("key step new = %d, %+v, %+v; want 200 and the current key %s", code, d, p, thirdKey)
	}
}
