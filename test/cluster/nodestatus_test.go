//go:build integration

package cluster_test

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/servers"
)

// awaitStatus waits until ctl status prints a text, and returns the output.
func (n *node) awaitStatus(t *testing.T, want string, flags ...string) (shown string) {
	t.Helper()
	eventually(t, "ctl status at "+n.name+" prints "+want, func() bool {
		out, err := n.brigade(append([]string{"ctl", "status"}, flags...)...)
		shown = string(out)
		return err == nil && strings.Contains(shown, want)
	})
	return shown
}

func TestOnlyTheBlockingNodeNeedsAttention(t *testing.T) {
	parallel(t)
	s, c := newShare(t), newCluster(t, 3)
	for _, n := range c.nodes {
		own := filepath.Join(s.folder, n.name)
		writeText(t, filepath.Join(own, n.name, "file"), strings.Repeat("x", 10_000_000))
		(&share{folder: own, point: s.point}).given(n, true)
		n.args = append(n.args, "--name", n.name)
		n.start(t)
	}
	c.waitWhole(t)
	leader, followers := c.leader(t)
	holder := followers[0]
	holder.must(t, "ctl", "add", filepath.Join(s.point, holder.name), t.TempDir(), "--id", "j", "--bandwidth", "20K")
	leader.awaitJob(t, "j", "runs, and two nodes lack its source", func(d *client.Job) bool {
		lacking := 0
		for _, n := range d.Nodes {
			if n.Class != "" {
				lacking++
			}
		}
		return lacking == 2 && d.Tasks.Running > 0
	})
	shown := leader.awaitStatus(t, "alive", "--machine")
	for _, alarm := range []string{"unreachable", "needs attention", "job j"} {
		if strings.Contains(shown, alarm) {
			t.Errorf("the status of a healthy cluster contains %q:\n%s", alarm, shown)
		}
	}
	holder.stop(t)
	shown = followers[1].awaitStatus(t, holder.name+" blocks 1 job: j", "--machine")
	if strings.Contains(shown, "unreachable") || strings.Count(shown, " blocks ") != 1 {
		t.Errorf("the status blames other nodes than %s:\n%s", holder.name, shown)
	}
}

func TestRemovedNodeIsLockedOutByARotation(t *testing.T) {
	parallel(t)
	m, c := servers.StartMail(t), newCluster(t, 3)
	files := c.ownKeyFiles(t)
	c.start(t)
	const noLeader = 5 * time.Second
	c.sendBy(t, m, "ops@test.local", "notify.severity=warning", "notify.no_leader="+noLeader.String())
	stays, removed := c.nodes[0], c.nodes[2]
	id := removed.id(t)
	remove := func() {
		t.Helper()
		eventually(t, "all three nodes vote", func() bool { return len(removed.voters(t)) == 3 })
		removed.stop(t)
		stays.waitDown(t, id)
		output.Contains(t, "node rm", string(stays.must(t, "node", "rm", id)), "until the cluster key is rotated")
	}
	remove()
	removed.start(t)
	c.waitWhole(t)
	remove()

	keygen(t, "--add", files[0])
	copyFile(t, files[0], files[1])
	stays.rotate(t, "--switch")
	stays.rotate(t, "--finish")
	before := len(about(t, m, "no-leader")) // An election may be slow on a busy machine.
	removed.start(t)
	removed.waitSaid(t, "this node is locked out")
	alertDue := time.After(noLeader + 3*time.Second)
	removed.awaitStatus(t, "this node is locked out", "--machine")
	removed.wantRefusal(t, "ctl status", "this node is locked out")
	<-alertDue
	if got := len(about(t, m, "no-leader")) - before; got != 0 {
		t.Errorf("%d no-leader alerts after the lockout, want none", got)
	}
}
