package page

import (
	"crypto/rand"
	"net/http"
	"net/url"
	"slices"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

func nodeScreens() []screen {
	return []screen{
		{pattern: "/machines/add", role: fsm.Admin, get: askToInvite, post: invite},
		{pattern: "/invitations/{id}/revoke", role: fsm.Admin, get: askToRevokeInvitation, post: revokeInvitation},
		{pattern: "/machines/{id}/out", role: fsm.Operator, get: showWayOut},
		{pattern: "/machines/{id}/drain", role: fsm.Operator, post: changeNode(http.MethodPost, "/drain", "The node is draining."),
			get: askAboutNode("Drain this node?", "Drain", "The node gets no new tasks. No work is lost.", false)},
		{pattern: "/machines/{id}/undrain", role: fsm.Operator, post: changeNode(http.MethodPost, "/undrain", "The node is accepting tasks again."),
			get: askAboutNode("Undrain this node?", "Undrain", "The node accepts tasks again.", false)},
		{pattern: "/machines/{id}/remove", role: fsm.Admin, post: changeNode(http.MethodDelete, "", "Node removed."),
			get: askAboutNode("Remove this node?", "Remove",
				"Remove a node only if it is permanently lost. It loses its membership, and records that no other node has are lost. "+
					"Its machine keeps its access until the cluster key is rotated.", true)},
	}
}

// machine returns the node in the page's path.
func (x *exchange) machine() (*machineRow, error) {
	var all client.Machines
	if err := x.get("/v1/machines", &all); err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all.Nodes, func(m client.Machine) bool { return m.ID == x.r.PathValue("id") })
	if i < 0 {
		return nil, &client.Problem{Title: x.t("no such node"), Status: http.StatusNotFound}
	}
	return &machineRow{Machine: all.Nodes[i], Called: displayName(all.Nodes, all.Nodes[i])}, nil
}

// showWayOut explains how to take a running node out. The page does not do it, because only someone at
// the machine could start the node again.
func showWayOut(x *exchange) error {
	m, err := x.machine()
	if err != nil {
		return err
	}
	return x.show("machine_out.html", "Take out", m)
}

func askAboutNode(title, button, effect string, danger bool) func(*exchange) error {
	return func(x *exchange) error {
		m, err := x.machine()
		if err != nil {
			return err
		}
		return x.confirm(&confirmation{
			Title: x.t(title), Subject: m.Called, Lines: []string{x.t(effect)}, Button: x.t(button),
			Danger: danger, Fields: map[string]string{onceField: rand.Text()}, Back: "/machines",
		})
	}
}

func changeNode(method, suffix, done string) func(*exchange) error {
	return func(x *exchange) error {
		if err := x.callOnce(method, "/v1/machines/"+url.PathEscape(x.r.PathValue("id"))+suffix, nil, nil); err != nil {
			return err
		}
		return x.redirect("/machines", done)
	}
}
