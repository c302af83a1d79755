//go:build integration

package cluster_test

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/test/servers"
)

// label returns the node as the advice to start it names it.
func (n *node) label() string { return fmt.Sprintf("%s (127.0.0.1:%d)", n.name, n.ports.Peer) }

// TestOutdatedVotersAskForTheNewOnes restarts two nodes that were a majority when the first one stopped.
func TestOutdatedVotersAskForTheNewOnes(t *testing.T) {
	parallel(t)
	c := startNamedCluster(t, 3)
	first, second, third := c.nodes[0], c.nodes[1], c.nodes[2]
	third.stop(t)
	first.must(t, "node", "rm", third.name)
	eventually(t, "one voter is left", func() bool { return len(first.voters(t)) == 1 })
	voter, other := first, second
	if first.voters(t)[0] == second.id(t) {
		voter, other = second, first
	}
	other.stop(t)
	voter.stop(t)

	third.start(t)
	third.waitSaid(t, "no known leader", "start one of "+first.label()+", "+second.label())
	other.start(t)
	for _, n := range []*node{third, other} {
		n.waitSaid(t, "no known leader", "; start "+voter.label())
	}
	_, err := third.brigade("ctl", "status")
	if want := "; start " + voter.label(); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("ctl status: %v, want an error with %q", err, want)
	}
	for _, format := range []string{"--json=false", "--json"} {
		out := string(third.must(t, "ctl", "status", "--machine", format))
		if strings.Contains(out, "tolerance") || strings.Contains(out, "healthy") {
			t.Errorf("ctl status --machine %s printed\n%s\nwant no count of voters", format, out)
		}
	}
}

// TestOutdatedVoterAsksForTheLastNode restarts a node that cannot know whether the votes have moved.
func TestOutdatedVoterAsksForTheLastNode(t *testing.T) {
	parallel(t)
	c := startNamedCluster(t, 3)
	for _, n := range c.nodes {
		n.stop(t)
	}
	const advice = "votes may have moved, so begin with the node that stopped last"
	first, second := c.nodes[0], c.nodes[1]
	first.start(t)
	first.waitSaid(t, "no known leader", advice)
	first.stop(t)

	second.start(t) // Only one voter outlived it, so no vote can have moved.
	second.waitSaid(t, "no known leader", "start one of")
	if _, err := second.brigade("ctl", "status"); err == nil || strings.Contains(err.Error(), advice) {
		t.Errorf("ctl status: %v, want an error without %q", err, advice)
	}
}

// webSession is a session in a node's web UI, without a browser.
type webSession struct {
	t       *testing.T
	base    string
	cookies []*http.Cookie
}

// signIn starts a session with a link from ctl open.
func (n *node) signIn(t *testing.T) *webSession {
	t.Helper()
	base, code, _ := strings.Cut(strings.TrimSpace(string(n.must(t, "ctl", "open", "--print"))), "/open#")
	s := &webSession{t: t, base: base}
	s.cookies, _ = s.request(http.MethodPost, "/session", url.Values{"code": {code}})
	return s
}

// request returns the cookies and the body of a response. It follows no redirect, and keeps the session's cookies.
func (s *webSession) request(method, path string, form url.Values) ([]*http.Cookie, string) {
	s.t.Helper()
	r, err := http.NewRequestWithContext(s.t.Context(), method, s.base+path, strings.NewReader(form.Encode()))
	if err != nil {
		s.t.Fatal(err)
	}
	r.Header = http.Header{
		"Accept": {"text/html"}, "Content-Type": {"application/x-www-form-urlencoded"}, "Origin": {s.base},
	}
	for _, cookie := range s.cookies {
		r.AddCookie(cookie)
	}
	resp, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		s.t.Fatal(err)
	}
	return resp.Cookies(), string(body)
}

// overview signs in, and returns the overview page.
func (n *node) overview(t *testing.T) string {
	t.Helper()
	_, page := n.signIn(t).request(http.MethodGet, "/", nil)
	return page
}

func TestWebUIOpensWithoutALeader(t *testing.T) {
	parallel(t)
	c := startNamedCluster(t, 3)
	survivor, followers := c.leader(t)
	earlier := survivor.signIn(t)
	for _, n := range followers {
		n.proc.Kill()
	}
	namesTheVoters := func() bool { return strings.Contains(survivor.overview(t), followers[0].label()) }
	eventually(t, "the overview names the voters", namesTheVoters)
	const unrevoked = "the session could not be revoked"
	if _, page := earlier.request(http.MethodPost, "/session", nil); !strings.Contains(page, unrevoked) {
		t.Errorf("signing out shows\n%s\nwant %q", page, unrevoked)
	}
	for _, limit := range []string{"--role=viewer", "--expires=1m"} { // The node's own token would exceed it.
		if out, err := survivor.brigade("ctl", "open", "--print", limit); err == nil {
			t.Errorf("ctl open %s printed %s, want an error", limit, out)
		}
	}
	survivor.proc.Kill()
	survivor.start(t)
	eventually(t, "the overview names the voters after a restart", namesTheVoters)
}

func TestWorkerOmitsANodeThatStoppedCleanly(t *testing.T) {
	parallel(t)
	c := startNamedCluster(t, 2)
	voter, others := c.leader(t)
	worker := c.startWorkers(t, 1)[0]
	worker.awaitStatus(t, others[0].name, "--machine")
	others[0].stop(t)
	worker.awaitStatus(t, "stopped", "--machine")
	voter.proc.Kill()
	eventually(t, "the worker asks for the voter alone", func() bool {
		_, err := worker.brigade("ctl", "status")
		return err != nil && strings.Contains(err.Error(), "; start "+voter.label()+"; after a permanent loss")
	})
}

func TestOneWorkerReportsTheOnlyPermanentNode(t *testing.T) {
	parallel(t)
	c, mail := startNamedCluster(t, 1), servers.StartGoSMTP(t)
	first := c.nodes[0]
	c.sendBy(t, mail, "ops@test.local", "notify.no_leader=5s")
	workers := c.startWorkers(t, 2)
	for _, n := range workers {
		eventually(t, n.name+" has the settings", func() bool {
			out, err := n.brigade("ctl", "set")
			return err == nil && strings.Contains(string(out), "ops@test.local")
		})
	}
	first.proc.Kill()
	e := waitMail(t, mail, "no-leader")
	if want := "What to do: start " + first.label(); !strings.Contains(unfolded(&e), want) {
		t.Errorf("the alert lacks %q:\n%s", want, unfolded(&e))
	}
	for _, n := range workers {
		eventually(t, n.name+" knows of the alert", func() bool {
			_, err := os.Stat(filepath.Join(n.data, "no-leader.json"))
			return err == nil
		})
		if _, err := os.Stat(filepath.Join(n.data, "notify.json")); err == nil {
			t.Errorf("worker %s has saved the notification settings, want them only in memory", n.name)
		}
	}
	first.start(t)
	waitMail(t, mail, "leader-back")
	c.emptied(t)
	for _, kind := range []string{"no-leader", "leader-back"} {
		if n := len(about(t, mail, kind)); n != 1 {
			t.Errorf("got %d messages of kind %s, want 1", n, kind)
		}
	}
}

func TestReinstalledNodeReplacesItsEntry(t *testing.T) {
	parallel(t)
	c, mail := startNamedCluster(t, 3), servers.StartGoSMTP(t)
	c.sendBy(t, mail, "ops@test.local", "notify.node_dead=5s")
	leader, followers := c.leader(t)
	wiped, dir := followers[0], t.TempDir()
	writeText(t, filepath.Join(dir, "in", "a"), "a")
	wiped.must(t, "ctl", "add", filepath.Join(dir, "in"), filepath.Join(dir, "out"), "--id", "j",
		"--set", "placement.nodes="+wiped.name)
	leader.awaitWorkers(t, "j", wiped.name)
	wiped.proc.Kill()
	waitMail(t, mail, "node-dead", "Node "+wiped.name+" ")
	if err := os.RemoveAll(wiped.data); err != nil {
		t.Fatal(err)
	}
	wiped.start(t)
	waitMail(t, mail, "node-back", "Node "+wiped.name+" ")
	shown := leader.awaitStatus(t, "healthy voters: 3 of 3", "--machine")
	for _, blame := range []string{"dead", "cluster's key", wiped.name + " ("} {
		if strings.Contains(shown, blame) {
			t.Errorf("the status contains %q:\n%s", blame, shown)
		}
	}
	job := leader.awaitJob(t, "j", "names its worker", func(d *client.Job) bool {
		return slices.Equal(d.WorkerNames(), []string{wiped.name})
	})
	formerID := display.ShortID(job.WorkedBy[0].ID)
	if report := string(leader.must(t, "ctl", "report", "j")); strings.Contains(report, formerID) {
		t.Errorf("the report contains the former ID %s, want the name %s:\n%s", formerID, wiped.name, report)
	}
}
