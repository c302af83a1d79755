//go:build integration && nightly

package cluster_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/servers"
)

// TestNoticesWaitForTheSettings: what the settings are to blame for is not lost, and said.
func TestNoticesWaitForTheSettings(t *testing.T) {
	parallel(t)
	j := newJob(t)
	j.files(t, newRandom(t), 20)
	m := servers.StartMail(t)
	c := startCluster(t, 1)
	n := c.nodes[0]
	c.sendBy(t, m, "ops@test.local", "mail.ca_file=")
	j.add(t, n, 20)
	problem := func(words string) func() bool {
		return func() bool {
			d, ok := n.notices(t)
			return ok && d.Waiting > 0 && len(d.Receivers) == 1 && strings.Contains(d.Receivers[0].Problem, words)
		}
	}
	eventually(t, "the certificate is told to be unknown", problem("set mail.ca_file"))
	if _, err := n.brigade("ctl", "mail", "test"); err == nil || !strings.Contains(err.Error(), "1 of 1 test message could not be delivered") {
		t.Errorf("a test by a server that is not trusted: %v", err)
	}
	wrong := filepath.Join(t.TempDir(), "wrong")
	if err := os.WriteFile(wrong, []byte("hunter2-hunter2"), 0o600); err != nil {
		t.Fatal(err)
	}
	n.must(t, "ctl", "set", "mail.ca_file="+m.CAFile, "mail.password=file:"+wrong)
	eventually(t, "the login is told to be refused", problem("check mail.user and mail.password"))
	c.sendBy(t, m, "ops@test.local")
	waitMail(t, m, "job-done", "Job move succeeded")
	if out := string(n.must(t, "ctl", "mail", "test")); !strings.Contains(out, "mail:ops@test.local: accepted by localhost:") {
		t.Errorf("a test prints %q", out)
	}
	// the command itself
	if _, err := n.brigade("ctl", "set", "mail.password=hunter2-hunter2"); err == nil ||
		!strings.Contains(err.Error(), "mail.password=env:NAME") || strings.Count(err.Error(), "hunter2-") != 1 {

		t.Errorf("a password on the command line: %v", err)
	}
}

// TestNoLeaderIsToldOnce takes the quorum from five nodes. At most one of those that are left tells people.
func TestNoLeaderIsToldOnce(t *testing.T) {
	parallel(t)
	m := servers.StartMail(t)
	c := startCluster(t, 5)
	c.sendBy(t, m, "ops@test.local", "notify.severity=critical", "notify.no_leader=12s", "notify.node_dead=1h")
	for _, n := range c.nodes { // the settings have reached all of them
		eventually(t, "every node knows the settings", func() bool {
			d, ok := n.notices(t)
			return ok && len(d.Receivers) == 1
		})
	}
	slices.SortFunc(c.nodes, func(a, b *node) int { return strings.Compare(a.id(t), b.id(t)) })
	for _, i := range []int{0, 2, 4} {
		c.nodes[i].proc.Kill()
	}
	lowest := c.nodes[1].id(t)
	e := waitMail(t, m, "no-leader", "The cluster has no leader")
	if text := unfolded(&e); !strings.Contains(text, lowest[:12]) || !strings.Contains(text, " of 5 nodes reachable") {
		t.Errorf("the message:\n%s", text)
	}
	c.nodes[3].waitSilent(t, m, 15*time.Second)
	for _, i := range []int{0, 2, 4} {
		c.nodes[i].start(t)
	}
	c.waitWhole(t)
	waitMail(t, m, "leader-back")
	c.nodes[3].waitSilent(t, m, 7*time.Second)
	if n := len(about(t, m, "leader-back")); n != 1 {
		t.Errorf("got %d all-clears, want 1", n)
	}
	if n := len(about(t, m, "no-leader")); n != 1 {
		t.Errorf("%d messages tell that there is no leader", n)
	}
}

// waitSilent waits a while in which no more mail may come: longer than another node would take to tell.
func (n *node) waitSilent(t *testing.T, m *servers.Mail, d time.Duration) {
	t.Helper()
	before := len(m.Kept(t))
	waitUntil(t, time.Now().Add(d))
	if after := len(m.Kept(t)); after != before {
		t.Errorf("%d messages more within %v", after-before, d)
	}
}

// TestNoLeaderAlertAfterRestart restarts one node of three, beside a new node with a lower ID and
// no settings. Without a quorum the restarted node cannot replay its log, yet it must send the alert.
func TestNoLeaderAlertAfterRestart(t *testing.T) {
	parallel(t)
	m := servers.StartMail(t)
	c := startCluster(t, 3)
	c.sendBy(t, m, "ops@test.local", "notify.severity=critical", "notify.no_leader=5s", "notify.node_dead=1h")
	survivor := slices.MaxFunc(c.nodes, func(a, b *node) int { return strings.Compare(a.id(t), b.id(t)) })
	eventually(t, "the node has saved the settings", func() bool {
		text, _ := os.ReadFile(filepath.Join(survivor.data, "notify.json"))
		return strings.Contains(string(text), "ops@test.local")
	})
	id := survivor.id(t)
	for _, n := range c.nodes {
		n.proc.Kill()
	}
	fresh := c.addNode(t)
	if err := os.Mkdir(fresh.data, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(fresh.data, "node.json"), fmt.Appendf(nil, `{"id":"%032d"}`, 1), 0o600); err != nil {
		t.Fatal(err)
	}
	fresh.start(t)
	survivor.start(t)
	e := waitMail(t, m, "no-leader", "The cluster has no leader")
	if !fresh.proc.Running() {
		t.Errorf("the new node has exited:\n%s", fresh.said(t))
	}
	if text := unfolded(&e); !strings.Contains(text, id[:12]) {
		t.Errorf("the alert does not name its sender %s:\n%s", id[:12], text)
	}

	// Only the sender's disk remembers that an all-clear is owed.
	eventually(t, "the node has saved its alert", func() bool {
		_, err := os.Stat(filepath.Join(survivor.data, "no-leader.json"))
		return err == nil
	})
	survivor.proc.Kill()
	for _, n := range c.nodes[:3] {
		n.start(t)
	}
	waitMail(t, m, "leader-back")
}
