//go:build integration

package cluster_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/netlab"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/sink"
)

// commandsIn returns the brigade command lines in the code blocks of a page, without their
// comments.
func commandsIn(t *testing.T, page string) (lines []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", page))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		if command, ok := strings.CutPrefix(strings.TrimSpace(line), "brigade "); ok {
			lines = append(lines, command)
		}
	}
	return lines
}

// guideMachine is a machine on which a user types the guide's commands.
type guideMachine struct {
	t       *testing.T
	program driver.Program
	node    *driver.Process // the latest node that was started in a terminal
	screen  *output.Buffer  // what that node has printed
}

// run runs a command line and returns its standard output.
func (m *guideMachine) run(line string) string {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(m.t.Context(), timeout)
	defer cancel()
	out, err := m.program.Output(ctx, strings.Fields(line)...)
	if err != nil {
		m.t.Fatal(err)
	}
	return string(out)
}

// start runs a node in a terminal. If token is not empty, it types it at the prompt.
func (m *guideMachine) start(line, token string) {
	m.t.Helper()
	keyboard, terminal := openTerminal(m.t)
	defer terminal.Close()
	cmd := m.program.Command(m.t.Context(), strings.Fields(line)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = terminal, terminal, terminal
	node, err := driver.Start(cmd)
	if err != nil {
		m.t.Fatal(err)
	}
	screen := &output.Buffer{}
	m.node, m.screen = node, screen
	var showing sync.WaitGroup
	showing.Go(func() { _, _ = keyboard.WriteTo(screen) }) // It fails when the node exits.
	m.t.Cleanup(func() {
		node.Kill()
		showing.Wait()
		keyboard.Close()
		if token != "" && strings.Contains(screen.String(), strings.TrimSpace(token)) {
			m.t.Error("the terminal shows the token")
		}
		if m.t.Failed() {
			m.t.Logf("brigade %s printed:\n%s", line, screen.String())
		}
	})
	if token != "" {
		m.await("To get a token, run brigade node invite on a node of the cluster.")
		m.await("Invitation token: ")
		fmt.Fprint(keyboard, strings.TrimSpace(token)+"\r")
	}
	m.await("node started")
}

func (m *guideMachine) await(text string) {
	m.t.Helper()
	eventually(m.t, "the node prints "+text, func() bool {
		if !m.node.Running() {
			m.t.Fatalf("the node exited before it printed %q", text)
		}
		return strings.Contains(m.screen.String(), text)
	})
}

// awaitAlive waits until the machine's node has a leader and sees count nodes alive.
func (m *guideMachine) awaitAlive(status string, count int) {
	m.t.Helper()
	eventually(m.t, fmt.Sprint(count, " nodes are alive"), func() bool {
		var got client.Machines
		err := json.Unmarshal([]byte(m.run(status+" --json")), &got)
		alive := slices.DeleteFunc(got.Nodes, func(n client.Machine) bool { return n.State != client.Alive })
		return err == nil && got.Leader != "" && len(alive) == count
	})
}

// checkRestartIsRefused checks that a restart with a missing key file leaves the node running.
func (m *guideMachine) checkRestartIsRefused(restart string) {
	m.t.Helper()
	broken := m.program
	broken.Env = append(slices.Clone(broken.Env), "BRIGADE_CLUSTER_KEY_FILE="+filepath.Join(m.t.TempDir(), "none"))
	got, err := broken.Run(m.t.Context(), strings.Fields(restart)...)
	if err != nil || !strings.Contains(got.Stderr, "left running") || !m.node.Running() {
		m.t.Errorf("%s without the key = %+v, %v; want an error and a running node", restart, got, err)
	}
}

// openTerminal returns the two ends of a new pseudoterminal.
func openTerminal(t *testing.T) (keyboard, terminal *os.File) {
	t.Helper()
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	number, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0)
	}
	if err == nil {
		terminal, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	return keyboard, terminal
}

// setupCommands returns the commands of the setup guide, followed by that of the key rotation. It
// checks that the translations and the READMEs have the same ones.
func setupCommands(t *testing.T) []string {
	t.Helper()
	const rotate = "ctl key rotate --new --finish"
	guide := commandsIn(t, "docs/guides/cluster-setup.md")
	if len(guide) != 6 {
		t.Fatalf("the guide has the commands %q, want 6", guide)
	}
	guide = guide[:5] // The package deploy_test runs the last one, which needs SSH.
	inReadme := slices.Concat(guide[:4], commandsIn(t, "docs/guides/notifications.md")[:2])
	for page, want := range map[string][]string{
		"docs/zh/guides/cluster-setup.md": guide, "README.md": inReadme, "docs/zh/README.md": inReadme,
		"docs/guides/security.md": {rotate}, "docs/zh/guides/security.md": {rotate},
	} {
		for _, command := range want {
			if !slices.Contains(commandsIn(t, page), command) {
				t.Errorf("%s lacks the command %q", page, command)
			}
		}
	}
	return append(guide, rotate)
}

// TestSetupGuide runs the guide's commands on four machines. The first has been standalone, and has
// a job whose credentials all nodes must be able to decrypt.
func TestSetupGuide(t *testing.T) {
	parallel(t)
	const objects = 2000
	lab := netlab.New(t, 5)
	commands := setupCommands(t)
	for i := range commands {
		commands[i] = strings.ReplaceAll(commands[i], "10.0.0.1", lab.Hosts[0].Address())
	}
	create, invite, join, status, restart, rotate := commands[0], commands[1], commands[2], commands[3], commands[4], commands[5]
	var machines []*guideMachine
	for _, h := range lab.Hosts[:4] {
		env := []string{"BRIGADE_DATA=" + filepath.Join(t.TempDir(), "data"), "BRIGADE_CONCURRENCY=2", binary.ShortLeases, "SECRET=hush"}
		machines = append(machines, &guideMachine{t: t, program: driver.Program{Path: shared.binary, Env: env, Wrap: h.Prefix()}})
	}
	first, fourth := machines[0], machines[3]

	// Writes are slow until the end, so that the job is running at every step.
	var writers sync.Map
	var fast atomic.Bool
	stores, destination := &netCluster{store: lab.Hosts[4]}, sink.New(sink.Options{})
	slow := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && !fast.Load() {
			host, _, _ := net.SplitHostPort(r.RemoteAddr)
			writers.Store(host, true)
			time.Sleep(500 * time.Millisecond)
		}
		destination.ServeHTTP(w, r)
	})
	awaitWrites := func(hosts ...*netlab.Host) {
		t.Helper()
		writers.Clear()
		for _, h := range hosts {
			eventually(t, h.Address()+" copies an object", func() bool {
				_, ok := writers.Load(h.Address())
				return ok
			})
		}
	}

	first.start("node start", "")
	for name, store := range map[string]http.Handler{"old": sink.New(sink.Options{}), "new": slow} {
		first.run("ctl remote add " + name + " --region us-east-1 --access-key any --secret-key env:SECRET --endpoint " + stores.serve(t, store))
	}
	first.run(fmt.Sprintf("ctl add old:syn%d-100 new:archive --id photos --set task.objects=20", objects))
	first.run("node stop")

	first.start(create, "")
	output.Contains(t, "the first lines", first.screen.String(), "http://127.0.0.1:7460", "brigade "+invite, "managed.key")
	first.awaitAlive(status, 1)
	for _, m := range machines[1:3] {
		m.start(join, first.run(invite))
	}
	first.awaitAlive(status, 3)
	output.Contains(t, "the invitation", first.run(invite+" --json"), `"command":"brigade `+join+`"`)

	fourth.start(join, machines[1].run(invite))
	awaitWrites(lab.Hosts[3])
	first.awaitAlive(status, 4)
	eventually(t, "the key is rotated", func() bool { // On a busy machine, a node may be suspect for a moment.
		_, err := first.program.Output(t.Context(), strings.Fields(rotate)...)
		if err != nil {
			t.Log(err)
		}
		return err == nil
	})
	fourth.checkRestartIsRefused(restart)
	for _, m := range machines {
		m.run(restart)
	}
	fourth.awaitAlive(status, 4)
	awaitWrites(lab.Hosts[:4]...)

	fast.Store(true)
	eventually(t, "the job succeeds", func() bool {
		var job client.Job
		return json.Unmarshal([]byte(fourth.run("ctl status photos --json")), &job) == nil && job.State == fsm.Succeeded
	})
	if got := len(destination.Received("archive")); got != objects {
		t.Errorf("the destination has %d objects, want %d", got, objects)
	}
}
