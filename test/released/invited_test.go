package released

import (
	"path/filepath"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
)

// checkInvited checks the scenario invited; see make/invited.go.
func (o *opened) checkInvited() {
	first := o.start([]string{filepath.Join(o.dir, "n1", "node.json")})[0]
	api, err := first.Client()
	o.must("", err)
	defer api.Close()
	hook, err := first.StartWebhook()
	o.must("", err)
	defer hook.Close()

	second := o.startPeer(first, "n2")
	o.must("", Ready(first, second))
	o.awaitSavedOptions(api)
	o.checkAlertsEnd(first, hook)
	o.checkInvitation(api, first, second)
}

func (o *opened) startPeer(of *Node, name string, args ...string) *Node {
	o.t.Helper()
	n, err := of.StartPeer(filepath.Join(o.dir, name), args...)
	o.must("", err)
	o.t.Cleanup(func() { n.Kill() })
	return n
}

// awaitSavedOptions waits until n2 shows the options that it was given only when it was recorded.
func (o *opened) awaitSavedOptions(api *client.Client) {
	o.t.Helper()
	o.must("", Eventually("n2 has its saved name and label", func() bool {
		machines, err := api.Machines(o.t.Context())
		return err == nil && slices.ContainsFunc(machines.Nodes, func(m client.Machine) bool {
			return m.Name == "second" && m.Labels != nil && (*m.Labels)["site"] == "cellar"
		})
	}))
}

// checkAlertsEnd checks that the end of both problems is reported, and that neither counts as new.
func (o *opened) checkAlertsEnd(n *Node, hook *Webhook) {
	o.t.Helper()
	if health := o.status(n, "broken").Health; !health.Sick() {
		o.t.Errorf("job broken has the health %+v, want it to be failing", health)
	}
	o.must(n.Ctl(0, "retry", "broken"))
	done, err := hook.Await("job-done", "broken")
	if err != nil || !done.Recovered {
		o.t.Errorf("the successful retry caused the notification %+v, %v; want a recovery", done, err)
	}
	_, err = hook.Await("node-back", "")
	o.must("", err)
	for _, notice := range hook.Notices() {
		if slices.Contains([]string{"job-failed", "node-dead"}, notice.Kind) && !notice.Reminder {
			o.t.Errorf("the webhook received %+v, want no second alarm", notice)
		}
	}
}

// checkInvitation takes the invitation's last use. No invitation lasts for more than a year, so after
// that it checks that the node is rejected.
func (o *opened) checkInvitation(api *client.Client, first, second *Node) {
	o.t.Helper()
	third := o.startPeer(first, "n3", "--invitation-file", "invitation")
	state, used := client.InvitationUsed, 2
	if time.Now().Before(o.onlyInvitation(api).ExpiresAt) {
		o.must("", Ready(first, second, third))
	} else {
		state, used = client.InvitationExpired, 1
		o.wantCode("a node with the expired invitation", third.Result().Code, 1)
	}
	got := o.onlyInvitation(api)
	if got.State != state || got.Used != used || got.ExpiresAt.Sub(got.CreatedAt) != 365*24*time.Hour {
		o.t.Errorf("the invitation is %+v, want one for 365 days that is %s after %d uses", got, state, used)
	}
}

func (o *opened) onlyInvitation(api *client.Client) client.Invitation {
	o.t.Helper()
	list, err := api.Invitations(o.t.Context())
	if err != nil || len(list.Invitations) != 1 {
		o.t.Fatalf("Invitations() = %+v, %v; want one", list, err)
	}
	return list.Invitations[0]
}
