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
			get: askAboutNode(describeDrain)},
		{pattern: "/machines/{id}/undrain", role: fsm.Operator, post: changeNode(http.MethodPost, "/undrain", "The node is accepting tasks again."),
			get: askAboutNode(describeUndrain)},
		{pattern: "/machines/{id}/remove", role: fsm.Admin, post: changeNode(http.MethodDelete, "", "Node removed."),
			get: askAboutNode(describeRemoval)},
	}
}

// chosenNode is the node in a page's path, and the other nodes of the cluster.
type chosenNode struct {
	client.Machine
	Called string
	all    client.Machines
}

func (x *exchange) chosenNode() (*chosenNode, error) {
	var all client.Machines
	if err := x.get("/v1/machines", &all); err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all.Nodes, func(m client.Machine) bool { return m.ID == x.r.PathValue("id") })
	if i < 0 {
		return nil, &client.Problem{Title: x.t("no such node"), Status: http.StatusNotFound}
	}
	return &chosenNode{Machine: all.Nodes[i], Called: displayName(all.Nodes, all.Nodes[i]), all: all}, nil
}

// IsNeededForQuorum reports whether the cluster cannot spare this node's vote, because other voters are down.
func (n *chosenNode) IsNeededForQuorum() bool {
	votes := n.Role == "leader" || n.Role == "voter"
	hasSpare := n.all.FailureTolerance != nil && *n.all.FailureTolerance > 0
	return votes && !hasSpare && n.all.HealthyVoters < n.all.Voters
}

// isLastWorking reports whether no other node accepts tasks.
func (n *chosenNode) isLastWorking() bool {
	return !slices.ContainsFunc(n.all.Nodes, func(m client.Machine) bool { return m.ID != n.ID && m.State == client.Alive })
}

// showWayOut explains how to take a running node out. The page does not do it, because only someone at
// the machine could start the node again.
func showWayOut(x *exchange) error {
	n, err := x.chosenNode()
	if err != nil {
		return err
	}
	return x.show("machine_out.html", "Take out", n)
}

// askAboutNode returns a handler that shows the confirmation that describe returns.
func askAboutNode(describe func(*exchange, *chosenNode) *confirmation) func(*exchange) error {
	return func(x *exchange) error {
		n, err := x.chosenNode()
		if err != nil {
			return err
		}
		c := describe(x, n)
		c.Subject, c.Fields, c.Back = n.Called, map[string]string{onceField: rand.Text()}, "/machines"
		return x.confirm(c)
	}
}

func describeDrain(x *exchange, n *chosenNode) *confirmation {
	c := &confirmation{
		Title: x.t("Drain this node?"), Button: x.t("Drain"), Lines: []string{x.t("The node gets no new tasks. No work is lost.")},
	}
	if n.isLastWorking() {
		c.Lines = append(c.Lines, x.t("No other node accepts tasks, so all jobs will wait."))
	}
	return c
}

func describeUndrain(x *exchange, _ *chosenNode) *confirmation {
	return &confirmation{Title: x.t("Undrain this node?"), Button: x.t("Undrain"), Lines: []string{x.t("The node accepts tasks again.")}}
}

func describeRemoval(x *exchange, _ *chosenNode) *confirmation {
	return &confirmation{
		Title: x.t("Remove this node?"), Button: x.t("Remove"), Danger: true,
		Lines: []string{
			x.t("Remove a node only if it will not return. It loses its membership, and records that no other node has are lost."),
			x.t("Its machine keeps its access until the cluster key is rotated."),
		},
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
