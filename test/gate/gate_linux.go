package gate

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/ports"
)

// timeout bounds every wait. It is generous because test machines are often overloaded.
const timeout = 5 * time.Minute

// Options configures a gate.
type Options struct {
	Old, New string   // the URLs of the two servers
	OldNodes []string // the URLs of the old server's other nodes
	CAFile   string   // verifies the servers that have https URLs
	Nginx    bool     // put nginx in front of HAProxy
}

// Gate is a running HAProxy with Debian's configuration and that of deploy/haproxy. If the test runs
// as root, HAProxy uses a chroot and drops its privileges, as the service does.
type Gate struct {
	URL         string // the address for applications
	Program     string // runs haproxy-switch for this gate, and needs no environment
	BackProgram string // runs haproxy-switch-back for this gate

	dir     string
	addr    string // the address that HAProxy listens on
	haproxy *driver.Process
}

// Start starts a gate that points at the old server. It stops when the test ends.
func Start(t testing.TB, o Options) *Gate {
	t.Helper()
	needs.Tool(t, "haproxy", "haproxy")
	needs.Tool(t, "socat", "socat")
	// The path of t.TempDir can be too long for a socket.
	dir, err := os.MkdirTemp("", "gate")
	must(t, err)
	g := &Gate{dir: dir, addr: freeAddress(t)}
	t.Cleanup(func() {
		g.Kill()
		if t.Failed() {
			log, _ := os.ReadFile(g.path("log"))
			t.Logf("the gate's log:\n%s", log)
		}
		os.RemoveAll(dir)
	})
	g.URL = "http://" + g.addr
	if o.Nginx {
		g.URL = "http://" + g.startNginx(t)
	}
	g.install(t, o)
	g.Restart(t)
	return g
}

// Kill kills HAProxy's master and workers.
func (g *Gate) Kill() { killGroup(g.haproxy) }

// Restart kills HAProxy if it is running, and starts it.
func (g *Gate) Restart(t testing.TB) {
	t.Helper()
	g.Kill()
	waitFor(t, "HAProxy's workers to exit", func() bool { return !listening(g.addr) })
	g.haproxy = startGroup(t, g.path("log"), exec.Command(needs.Tool(t, "haproxy", "haproxy"),
		"-Ws", "-f", g.path("haproxy.cfg"), "-S", g.path("master.sock"), "-f", g.path("brigade-gate.cfg")))
	g.Upstream(t)
}

// Reload does what "systemctl reload haproxy" does, and waits for the new worker.
func (g *Gate) Reload(t testing.TB) {
	t.Helper()
	loads := func() int { return strings.Count(readFile(t, g.path("log")), "Loading success") }
	before := loads()
	must(t, g.haproxy.Signal(syscall.SIGUSR2))
	waitFor(t, "HAProxy to reload", func() bool { return loads() > before })
	g.Upstream(t)
}

// Upstream returns "old" or "new".
func (g *Gate) Upstream(t testing.TB) string {
	t.Helper()
	upstream, _ := g.Status(t)
	return upstream
}

// Status waits until HAProxy responds. It returns the upstream, and the requests that are held:
// "none", "uploads" or "writes".
func (g *Gate) Status(t testing.TB) (upstream, hold string) {
	t.Helper()
	waitFor(t, "the gate's status", func() bool {
		if !g.haproxy.Running() {
			t.Fatal("HAProxy is not running")
		}
		out, _ := driver.Program{Path: g.Program}.Output(context.Background(), "status")
		_, err := fmt.Sscanf(string(out), "upstream=%s hold=%s", &upstream, &hold)
		return err == nil
	})
	return upstream, hold
}

func (g *Gate) path(name string) string { return filepath.Join(g.dir, name) }

// startNginx returns the address of nginx.
func (g *Gate) startNginx(t testing.TB) string {
	t.Helper()
	addr := freeAddress(t)
	writeFile(t, g.path("nginx.conf"), g.nginxConfig(t, addr))
	nginx := startGroup(t, g.path("log"),
		exec.Command(needs.Tool(t, "nginx", "nginx-light"), "-p", g.dir, "-c", g.path("nginx.conf"), "-e", "stderr"))
	t.Cleanup(nginx.Kill)
	waitFor(t, "nginx", func() bool {
		if !nginx.Running() {
			t.Fatal("nginx is not running")
		}
		return listening(addr)
	})
	return addr
}

// startGroup starts cmd in a process group of its own, and appends its output to the file log.
func startGroup(t testing.TB, log string, cmd *exec.Cmd) *driver.Process {
	t.Helper()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	p, err := driver.StartLogged(cmd, log)
	must(t, err)
	return p
}

func killGroup(p *driver.Process) {
	if p.Running() {
		syscall.Kill(-p.PID(), syscall.SIGKILL)
		<-p.Done()
	}
}

func listening(addr string) bool {
	conn, err := net.Dial("tcp", addr)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

func freeAddress(t testing.TB) string {
	t.Helper()
	addr, err := ports.Address()
	must(t, err)
	return addr
}

func waitFor(t testing.TB, what string, done func() bool) {
	t.Helper()
	for start := time.Now(); !done(); time.Sleep(50*time.Millisecond + time.Since(start)/20) {
		if time.Since(start) > timeout {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
