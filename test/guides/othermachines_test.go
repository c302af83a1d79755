//go:build integration && linux

package guides_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/driver"
)

// machine stands for one of the reader's machines. It has its own data directory and loopback ports.
type machine struct {
	name  string
	data  string
	ports driver.Ports
}

// gossip returns the address at which other nodes join the machine's node.
func (m *machine) gossip() string { return fmt.Sprint("127.0.0.1:", m.ports.Gossip) }

func (r *reader) newMachine(name string) *machine {
	r.t.Helper()
	ports, err := driver.ReservePorts()
	must(r.t, err)
	return &machine{name: name, data: filepath.Join(r.root, name), ports: ports}
}

// sitAt makes the following commands run on a machine.
func (r *reader) sitAt(m *machine) {
	r.t.Helper()
	r.run(fmt.Sprintf("export %s BRIGADE_NAME=%s BRIGADE_DATA=%q BRIGADE_BIND=127.0.0.1 BRIGADE_HTTP=%s "+
		"BRIGADE_PEER_PORT=%d BRIGADE_GOSSIP_PORT=%d",
		binary.ShortLeases, m.name, m.data, m.ports.Addr(), m.ports.Peer, m.ports.Gossip))
}

// nodeIsReady is the condition of a step that starts the current machine's node.
func (r *reader) nodeIsReady(string) bool { return r.succeeds("brigade ctl status") }

// startAt moves to a machine, and starts its node with the flags.
func (r *reader) startAt(m *machine, flags string) *process {
	r.t.Helper()
	r.sitAt(m)
	node := r.start("brigade node start "+flags, inBackground)
	node.await("the node was ready", r.nodeIsReady)
	return node
}

// createCluster starts the first node of a cluster that others join by invitation. A node creates
// the key by itself only on an address other than loopback.
func (r *reader) createCluster(name string) *machine {
	r.t.Helper()
	m := r.newMachine(name)
	must(r.t, os.Mkdir(m.data, 0o700))
	r.run(fmt.Sprintf("brigade keygen %q", filepath.Join(m.data, "managed.key")))
	r.startAt(m, "")
	return m
}

// inviteMachine starts a node that joins the cluster of first, and moves to its machine.
func (r *reader) inviteMachine(first *machine, name string) *machine {
	r.t.Helper()
	r.sitAt(first)
	r.run("brigade node invite > " + name + ".invitation")
	m := r.newMachine(name)
	r.startAt(m, "--join "+first.gossip()+" --invitation-file "+name+".invitation")
	return m
}

// awaitAlive waits until the current machine's node lists a node as alive.
func (r *reader) awaitAlive(name string) {
	r.t.Helper()
	r.waitFor(name+" to be alive", func() bool {
		var all client.Machines
		if _, output := r.try("brigade ctl status --machine --json"); json.Unmarshal([]byte(output), &all) != nil {
			return false
		}
		return slices.ContainsFunc(all.Nodes, func(n client.Machine) bool { return n.Name == name && n.State == client.Alive })
	})
}
