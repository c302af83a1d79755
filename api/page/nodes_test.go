package page

import (
	"crypto/rand"
	"crypto/sha256"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

func TestTakingANodeOut(t *testing.T) {
	s := newStand(t)
	s.nodes = append(s.nodes,
		client.Machine{ID: "node-2", Name: "nas", Address: "10.0.0.2:7461", State: client.Alive},
		client.Machine{ID: "node-3", Name: "lost", State: client.Dead})
	b := s.browser().in(s.token("bob", fsm.Operator, 0))
	list := b.get("/machines").text
	if !strings.Contains(list, `href="/machines/node-2/out"`) || strings.Contains(list, "/machines/node-3/out") {
		t.Errorf("GET /machines = %s, want a link that takes out the running node, and none for the dead one", list)
	}
	wantVisible(t, b.get("/machines/node-2/out").text, "nas", "10.0.0.2:7461", "brigade node stop", "brigade node leave")
	wantAbsent(t, s.browser().in(s.token("eve", fsm.Viewer, 0)).get("/machines").text, "/out")
}

func TestNodePagesWarnOfTheLastNodes(t *testing.T) {
	const halts, waits = "would halt the cluster", "all jobs will wait"
	for _, test := range []struct {
		role, other        string
		healthy, tolerance int
		want               []string
	}{
		{"voter", client.Alive, 3, 1, nil},
		{"voter", client.Alive, 2, 0, []string{halts}},
		{"leader", client.Draining, 2, 0, []string{halts, waits}},
		{"nonvoter", client.Dead, 2, 0, []string{waits}},
	} {
		s := newStand(t)
		s.respond("/v1/machines", client.Machines{
			Nodes:  []client.Machine{{ID: "a", State: client.Alive, Role: test.role}, {ID: "b", State: test.other}},
			Voters: 3, HealthyVoters: test.healthy, FailureTolerance: &test.tolerance,
		})
		b := s.browser().in(s.token("bob", fsm.Operator, 0))
		pages := b.get("/machines/a/out").text + b.get("/machines/a/drain").text
		got := slices.DeleteFunc([]string{halts, waits}, func(text string) bool { return !strings.Contains(pages, text) })
		if !slices.Equal(got, test.want) {
			t.Errorf("the warnings for %+v = %q", test, got)
		}
	}
}

func TestOpenInvitationsCanBeRevoked(t *testing.T) {
	s := newStand(t)
	invite := func(id string, uses int, lifetime time.Duration) fsm.Command {
		hash := sha256.Sum256([]byte(id))
		return fsm.PutInvitation{ID: id, Hash: hash[:], Uses: uses, Lifetime: int64(lifetime), Worker: uses == 0}
	}
	const forThree, forWorkers, outdated = "00000000000000a1", "00000000000000a2", "00000000000000a3"
	s.must(fsm.RaiseLevel{Level: fsm.WorkerLevel},
		invite(forThree, 3, time.Hour), invite(forWorkers, 0, time.Hour), invite(outdated, 1, time.Second))
	s.later(time.Minute)
	admin, operator := s.browser().in(s.token("ann", fsm.Admin, 0)), s.browser().in(s.token("bob", fsm.Operator, 0))
	const revoke = "/invitations/" + forThree + "/revoke"

	wantAbsent(t, operator.get("/machines").text, forThree)
	if a := operator.post(revoke, nil); a.StatusCode != http.StatusForbidden {
		t.Errorf("an operator's POST %s = %s, want 403", revoke, a.Status)
	}
	list := admin.get("/machines").text
	wantVisible(t, list, "Open invitations", forThree, "0 / 3", forWorkers, "temporary")
	wantAbsent(t, list, outdated)
	if !strings.Contains(list, `href="`+revoke+`"`) {
		t.Errorf("GET /machines = %s, want a link to %s", list, revoke)
	}
	wantVisible(t, admin.get(revoke).text, "Revoke this invitation?", forThree)
	list = admin.post(revoke, url.Values{onceField: {rand.Text()}}).text
	wantVisible(t, list, "Invitation revoked.", forWorkers)
	wantAbsent(t, list, forThree)
}

func TestHistoryNamesNodes(t *testing.T) {
	const id = "4f1c0a77d2b94e60"
	s := newStand(t)
	s.nodes = append(s.nodes, client.Machine{ID: id, Name: "nas", State: client.Alive})
	s.must(fsm.RaiseLevel{Level: 2}, fsm.NameNodes{Names: []fsm.NodeName{{ID: id, Name: "nas"}, {ID: ownNode, Name: "gateway"}}})
	b := s.browser().in(s.token("ann", fsm.Admin, 0))
	b.post("/machines/"+id+"/drain", url.Values{onceField: {rand.Text()}})
	s.mu.Lock()
	s.nodes = s.nodes[:1] // The name outlasts the membership.
	s.mu.Unlock()
	page := b.get("/history").text
	wantVisible(t, page, "drain nas", "gateway")
	wantAbsent(t, page, id, ownNode)
}
