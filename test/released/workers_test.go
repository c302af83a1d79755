package released

import (
	"path/filepath"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
)

// checkWorkers checks the scenario workers; see make/workers.go.
func (o *opened) checkWorkers() {
	first := o.start([]string{filepath.Join(o.dir, "n1", "node.json")})[0]
	api, err := first.Client()
	o.must("", err)
	defer api.Close()
	o.shows(first)

	returned := o.startPeer(first, "w1") // Only its data directory says that it is a worker.
	o.must("", Ready(first, returned))
	o.wantTemporary(api, "w1")
	o.checkPermanentNodeIsRejected(api, first)

	// No invitation lasts for more than a year. After that, the new worker must be rejected too.
	added := o.startPeer(first, "w2", "--invitation-file", "invitation", "--worker", "--name", "w2")
	want := o.onlyInvitation(api)
	want.Worker, want.Uses = true, 0
	if time.Now().Before(want.ExpiresAt) {
		want.State, want.Used = client.InvitationOpen, 2
		o.must("", Ready(first, returned, added))
		o.wantTemporary(api, "w2")
	} else {
		want.State, want.Used = client.InvitationExpired, 1
		o.wantCode("a worker with the expired invitation", added.Result().Code, 1)
	}
	if got := o.onlyInvitation(api); got != want {
		o.t.Errorf("the invitation is %+v, want %+v", got, want)
	}
}

// checkPermanentNodeIsRejected checks that a node without --worker is advised to add it. That holds even
// after the invitation has expired.
func (o *opened) checkPermanentNodeIsRejected(api *client.Client, first *Node) {
	o.t.Helper()
	n := o.startPeer(first, "n2", "--invitation-file", "invitation")
	admitted := func() bool { return o.onlyInvitation(api).Used > 1 }
	o.must("", Eventually("the permanent node is admitted or exits", func() bool { return !n.Running() || admitted() }))
	if admitted() {
		o.t.Fatal("the invitation admitted a permanent node, want only workers")
	}
	if code, out := n.Result().Code, n.Output(); code != 1 || !strings.Contains(out, "--worker") {
		o.t.Errorf("a permanent node exited with %d and printed %q, want 1 and the advice --worker", code, out)
	}
}

// wantTemporary checks that the live node with the given name is a temporary worker.
func (o *opened) wantTemporary(api *client.Client, name string) {
	o.t.Helper()
	var node client.Machine
	o.must("", Eventually(name+" is alive", func() bool {
		machines, err := api.Machines(o.t.Context())
		if err != nil {
			return false
		}
		for _, node = range machines.Nodes {
			if node.Name == name && node.State == "alive" {
				return true
			}
		}
		return false
	}))
	if !node.Temporary {
		o.t.Errorf("node %s is %+v, want a temporary worker", name, node)
	}
}
