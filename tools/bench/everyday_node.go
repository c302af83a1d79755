//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"

	"github.com/bucketbrigade/brigade/test/ports"
)

func (t *trial) nodeDir() string { return filepath.Join(t.dir, "node") }

// startNode starts a cluster of one node on the loopback address, and waits until it responds.
func (t *trial) startNode(ctx context.Context) (*daemon, error) {
	address, addressErr := ports.Address()
	peerPort, peerErr := ports.Reserve()
	gossipPort, gossipErr := ports.Reserve()
	if err := errors.Join(addressErr, peerErr, gossipErr); err != nil {
		return nil, err
	}
	brigade := func(args ...string) *exec.Cmd {
		cmd := exec.CommandContext(ctx, t.program.path, append(args, "--data", t.nodeDir())...)
		cmd.Env = environment(t.dir)
		return cmd
	}
	node, err := startDaemon(brigade("node", "start", "--bind", "127.0.0.1", "--http", address,
		"--peer-port", strconv.Itoa(peerPort), "--gossip-port", strconv.Itoa(gossipPort)))
	if err != nil {
		return nil, err
	}
	if err := poll(ctx, startTimeout, func() error { return brigade("ctl", "status").Run() }); err != nil {
		node.kill()
		return nil, fmt.Errorf("start a node: %w\n%s", err, node.output)
	}
	return node, nil
}

// submitCommand returns a command that submits a copy to the node of startNode, and waits for its end.
func submitCommand(t *trial) (command, error) {
	const script = `"$0" ctl add --data "$1" --id "$2" "$3" "$4" && "$0" ctl status --data "$1" --watch "$2"`
	id := filepath.Base(t.destination.Dir)
	return command{args: []string{"sh", "-c", script, t.program.path, t.nodeDir(), id, t.source.Dir, t.destination.Dir}}, nil
}
