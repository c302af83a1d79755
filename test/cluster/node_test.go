//go:build integration

package cluster_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/ports"
)

// node is one node of a cluster. It is started again and again by the same command line.
type node struct {
	name    string
	data    string
	log     string // file with what it said, over all starts
	ports   driver.Ports
	args    []string
	program string          // of another version; "" is the one that is tested
	env     []string        // added to the environment of the node
	prefix  []string        // what its command lines begin with, such as a network namespace
	wrap    []string        // what starts the node itself inside, besides: such as a mount namespace
	proc    *driver.Process // the latest process; nil before the first start

	get func(ctx context.Context, path string) ([]byte, error) // asks the API of a node in another network
}

// start runs the node.
func (n *node) start(t *testing.T) {
	t.Helper()
	program := n.executable()
	program.Wrap = slices.Concat(n.wrap, program.Wrap)
	proc, err := driver.StartLogged(program.Command(context.Background(), n.args...), n.log)
	if err != nil {
		t.Fatalf("start %s: %v", n.name, err)
	}
	n.proc = proc
}

// executable returns the node's version of the program, on the node's host.
func (n *node) executable() driver.Program {
	return driver.Program{Path: cmp.Or(n.program, shared.binary), Env: n.env, Wrap: n.prefix}
}

// signal sends a signal to the process.
func (n *node) signal(t *testing.T, s os.Signal) {
	t.Helper()
	if err := n.proc.Signal(s); err != nil {
		t.Fatalf("signal %s: %v", n.name, err)
	}
}

// stop ends the node in order.
func (n *node) stop(t *testing.T) {
	t.Helper()
	n.signal(t, syscall.SIGTERM)
	n.waitExit(t, 0)
}

// waitEnd waits until the node ends, however it does.
func (n *node) waitEnd(t *testing.T) {
	t.Helper()
	if _, err := n.proc.Wait(timeout); err != nil {
		t.Fatalf("wait for %s to exit: %v", n.name, err)
	}
}

// waitExit waits until the node ends by itself, and checks its exit code.
func (n *node) waitExit(t *testing.T, code int) {
	t.Helper()
	n.waitEnd(t)
	if got := n.proc.State().ExitCode(); got != code {
		t.Errorf("%s: exit %d, want %d", n.name, got, code)
	}
}

// said returns what the node logged so far.
func (n *node) said(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(n.log)
	if err != nil {
		t.Fatalf("read log: %v", err)
	}
	return string(text)
}

// waitSaid waits for a line of the node's log that holds all words, and returns it.
func (n *node) waitSaid(t *testing.T, words ...string) string {
	t.Helper()
	var found string
	eventually(t, fmt.Sprintf("%s says %q", n.name, words), func() bool {
		for line := range strings.Lines(n.said(t)) {
			if holdsAll(line, words) {
				found = line
				return true
			}
		}
		return false
	})
	return found
}

func holdsAll(line string, words []string) bool {
	for _, w := range words {
		if !strings.Contains(line, w) {
			return false
		}
	}
	return true
}

// answerLimit bounds one question to a node.
const answerLimit = 15 * time.Second

// brigade runs the binary at the node's data directory and returns what it printed.
func (n *node) brigade(args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	out, err := n.executable().Output(ctx, slices.Concat(args, []string{"--data", n.data})...)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", n.name, err)
	}
	return out, nil
}

// poll returns what `ctl status FLAG --json` prints. Starting a process twenty times a second takes half a processor, so it calls ctl's
// client in this process, or gets the path from a node in another network. Only nodes of another version need ctl, and those with TLS,
// whose token file it keeps current.
func (n *node) poll(flag, path string, ask func(context.Context, *client.Client) (any, error)) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), answerLimit)
	defer cancel()
	if n.get != nil {
		return n.get(ctx, path)
	}
	if n.program != "" || slices.Contains(n.args, "--http-tls") {
		return n.brigade("ctl", "status", flag, "--json")
	}
	addr, err := client.ReadAddr(n.data)
	if err != nil {
		return nil, err
	}
	token, err := client.ReadToken(client.LocalTokenFile(n.data))
	if err != nil {
		return nil, err
	}
	client, err := client.NewClient(addr, token)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	doc, err := ask(ctx, client)
	if err != nil {
		return nil, err
	}
	return json.Marshal(doc)
}

// must is brigade for what has to succeed.
func (n *node) must(t *testing.T, args ...string) []byte {
	t.Helper()
	out, err := n.brigade(args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// id is the node's ID, which it made itself.
func (n *node) id(t *testing.T) string {
	t.Helper()
	id, err := driver.NodeID(n.data)
	if err != nil {
		t.Fatalf("read the node ID of %s: %v", n.name, err)
	}
	return id
}

// pollPause returns the pause before the next check of a condition. It grows with the time already
// waited, so a long wait costs little CPU and is overestimated by at most 10%.
func pollPause(waited time.Duration) time.Duration {
	return min(max(waited/10, 100*time.Millisecond), 500*time.Millisecond)
}

// eventually waits for a condition.
func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for begin := time.Now(); !holds(); {
		if time.Since(begin) > timeout {
			t.Fatalf("not within %v: %s", timeout, what)
		}
		time.Sleep(pollPause(time.Since(begin)))
	}
}

// freePort returns a port that is still free when a node comes back to it.
func freePort(t *testing.T) int {
	t.Helper()
	port, err := ports.Reserve()
	if err != nil {
		t.Fatal(err)
	}
	return port
}

// stopAll tells all nodes to stop at the same time, and measures how long each takes.
func (c *cluster) stopAll(t *testing.T) []time.Duration {
	t.Helper()
	took := make([]time.Duration, len(c.nodes))
	begin := time.Now()
	for _, n := range c.nodes {
		n.signal(t, syscall.SIGTERM)
	}
	var ends sync.WaitGroup
	for i, n := range c.nodes {
		ends.Go(func() {
			<-n.proc.Done()
			took[i] = time.Since(begin)
		})
	}
	ends.Wait()
	for _, n := range c.nodes {
		if code := n.proc.State().ExitCode(); code != 0 {
			t.Errorf("%s: exit %d, want 0", n.name, code)
		}
	}
	return took
}
