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

func askAboutNode(title, button, effect string, danger bool) func(*exchange) error {
	return func(x *exchange) error {
		var all client.Machines
		if err := x.get("/v1/machines", &all); err != nil {
			return err
		}
		i := slices.IndexFunc(all.Nodes, func(m client.Machine) bool { return m.ID == x.r.PathValue("id") })
		if i < 0 {
			return &client.Problem{Title: x.t("no such node"), Status: http.StatusNotFound}
		}
		return x.confirm(&confirmation{
			Title: x.t(title), Subject: displayName(all.Nodes, all.Nodes[i]), Lines: []string{x.t(effect)}, Button: x.t(button),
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
