package released

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/bucketbrigade/brigade/test/ports"
)

// Node is a node that runs.
type Node struct {
	*Process
	Data    string
	program *Program
}

// Node runs a node, which makes or joins a cluster as its arguments say.
func (p *Program) Node(data string, args ...string) (*Node, error) {
	run, err := p.Start(append([]string{"node", "start", "--data", data, "--http", "127.0.0.1:0"}, args...)...)
	if err != nil {
		return nil, err
	}
	return &Node{run, data, p}, nil
}

// Alone runs a node that is a cluster of its own, and waits until it leads.
func (p *Program) Alone(data string, args ...string) (*Node, error) {
	n, err := p.Node(data, args...)
	if err != nil {
		return nil, err
	}
	return n, Ready(n)
}

// Cluster runs the nodes of a cluster, whose data folders and cluster.key are in one folder, and waits until all know a leader.
func (p *Program) Cluster(dir string, names ...string) (nodes []*Node, err error) {
	free := make([]int, 2*len(names))
	for i := range free {
		if free[i], err = ports.Reserve(); err != nil {
			return nil, err
		}
	}
	gossip, join := free[len(names):], make([]string, len(names))
	for i, port := range gossip {
		join[i] = fmt.Sprintf("127.0.0.1:%d", port)
	}
	for i, name := range names {
		n, err := p.Node(filepath.Join(dir, name), "--cluster-key-file", filepath.Join(dir, "cluster.key"), "--bind", "127.0.0.1",
			"--peer-port", fmt.Sprint(free[i]), "--gossip-port", fmt.Sprint(gossip[i]), "--bootstrap-expect", fmt.Sprint(len(names)),
			"--join", strings.Join(join, ","))
		if err != nil {
			return nodes, err
		}
		nodes = append(nodes, n)
	}
	return nodes, Ready(nodes...)
}

// Ready waits until all nodes know a leader and each other.
func Ready(nodes ...*Node) error {
	for _, n := range nodes {
		err := Eventually(n.Data+" is ready", func() bool {
			var m struct {
				Leader string
				Stale  bool
				Nodes  []struct{ State string }
			}
			out, err := n.Ctl(0, "status", "--machine", "--json")
			if err != nil || json.Unmarshal([]byte(out), &m) != nil || m.Leader == "" || m.Stale {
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
			return errors.Join(err, fmt.Errorf("it said: %s", n.Said()))
		}
	}
	return nil
}

// Ctl runs a command of ctl at the node, wants an exit code, and returns what was printed.
func (n *Node) Ctl(code int, args ...string) (string, error) {
	return n.program.Run(code, append(append([]string{"ctl"}, args...), "--data", n.Data)...)
}

// Job is what is asked of a job here.
type Job struct {
	ID          string           `json:"id"`
	State       string           `json:"state"`
	Reason      string           `json:"reason"`
	NextRetryAt string           `json:"next_retry_at"`
	Objects     map[string]int64 `json:"objects"`
	Tasks       map[string]int64 `json:"tasks"`
}

// Job is where a job stands; the zero value where the node does not answer now.
func (n *Node) Job(id string) (j Job) {
	out, err := n.Ctl(0, "status", "--jobID", id, "--json")
	if err != nil || json.Unmarshal([]byte(out), &j) != nil {
		return Job{}
	}
	return j
}

// Reaches waits until a job is in a state.
func (n *Node) Reaches(id, state string) error {
	var last Job
	err := Eventually(id+" is "+state, func() bool {
		last = n.Job(id)
		return last.State == state
	})
	if err != nil {
		return fmt.Errorf("%w: %+v", err, last)
	}
	return nil
}
