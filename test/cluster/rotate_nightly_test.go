//go:build integration && nightly

package cluster_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
)

// TestKeyRotationLosesItsLeader kills the leader the moment after the new key is used.
func TestKeyRotationLosesItsLeader(t *testing.T) {
	parallel(t)
	j := newJob(t)
	j.files(t, newRandom(t), 1500)
	c := newCluster(t, 3)
	files := c.ownKeyFiles(t)
	for _, n := range c.nodes {
		n.start(t)
	}
	c.waitWhole(t)
	j.slow(300 * time.Millisecond)
	j.add(t, c.nodes[0], 20)
	j.waitWrites(t, 50)
	keys := keygen(t, "--add", files[0])
	for _, file := range files[1:] {
		copyFile(t, files[0], file)
	}
	leader, others := c.leader(t)
	switched := make(chan error, 1)
	go func() {
		_, err := others[0].brigade("ctl", "key", "rotate", "--switch")
		switched <- err
	}()
	leader.waitSaid(t, "cluster key rotation step completed", "step=switch")
	leader.proc.Kill()
	if err := <-switched; err != nil {
		t.Logf("the switch was not told as done: %v", err)
	}
	eventually(t, "another leader seals the credentials again", func() bool {
		out, err := others[1].brigade("ctl", "key", "rotate", "--json")
		var d keyStatus
		return err == nil && json.Unmarshal(out, &d) == nil && d.Phase == "switched" && d.Current == keys[1] && len(d.Sealed) == 0
	})
	eventually(t, "the node that is away is named", func() bool {
		_, err := others[1].brigade("ctl", "key", "rotate", "--finish")
		return err != nil && strings.Contains(err.Error(), leader.id(t)) && strings.Contains(err.Error(), "is dead")
	})
	leader.start(t)
	c.waitWhole(t)
	if d := leader.rotate(t, "--finish"); d.Phase != "settled" || d.Current != keys[1] {
		t.Errorf("at the end: %+v", d)
	}
	c.waitWhole(t)
	j.proxy.Clear()
	j.finish(t, leader)
}

// TestKeyRotationPassesANodeBy has a node away while the key changes from start to end.
func TestKeyRotationPassesANodeBy(t *testing.T) {
	parallel(t)
	j := newJob(t)
	j.files(t, newRandom(t), 1200)
	c := newCluster(t, 3)
	files := c.ownKeyFiles(t)
	for _, n := range c.nodes {
		n.start(t)
	}
	c.waitWhole(t)
	j.prolong(time.Second) // the job outlasts four restarts
	j.add(t, c.nodes[0], 10)
	j.waitWrites(t, 50)
	n1, n2, away := c.nodes[0], c.nodes[1], c.nodes[2]
	away.stop(t)
	keys := keygen(t, "--add", files[0])
	copyFile(t, files[0], files[1])
	id := away.id(t)
	eventually(t, "the node that is away is named", func() bool {
		_, err := n1.brigade("ctl", "key", "rotate", "--switch")
		return err != nil && strings.Contains(err.Error(), "continue with --without "+id)
	})
	n1.mayNotRotate(t, "is reachable and cannot be skipped", "--switch", "--without", n2.id(t))
	if d := n1.rotate(t, "--switch", "--without", id[:8]); d.Phase != "switched" || len(d.Waits) != 1 {
		t.Errorf("after the switch: %+v", d)
	}
	n2.mayNotRotate(t, id, "--finish")
	if d := n2.rotate(t, "--finish", "--without", id); d.Phase != "settled" || d.Current != keys[1] {
		t.Errorf("at the end: %+v", d)
	}

	away.start(t)
	away.waitSaid(t, "the cluster key has been rotated", "add it to this node's key file", "this_node_has="+keys[0])
	n1.waitSaid(t, "does not have this cluster's key")
	if m, ok := n1.machines(t); !ok || m.Node(id).State == "alive" {
		t.Errorf("the node with the old key is %s", m.Node(id).State)
	}
	away.stop(t)
	copyFile(t, files[0], files[2]) // the old key and the new one
	away.start(t)
	c.waitWhole(t)
	away.stop(t)
	keygen(t, "--remove", keys[0], files[2])
	away.start(t)
	c.waitWhole(t)
	j.waitWrites(t, 30)
	j.proxy.Clear()
	j.finish(t, away)
}
