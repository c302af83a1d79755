//go:build integration && linux

package chaos_test

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/loopdisk"
	"github.com/bucketbrigade/brigade/test/netlab"
)

// node is a node on a host of its own.
type node struct {
	name, data, log string
	program         string
	site            string // the value of its label
	host            *netlab.Host
	temporary       bool // it is a temporary worker
	disk            *loopdisk.Disk
	key             string         // file of the cluster key
	peers           []*netlab.Host // the hosts to join; all nodes share one slice
	door            string         // where this process reaches its API

	// Only the goroutine that plays the plan uses the fields from here on.
	id        string   // the node ID, once awaitWhole has asked for it
	disks     int      // how often the machine was replaced
	addresses []string // every address at which the node has run

	// These fields describe the latest process.
	proc     *driver.Process
	logged   int64 // size of the log when it began
	ended    bool  // on purpose
	traced   bool  // strace is attached
	injected bool  // or has been
}

// withoutBootID hides the boot ID in the mount namespace that "ip netns exec" gives a node, so that the
// shared disk has no volume (see mount.Identity), like a network file system. A power loss may move the
// disk to another loop device, and nodes that join later would take it for a clone.
var withoutBootID = []string{"sh", "-c", `mount -t tmpfs tmpfs /proc/sys/kernel/random && exec "$@"`, "sh"}

// start runs the node, unless it runs.
func (n *node) start(t *testing.T) {
	t.Helper()
	if n.proc.Running() {
		return
	}
	n.checkAlive(t)
	if log, err := os.Stat(n.log); err == nil {
		n.logged = log.Size()
	}
	var join []string
	for _, h := range n.peers {
		join = append(join, h.Address())
	}
	onHost := driver.Program{Path: n.program, Wrap: slices.Concat(n.host.Prefix(), withoutBootID), Dir: filepath.Dir(n.log)} // Core files go to Dir.
	cmd := onHost.Command(context.Background(), "node", "start", "--data", n.data, "--cluster-key-file", n.key,
		"--bootstrap-expect", fmt.Sprint(len(join)), "--join", strings.Join(join, ","), "--concurrency", "4")
	if n.program == program { // The release lacks these flags.
		cmd.Args = append(cmd.Args, "--name", n.machineName(), "--label", "site="+n.site)
	}
	if n.temporary {
		cmd.Args = append(cmd.Args, "--worker")
	}
	if !slices.Contains(n.addresses, n.host.Address()) {
		n.addresses = append(n.addresses, n.host.Address())
	}
	proc, err := driver.StartLogged(cmd, n.log)
	if err != nil {
		t.Fatalf("start %s: %v", n.name, err)
	}
	n.proc, n.ended, n.injected = proc, false, false
}

// machineName returns the name that the cluster knows the node by. No two machines share one.
func (n *node) machineName() string { return fmt.Sprintf("%s-gen%03d", n.name, n.disks) }

func hostsOf(nodes []*node) (hosts []*netlab.Host) {
	for _, n := range nodes {
		hosts = append(hosts, n.host)
	}
	return hosts
}

// signal sends a signal to the process, if there is one still.
func (n *node) signal(t *testing.T, s os.Signal) {
	t.Helper()
	if err := n.proc.Signal(s); err != nil {
		t.Fatalf("signal %s: %v", n.name, err)
	}
}

// freeze suspends the node, and waits until all of its threads have left their system calls.
func (n *node) freeze(t *testing.T) {
	t.Helper()
	n.signal(t, syscall.SIGSTOP)
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", n.proc.PID()))
	must(t, err)
	for _, thread := range threads {
		for tick.Sleep(t.Context(), time.Millisecond) {
			if stat, err := os.ReadFile(thread); err != nil || bytes.Contains(stat, []byte(") T ")) {
				break
			}
		}
	}
}

// kill ends the node without warning.
func (n *node) kill(t *testing.T) {
	t.Helper()
	n.checkAlive(t)
	n.proc.Kill()
	n.ended = true
}

// checkAlive fails the test where the process has ended by itself.
func (n *node) checkAlive(t *testing.T) {
	t.Helper()
	if n.proc != nil && !n.ended && !n.proc.Running() {
		n.ended = true
		said := n.said(t)
		if !n.diedOfInjection(said) {
			t.Errorf(finding+" %s exited unexpectedly: %v\n%s", n.name, n.proc.State(), said)
		}
	}
}

// said is what the node's latest process has logged.
func (n *node) said(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(n.log)
	must(t, err)
	return string(text[n.logged:])
}

// close ends the node for good. After a failure its whole log, with the stacks of its goroutines, is kept in a file.
func (n *node) close(t *testing.T) {
	t.Helper()
	if n.proc == nil {
		return
	}
	if !t.Failed() {
		n.kill(t)
		return
	}
	said := n.said(t)
	n.signal(t, syscall.SIGQUIT)
	n.signal(t, syscall.SIGCONT)
	select {
	case <-n.proc.Done():
	case <-time.After(time.Second):
	}
	n.ended = true
	n.kill(t)
	kept := filepath.Join(os.TempDir(), fmt.Sprintf("brigade-chaos-%s-%d.log", n.name, n.proc.PID()))
	execute(t, "cp", n.log, kept)
	t.Logf("the end of %s:\n%s", kept, said[max(0, len(said)-3000):])
}

// caller calls the API of a node as a program on its host would.
type caller struct {
	*client.Client
	door, token, tokenFile string
}

func (n *node) client() (*caller, error) {
	path := filepath.Join(n.data, "token")
	token, err := client.ReadToken(path)
	if err != nil {
		return nil, fmt.Errorf("call %s: %w", n.name, err)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("call %s: %w", n.name, err)
	}
	client, err := client.NewClient(n.door, token)
	return &caller{client, n.door, strings.TrimSpace(string(text)), path}, err
}

// request takes effect once, however often it is made and at whichever node: answers get lost.
type request struct {
	method, path string
	key, body    []byte
	revision     string
}

// do makes one attempt at a request. Any status but one of success comes with an error.
func (c *caller) do(ctx context.Context, req request) (status int, err error) {
	status, _, err = c.exchange(ctx, req)
	return status, err
}

func (c *caller) exchange(ctx context.Context, req request) (status int, text []byte, err error) {
	r, err := http.NewRequestWithContext(ctx, req.method, "http://"+c.door+req.path, bytes.NewReader(req.body))
	if err != nil {
		return 0, nil, fmt.Errorf("make a request: %w", err)
	}
	r.Close = true // on a connection that was used before, net/http would repeat it unseen
	r.Header.Set("Authorization", "Bearer "+c.token)
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("If-Match", req.revision)
	r.Header.Set(client.KeyHeader, hex.EncodeToString(req.key))
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, nil, fmt.Errorf("call a node: %w", err)
	}
	defer resp.Body.Close()
	if text, err = io.ReadAll(resp.Body); err == nil && resp.StatusCode/100 != 2 {
		err = fmt.Errorf("%s: %s: %.300s", req.path, resp.Status, text)
	}
	return resp.StatusCode, text, err
}

// apiPort is where nodes answer on their loopback interface, which is the default.
const apiPort = 7460

// open lets this process reach the API of a node, which answers on the loopback interface of its host only.
func open(t *testing.T, h *netlab.Host) (address string) {
	t.Helper()
	door, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	forward(t, door, func() (net.Conn, error) { return h.Dial(t.Context(), "tcp", fmt.Sprintf("127.0.0.1:%d", apiPort)) })
	return door.Addr().String()
}

// forward connects whoever comes to a door with what dial reaches.
func forward(t *testing.T, door net.Listener, dial func() (net.Conn, error)) {
	t.Cleanup(func() { door.Close() })
	go func() {
		for {
			near, err := door.Accept()
			if err != nil {
				return // the test is over
			}
			go relay(near, dial)
		}
	}()
}

// relay passes on what both ends of a connection say until one of them ends.
func relay(near net.Conn, dial func() (net.Conn, error)) {
	defer near.Close()
	far, err := dial()
	if err != nil {
		return
	}
	defer far.Close()
	over := make(chan struct{}, 2)
	for _, way := range [][2]net.Conn{{near, far}, {far, near}} {
		go func() {
			_, _ = io.Copy(way[0], way[1]) // that it breaks off is the point
			over <- struct{}{}
		}()
	}
	<-over
}

// newNodes describes one node on each host. The last is a spare, which no node tries to join.
func newNodes(t *testing.T, hosts []*netlab.Host, old bool) (nodes []*node) {
	t.Helper()
	dir := loopdisk.MemoryDir(t)
	key := filepath.Join(dir, "cluster.key")
	execute(t, program, "keygen", key)
	begins := program
	if old {
		var err error
		if begins, err = binary.Released(binary.PreviousRelease().Commit); err != nil {
			t.Fatal(err)
		}
	}
	peers := slices.Clone(hosts[:len(hosts)-1])
	for i, h := range hosts {
		name := fmt.Sprintf("n%d", i+1)
		n := &node{name: name, disk: loopdisk.New(t, loopdisk.Ext4, filepath.Join(dir, name)), data: filepath.Join(dir, name, "data"), log: filepath.Join(dir, name+".log"),
			program: begins, host: h, key: key, peers: peers, door: open(t, h), site: sites[i%len(sites)]}
		nodes = append(nodes, n)
		t.Cleanup(func() { n.close(t) })
	}
	spare := nodes[len(nodes)-1]
	spare.program = program
	return nodes
}
