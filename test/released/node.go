package released

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/driver"
)

// Node is a running node.
type Node struct {
	*Process
	Data    string
	program *Program
	gossip  int // the gossip port of a node that Cluster started
}

// Node starts a node. The arguments determine whether it creates or joins a cluster.
func (p *Program) Node(data string, args ...string) (*Node, error) {
	run, err := p.Start(append([]string{"node", "start", "--data", data, "--http", "127.0.0.1:0"}, args...)...)
	if err != nil {
		return nil, err
	}
	return &Node{Process: run, Data: data, program: p}, nil
}

// Alone starts a single-node cluster and waits until the node is the leader.
func (p *Program) Alone(data string, args ...string) (*Node, error) {
	n, err := p.Node(data, args...)
	if err != nil {
		return nil, err
	}
	return n, Ready(n)
}

// Cluster starts a cluster whose data directories and cluster.key are in dir, and waits until it is
// ready.
func (p *Program) Cluster(dir string, names ...string) ([]*Node, error) {
	data := make([]string, len(names))
	for i, name := range names {
		data[i] = filepath.Join(dir, name)
	}
	return p.clusterWithKey(filepath.Join(dir, "cluster.key"), data...)
}

func (p *Program) clusterWithKey(key string, data ...string) (nodes []*Node, err error) {
	ports := make([]driver.Ports, len(data))
	for i := range ports {
		if ports[i], err = driver.ReservePorts(); err != nil {
			return nil, err
		}
	}
	join := ports
	if len(data) == 1 {
		join = nil // A new node would wait for a cluster at its own address.
	}
	member := driver.ClusterArgs(key, len(data), join)
	for i, dir := range data {
		own := []string{"--peer-port", fmt.Sprint(ports[i].Peer), "--gossip-port", fmt.Sprint(ports[i].Gossip)}
		n, err := p.Node(dir, append(own, member...)...)
		if err != nil {
			return nodes, err
		}
		n.gossip = ports[i].Gossip
		nodes = append(nodes, n)
	}
	return nodes, Ready(nodes...)
}

// StartPeer starts a node without a key file, on new ports, and has it join n.
func (n *Node) StartPeer(data string, args ...string) (*Node, error) {
	ports, err := driver.ReservePorts()
	if err != nil {
		return nil, err
	}
	return n.program.Node(data, append(args, "--bind", "127.0.0.1", "--join", fmt.Sprint("127.0.0.1:", n.gossip),
		"--peer-port", fmt.Sprint(ports.Peer), "--gossip-port", fmt.Sprint(ports.Gossip))...)
}

// Ready waits until every node knows the leader and sees all nodes as alive.
func Ready(nodes ...*Node) error {
	for _, n := range nodes {
		err := Eventually(n.Data+" is ready", func() bool {
			m := n.Machines()
			if m.Leader == "" || m.Stale {
				return false
			}
			alive := 0
			for _, other := range m.Nodes {
				if other.State == "alive" {
					alive++
				}
			}
			return alive == len(nodes)
		})
		if err != nil {
			n.Kill()
			return errors.Join(err, fmt.Errorf("node output: %s", n.Output()))
		}
	}
	return nil
}

// Ctl runs a ctl command against the node and returns its output. Any exit code other than code is
// an error.
func (n *Node) Ctl(code int, args ...string) (string, error) {
	return n.program.Run(code, append(append([]string{"ctl"}, args...), "--data", n.Data)...)
}

// Client returns an API client for the node, for the actions that ctl has no command for.
func (n *Node) Client() (*client.Client, error) {
	addr, addrErr := client.ReadAddr(n.Data)
	token, tokenErr := client.ReadToken(client.LocalTokenFile(n.Data))
	if err := errors.Join(addrErr, tokenErr); err != nil {
		return nil, err
	}
	return client.NewClient(addr, token)
}

// Job returns a job's status, or the zero value if the node does not respond.
func (n *Node) Job(id string) (j driver.Job) {
	n.poll(&j, func(ctx context.Context, c *client.Client) (any, error) { return c.Job(ctx, id) })
	return j
}

// Machines returns the cluster's nodes, or the zero value if the node does not respond.
func (n *Node) Machines() (m driver.Machines) {
	n.poll(&m, func(ctx context.Context, c *client.Client) (any, error) { return c.Machines(ctx) })
	return m
}

// poll stores the response to a request in document, unless the request fails. It uses the API, because
// starting ctl costs more than the work that most callers wait for.
func (n *Node) poll(document any, request func(context.Context, *client.Client) (any, error)) {
	c, err := n.Client()
	if err != nil {
		return
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if response, err := request(ctx, c); err == nil {
		text, _ := json.Marshal(response) // It has just been decoded.
		_ = json.Unmarshal(text, document)
	}
}

// Reaches waits until a job is in the given state.
func (n *Node) Reaches(id, state string) error {
	var last driver.Job
	err := Eventually(id+" is "+state, func() bool {
		last = n.Job(id)
		return last.State == state
	})
	if err != nil {
		return fmt.Errorf("%w: %+v", err, last)
	}
	return nil
}

// Voters returns the IDs of the nodes that have a vote, or nil if the node does not respond.
func (n *Node) Voters() (ids []string) {
	for _, m := range n.Machines().Nodes {
		if m.Role != "nonvoter" {
			ids = append(ids, m.ID)
		}
	}
	return ids
}
