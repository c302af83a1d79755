package deploy

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	_ "embed" // for host.sh
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/deploy/sshhost"
)

//go:embed host.sh
var hostScript string

// shell runs commands on a machine, either over SSH or locally.
type shell interface {
	Run(ctx context.Context, stdin io.Reader, words ...string) (string, error)
}

// layout describes how Brigade is installed on a machine.
type layout struct {
	service bool // the node runs as a systemd service
	sudo    bool // commands must be run with sudo

	folder                     string // directory of the configuration and the key
	program, config, key, data string
	logs                       string // log directory, or "-" if the node runs as a service
}

const unitFile = "/etc/systemd/system/brigade.service"

// host is a machine that runs a node, or is about to.
type host struct {
	name    string    // as written in the host list
	address string    // address at which the other machines reach it
	login   conf.Host // user, host and port for SSH
	shell
	layout

	system, processor string // GOOS and GOARCH values

	machineID  string // identifies the machine under any of its names; "" if unavailable
	nodeID     string // ID of the node whose state is in the data directory; "" for none
	standalone bool   // the existing node has never had a cluster key
	running    bool
	leaderless bool // no node is running, or it knows no leader

	// onNoLeader is called each time that awaitReady finds the node running without a leader. It may
	// be nil.
	onNoLeader func(*client.Machines)
}

// script runs a subcommand of host.sh on the host and returns its output.
func (h *host) script(ctx context.Context, stdin io.Reader, verb string, words ...string) (string, error) {
	line := append([]string{"sh", "-c", hostScript, "brigade", verb}, words...)
	if h.sudo {
		line = append([]string{"sudo", "-n"}, line...)
	}
	text, err := h.Run(ctx, stdin, line...)
	return strings.TrimRight(text, "\n"), err
}

// detectLayout determines the host's platform and installation paths. With root access or
// passwordless sudo, it uses the same paths as the system packages. Otherwise it uses the user's
// home directory.
func (h *host) detectLayout(ctx context.Context) error {
	text, err := h.script(ctx, nil, "look")
	if err != nil {
		return err
	}
	words := strings.SplitN(text, "\n", 6)
	if len(words) < 6 {
		return fmt.Errorf("unexpected output from the host's shell: %q", text)
	}
	h.system, h.processor = strings.ToLower(words[0]), goArch(words[1])
	h.sudo = words[3] == "sudo"
	if words[2] == "0" || h.sudo {
		h.layout = layout{
			service: words[4] == "systemd", sudo: h.sudo, folder: "/etc/brigade", program: "/usr/local/bin/brigade", config: "/etc/brigade/node.yaml",
			key: "/etc/brigade/cluster.key", data: "/var/lib/brigade", logs: "/var/log/brigade",
		}
		if h.service {
			h.logs = "-"
		}
		return nil
	}
	home := path.Join(words[5], "brigade")
	h.layout = layout{
		folder: home, program: path.Join(home, "brigade"), config: path.Join(home, "node.yaml"), key: path.Join(home, "cluster.key"),
		data: path.Join(words[5], ".local", "state", "brigade", "node"), logs: home,
	}
	return nil
}

// goArch converts an architecture name from uname to its GOARCH value.
func goArch(machine string) string {
	switch machine {
	case "x86_64", "amd64":
		return "amd64"
	case "aarch64", "arm64":
		return "arm64"
	}
	return machine
}

// inspect determines whether the host has a node, and whether that node is running.
func (h *host) inspect(ctx context.Context) error {
	text, err := h.script(ctx, nil, "read", path.Join(h.data, cluster.StateFile))
	if err != nil {
		return fmt.Errorf("check for a node in %s: %w", h.data, err)
	}
	var own struct{ ID string }
	if text != "" && json.Unmarshal([]byte(text), &own) != nil {
		own.ID = "unreadable" // The node will report the problem when it starts.
	}
	h.nodeID = own.ID
	if h.nodeID != "" {
		known, err := h.script(ctx, nil, "sum", path.Join(h.data, cluster.KeysFile))
		if err != nil {
			return fmt.Errorf("check for a node in %s: %w", h.data, err)
		}
		h.standalone = known == ""
	}
	status, err := h.clusterStatus(ctx)
	h.running = err == nil && status != nil
	h.leaderless = !h.running || status.Leader == "" || status.Stale
	return ignoreExitStatus(err)
}

// ignoreExitStatus returns nil if err is only a command's non-zero exit status, and err otherwise.
func ignoreExitStatus(err error) error {
	if _, ok := errors.AsType[*sshhost.ExitError](err); ok {
		return nil
	}
	return err
}

// clusterStatus returns the cluster's nodes as seen by the host's node, or nil if no node is
// running.
func (h *host) clusterStatus(ctx context.Context) (*client.Machines, error) {
	text, err := h.script(ctx, nil, "status", h.program, h.data)
	if err != nil || text == "" {
		return nil, err
	}
	m := &client.Machines{}
	if err := json.Unmarshal([]byte(text), m); err != nil {
		return nil, fmt.Errorf("parse the node's status: %w", err)
	}
	return m, nil
}

// file describes a file to install on a host.
type file struct {
	path, mode string
	owner      string // "" means the installing user
	sum        string // hex-encoded SHA-256
	size       int64
	open       func() (io.ReadCloser, error)
	timeFrom   string // file to copy the modification time from; "" means now
}

func textFile(path, mode string, text []byte) file {
	sum := sha256.Sum256(text)
	return file{path: path, mode: mode, sum: hex.EncodeToString(sum[:]), size: int64(len(text)), open: func() (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(text)), nil
	}}
}

// hasFile reports whether the file exists on the host with the expected checksum.
func (h *host) hasFile(ctx context.Context, f file) (bool, error) {
	text, err := h.script(ctx, nil, "sum", f.path)
	return err == nil && strings.HasPrefix(text, f.sum), ignoreExitStatus(err)
}

// putFile atomically creates or replaces a file on the host.
func (h *host) putFile(ctx context.Context, f file) error {
	content, err := f.open()
	if err != nil {
		return fmt.Errorf("read the content for %s: %w", f.path, err)
	}
	defer content.Close()
	if _, err = h.script(ctx, content, "put", f.path, strconv.FormatInt(f.size, 10), f.mode, cmp.Or(f.owner, "-"), cmp.Or(f.timeFrom, "-")); err != nil {
		return fmt.Errorf("write %s: %w", f.path, err)
	}
	return nil
}
