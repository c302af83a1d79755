package treetest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/cmd/internal/tree"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/node"
	"github.com/bucketbrigade/brigade/test/output"
)

// Node is a Bench that also runs a node, normally inside the test's process.
type Node struct {
	*Bench
	Data string
	Args []string // arguments of the latest Start
	Log  output.Buffer
	End  chan int // receives the node's exit code
	Kill chan os.Signal
	Wrap []string // command prefix used by Process, if any

	OnTerminal bool // Start presents Log to the node as a terminal
}

// StartNode starts a node and waits until it is the leader.
func StartNode(t *testing.T, args ...string) *Node {
	t.Helper()
	n := &Node{Bench: NewBench(t)}
	n.Data = filepath.Join(n.Dir, "data")
	n.Env["BRIGADE_DATA"] = n.Data
	n.Start(args...)
	return n
}

// Start starts the node in this process and waits until it is the leader.
func (n *Node) Start(args ...string) {
	n.T.Helper()
	n.Args = args
	n.End, n.Kill = make(chan int, 1), make(chan os.Signal, 2)
	a := &cli.Env{
		App:    &term.App{In: strings.NewReader(""), Out: &n.Log, Err: &n.Log, Signals: n.Kill, Getenv: n.App.Getenv},
		Stores: n.App.Stores, WorksOnly: n.App.WorksOnly,
		// The node shares its process with other tests, which can starve it for longer than the default.
		WriteTimeout: 25 * time.Second, // less than the client's timeout
	}
	a.Terminals = term.Terminals{Out: n.OnTerminal, Err: n.OnTerminal}
	end, kill := n.End, n.Kill
	go func() {
		end <- tree.Run(context.Background(), a, append([]string{"node", "start", "--http", "127.0.0.1:0"}, args...))
	}()
	n.T.Cleanup(func() {
		kill <- os.Interrupt
		select {
		case end <- <-end:
		case <-time.After(Patience):
			n.T.Error("the node did not exit")
		}
	})
	n.WaitForNode()
}

// Client returns an API client for the node in the bench's data directory.
func (b *Bench) Client() (*client.Client, error) {
	data := b.Env["BRIGADE_DATA"]
	addr, err := client.ReadAddr(data)
	if err != nil {
		return nil, err
	}
	token, err := client.ReadToken(cmp.Or(b.Env["BRIGADE_TOKEN_FILE"], client.LocalTokenFile(data)))
	if err != nil {
		return nil, err
	}
	return client.NewClient(addr, token)
}

// WaitForNode waits until the node responds and reports a leader.
func (n *Node) WaitForNode() {
	n.T.Helper()
	n.Eventually("the node is the leader", func() bool {
		c, err := n.Client()
		if err != nil {
			return false
		}
		defer c.Close()
		m, err := c.Machines(n.T.Context())
		return err == nil && m.Leader != ""
	})
}

// RotateKey runs ctl key rotate, and returns its output. On a busy machine, a healthy node can be suspect or
// slow to change keys. The command refuses a step for as long as that lasts, so RotateKey repeats it.
func (n *Node) RotateKey(args ...string) string {
	n.T.Helper()
	args = append([]string{"ctl", "key", "rotate"}, args...)
	var code int
	n.Eventually("every node is ready for the step", func() bool {
		n.Stdout.Reset()
		n.Stderr.Reset()
		code = tree.Run(n.T.Context(), n.App, args)
		return code == 0 || !rotationWaits.MatchString(n.Stderr.String())
	})
	if code != 0 {
		n.T.Fatalf("brigade %q: exit %d, want 0:\n%s", args, code, n.Stderr.String())
	}
	return n.Stdout.String()
}

var rotationWaits = regexp.MustCompile("is suspect|encrypted with the old key|does not use key|has not yet learned")

// Eventually polls the function is until it returns true. It fails the test on a timeout or if the
// node exits. The argument what describes the condition in the failure message.
func (n *Node) Eventually(what string, is func() bool) {
	n.T.Helper()
	began, over := time.Now(), time.After(Patience)
	for !is() {
		// Poll less often as the wait grows, because a status request can cost more than the work
		// being waited for.
		pause := min(max(time.Since(began)/20, 10*time.Millisecond), time.Second)
		select {
		case <-time.After(pause):
		case code := <-n.End:
			n.End <- code
			n.T.Fatalf("the node exited with code %d while waiting until %s; its log:\n%s", code, what, n.Log.String())
		case <-over:
			n.T.Fatalf("timed out waiting until %s; the node's log:\n%s", what, n.Log.String())
		}
	}
}

// JobFile writes a job file that copies Src to Dst, and returns its path. Any further arguments are
// appended to the file as lines.
func (n *Node) JobFile(id string, more ...string) string {
	n.T.Helper()
	name := filepath.Join(n.Dir, id+".yaml")
	text := fmt.Sprintf("id: %s\nsource: {url: %q}\ndestination: {url: %q}\n%s\n", id, n.Src, n.Dst, strings.Join(more, "\n"))
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		n.T.Fatal(err)
	}
	return name
}

// Status returns a job's status as `ctl status --json` prints it.
func (n *Node) Status(id string) (d client.Job) {
	n.T.Helper()
	out, _ := n.Run(exitcode.OK, "ctl", "status", "--jobID", id, "--json")
	if err := json.Unmarshal([]byte(out), &d); err != nil {
		n.T.Fatalf("%s: %v", out, err)
	}
	return d
}

// Reaches waits until a job is in the given state.
func (n *Node) Reaches(id string, state fsm.JobState) {
	n.T.Helper()
	n.Eventually(fmt.Sprintf("%s is %s", id, state), func() bool { return n.Status(id).State == state })
}

// IgnoreExit returns nil if err only reports that a process was killed or exited with a nonzero
// code. Otherwise it returns err.
func IgnoreExit(err error) error {
	if _, ok := errors.AsType[*exec.ExitError](err); ok {
		return nil
	}
	return err
}

// Process starts the node as a separate process.
func (n *Node) Process() *exec.Cmd {
	n.T.Helper()
	return n.ProcessWith(nil)
}

// ProcessWith is like Process, but adds environment variables and arguments.
func (n *Node) ProcessWith(env []string, args ...string) *exec.Cmd {
	n.T.Helper()
	self, err := os.Executable()
	if err != nil {
		n.T.Fatal(err)
	}
	line := append(slices.Clone(n.Wrap), self, "node", "start", "--http", "127.0.0.1:0", "--data", n.Data)
	line = append(line, args...)
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Env = append(os.Environ(), asBrigade+"=1", "XDG_STATE_HOME="+n.Env["XDG_STATE_HOME"])
	cmd.Env = append(cmd.Env, env...)
	cmd.Stderr = &n.Log
	if err := cmd.Start(); err != nil {
		n.T.Fatal(err)
	}
	n.T.Cleanup(func() {
		if cmd.ProcessState == nil {
			if err := errors.Join(cmd.Process.Kill(), IgnoreExit(cmd.Wait())); err != nil {
				n.T.Error(err)
			}
		}
	})
	return cmd
}

// ShownConfig returns the output of `node start --print-config --json`, keyed by flag name.
func (b *Bench) ShownConfig(args ...string) map[string]node.ConfigValue {
	b.T.Helper()
	out, _ := b.Run(exitcode.OK, append([]string{"node", "start", "--print-config", "--json"}, args...)...)
	var d struct{ Values []node.ConfigValue }
	if err := json.Unmarshal([]byte(out), &d); err != nil {
		b.T.Fatalf("%s: %v", out, err)
	}
	values := map[string]node.ConfigValue{}
	for _, v := range d.Values {
		values[v.Name] = v
	}
	return values
}

// Gossip returns the address at which other nodes can join this one, as found in its log.
func (n *Node) Gossip() string {
	n.T.Helper()
	found := regexp.MustCompile(`gossip=(\S+)`).FindAllStringSubmatch(n.Log.String(), -1)
	if len(found) == 0 {
		n.T.Fatalf("no gossip address in the log:\n%s", n.Log.String())
	}
	return found[len(found)-1][1]
}

// Machines returns the cluster's nodes as `ctl status --machine --json` prints them.
func (n *Node) Machines() (m client.Machines) {
	n.T.Helper()
	out, _ := n.Run(exitcode.OK, "ctl", "status", "--machine", "--json")
	if err := json.Unmarshal([]byte(out), &m); err != nil {
		n.T.Fatal(err)
	}
	return m
}
