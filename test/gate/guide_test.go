//go:build integration && nightly && linux

package gate

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/servers"
)

// guideCommands returns the lines of a page's sh blocks.
func guideCommands(t *testing.T, page string) (lines []string) {
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)\n```").FindAllStringSubmatch(readFile(t, page), -1) {
		lines = append(lines, strings.Split(block[1], "\n")...)
	}
	return lines
}

// TestGuide follows the guide at the real paths, in a mount namespace, while the clients write.
// Commands without sudo run as an ordinary user.
func TestGuide(t *testing.T) {
	needs.Root(t, "HAProxy's service uses a chroot")
	needs.Tool(t, "haproxy", "haproxy")
	needs.Tool(t, "socat", "socat")
	lines := guideCommands(t, "../../docs/guides/switch-live.md")
	if chinese := guideCommands(t, "../../docs/zh/guides/switch-live.md"); !slices.Equal(chinese, lines) {
		t.Errorf("the Chinese guide has the commands %q, want %q", chinese, lines)
	}
	needs.WithMounts(t, func(t *testing.T) {
		m := newMachine(t)
		for _, line := range lines {
			m.follow(line)
		}
		if want := []string{"new", "old"}; !slices.Equal(m.upstreams, want) {
			t.Errorf("the switches led to %q, want %q", m.upstreams, want)
		}
		if listening(m.addr) {
			t.Error("the gate is still listening after its removal")
		}
	})
}

// machine is the Debian machine of the guide's reader.
type machine struct {
	t                    *testing.T
	oldServer, newServer *servers.S3Server
	addr                 string // the address of the gate
	groups               string // the option of setpriv that gives the reader's groups
	service              *driver.Process
	clients              *clients // nil before the first switch
	upstreams            []string // the server that responded after each switch
}

const (
	readerHome = "/run/reader"
	packageDir = "/run/package" // replaces /usr/share/brigade
)

func newMachine(t *testing.T) *machine {
	m := &machine{t: t, oldServer: servers.StartMinIO(t), addr: freeAddress(t), groups: "--clear-groups"}
	m.newServer = startSuccessor(t, m.oldServer)
	must(t, account.New(m.oldServer).CreateBucket(t.Context(), bucket, account.Unversioned))
	must(t, syscall.Mount("tmpfs", "/run", "tmpfs", 0, "mode=755"))
	must(t, os.Mkdir(readerHome, 0o755))
	m.shell(nil, fmt.Sprintf(`chown nobody .
for dir in /etc/haproxy /etc/default /var/lib/haproxy; do cp -a $dir /run/${dir//\//_}; mount --bind /run/${dir//\//_} $dir; done
sed -i 's|log /dev/log|log stderr|' /etc/haproxy/haproxy.cfg
mkdir /run/haproxy %[1]s
cp -r '%[2]s' %[1]s/haproxy
cp '%[3]s' %[1]s/brigade`, packageDir, shipped(t, ""), brigadePath))
	t.Cleanup(func() { killGroup(m.service) })
	m.asReader("brigade " + strings.Join(addRemote("old", m.oldServer.URL), " "))
	m.asReader("brigade " + strings.Join(addRemote("new", m.newServer.URL), " "))
	return m
}

func (m *machine) shell(wrap []string, script string) {
	m.t.Helper()
	env := append(environment(readerHome, m.oldServer), "PATH="+packageDir+":/usr/sbin:/usr/bin:/bin", "TMPDIR="+readerHome)
	_, err := driver.Program{Path: "bash", Dir: readerHome, Env: env, Wrap: wrap}.Output(m.t.Context(), "-ec", script)
	must(m.t, err)
}

func (m *machine) asReader(line string) {
	m.t.Helper()
	m.shell([]string{"setpriv", "--reuid=nobody", "--regid=nogroup", m.groups}, line)
}

// follow runs a line. It emulates the editor, and the commands that would change the real machine.
func (m *machine) follow(line string) {
	line = strings.ReplaceAll(line, "/usr/share/brigade", packageDir)
	words := strings.Fields(line)
	switch {
	case strings.HasPrefix(line, "sudo apt-get install "):
		m.shell(nil, "dpkg --status "+strings.Join(words[3:], " "))
	case strings.HasPrefix(line, "sudo adduser "):
		group, err := user.LookupGroup(words[3])
		must(m.t, err)
		m.groups = "--groups=" + group.Gid
	case words[0] == "sudoedit":
		writeFile(m.t, words[1], strings.NewReplacer(shippedAddress, m.addr,
			"old.example.com:9000", strings.TrimPrefix(m.oldServer.URL, "http://"),
			"new.example.com:9000", strings.TrimPrefix(m.newServer.URL, "http://")).Replace(readFile(m.t, words[1])))
	case line == "sudo systemctl restart haproxy":
		m.restartService()
	case slices.Contains(words, "sudo"):
		m.shell(nil, strings.ReplaceAll(line, "sudo ", ""))
	case slices.Contains(words, "--switch-with"):
		m.switchUnderLoad(line + " --yes --switch-deadline 2m")
	default:
		m.asReader(line)
	}
}

// restartService runs the command line of Debian's unit, with the unit's variables. Like systemctl, it
// returns when HAProxy reports that it is ready. Its log says so earlier, before it reopens its master socket.
func (m *machine) restartService() {
	if m.service != nil {
		_, err := m.service.Stop(syscall.SIGTERM, timeout)
		must(m.t, err)
	}
	unit := readFile(m.t, "/lib/systemd/system/haproxy.service")
	script := replace(m.t, unit, `(?s).*\nEnvironment=(.*?)\nExecStart=(.*?)\n.*`, "export $1; . /etc/default/haproxy; exec $2")
	log := m.t.TempDir() + "/log"
	const notifySocket = "/run/notify"
	notifications, err := net.ListenPacket("unixgram", notifySocket)
	must(m.t, err)
	defer os.Remove(notifySocket)
	defer notifications.Close()
	m.service = startGroup(m.t, log, exec.Command("env", "NOTIFY_SOCKET="+notifySocket, "bash", "-ec", script))
	waitFor(m.t, "HAProxy", func() bool {
		if !m.service.Running() {
			m.t.Fatalf("HAProxy exited: %s", readFile(m.t, log))
		}
		must(m.t, notifications.SetReadDeadline(time.Now().Add(time.Second)))
		message := make([]byte, 1024)
		n, _, err := notifications.ReadFrom(message)
		return err == nil && strings.Contains(string(message[:n]), "READY=1")
	})
}

func (m *machine) switchUnderLoad(line string) {
	if m.clients == nil {
		m.clients = startClients(m.t, "http://"+m.addr, m.oldServer)
	}
	m.clients.waitForWrites(m.t, 2*writers)
	m.asReader(line)
	if len(m.upstreams) > 0 {
		m.clients.stop()
	}
	m.clients.readAll(m.t.Context())
	h := m.clients.history()
	m.upstreams = append(m.upstreams, h[len(h)-1].server)
	if len(m.upstreams) == 1 {
		return // The history lacks the writes in progress until the clients stop.
	}
	for key, operations := range h.byKey() {
		failed := slices.ContainsFunc(operations, func(o operation) bool { return o.failure != "" })
		if failed || !operations.isLinearizable() {
			m.t.Errorf("%s has a failure, a stale read or a lost write: %v", key, operations)
		}
	}
}
