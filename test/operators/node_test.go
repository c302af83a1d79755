//go:build integration

package operators

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/driver"
)

// killInterval is the minimum time between two kills, which lets cutovers finish.
const killInterval = 30 * time.Second

// node is the process that all running sequences share. It is safe for concurrent use.
type node struct {
	dir     string // holds the node's data and log, and the directories of the sequences
	program driver.Program
	ports   driver.Ports
	api     *client.Client
	polls   *http.Client // sends long polls, which api does not support
	bearer  string
	kills   atomic.Int64

	// up is locked for writing during a restart, and for reading during a request that changes state.
	// A kill therefore never leaves the outcome of a request unknown.
	up       sync.RWMutex
	process  *driver.Process
	lastKill time.Time
}

// startNode starts a node with some more variables in its environment.
func startNode(t *testing.T, dir string, more ...string) *node {
	ports, err := driver.ReservePorts()
	must(t, err)
	env := []string{
		"HOME=" + dir, "XDG_STATE_HOME=" + dir, "XDG_CONFIG_HOME=" + dir,
		"AWS_CA_BUNDLE=", "GOGC=400", // Both save CPU time.
	}
	n := &node{
		dir: dir, ports: ports, program: driver.Program{Path: programPath, Dir: dir, Env: append(env, more...)},
		polls: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64}, Timeout: timeout},
	}
	t.Cleanup(func() {
		if !n.process.Running() {
			t.Errorf("the node exited by itself:\n%s", n.logTail())
		}
		n.process.Kill()
	})
	must(t, n.start())
	token, err := client.ReadToken(client.LocalTokenFile(n.data()))
	must(t, err)
	n.api, err = client.NewClient(ports.Addr(), token)
	must(t, err)
	return n
}

func (n *node) data() string { return filepath.Join(n.dir, "node") }

func (n *node) logTail() string {
	text, err := os.ReadFile(n.data() + ".log")
	if err != nil {
		return err.Error()
	}
	return string(text[max(0, len(text)-8000):])
}

// start starts the process, and waits until it is the leader.
func (n *node) start() (err error) {
	args := append(n.ports.NodeArgs(n.data()), "--name", "only", "--label", "site=here", "--log-level", "warn")
	n.process, err = driver.StartLogged(n.program.Command(context.Background(), args...), n.data()+".log")
	if err != nil {
		return err
	}
	for began := time.Now(); n.process.Running() && time.Since(began) < timeout; time.Sleep(100 * time.Millisecond) {
		if err = n.get("/readyz", nil); err == nil {
			break
		}
	}
	if err != nil {
		return fmt.Errorf("start the node: %w\n%s", err, n.logTail())
	}
	if n.bearer != "" {
		return nil
	}
	token, err := os.ReadFile(client.LocalTokenFile(n.data()))
	n.bearer = strings.TrimSpace(string(token))
	return err
}

// restart kills the node and starts it again, unless that was done recently.
func (n *node) restart() (killed bool, err error) {
	n.up.Lock()
	defer n.up.Unlock()
	if time.Since(n.lastKill) < killInterval {
		return false, nil
	}
	if !n.process.Running() {
		return false, errors.New("the node exited by itself")
	}
	n.kills.Add(1)
	n.process.Kill()
	n.api.Close()
	err = n.start()
	n.lastKill = time.Now()
	return true, err
}

// get decodes the response to a GET request into doc, unless doc is nil.
func (n *node) get(path string, doc any) error {
	r, err := http.NewRequest(http.MethodGet, "http://"+n.ports.Addr()+path, nil)
	if err != nil {
		return err
	}
	if doc != nil {
		r.Header.Set("Authorization", "Bearer "+n.bearer)
	}
	resp, err := n.polls.Do(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("GET %s: %s", path, resp.Status)
	}
	if doc == nil {
		return nil
	}
	return json.NewDecoder(resp.Body).Decode(doc)
}

// status returns a job's current status, or nil if it is unavailable. If previous is not nil, status
// first waits for up to two seconds until the job differs from it.
func (n *node) status(id string, previous *client.Job) *client.Job {
	path := "/v1/jobs/" + id
	if previous != nil {
		path += fmt.Sprintf("?index=%d&wait=2s", previous.Index)
	}
	n.up.RLock()
	kills := n.kills.Load()
	n.up.RUnlock()
	var status client.Job
	if err := n.get(path, &status); err != nil || status.Stale || n.kills.Load() != kills {
		return nil
	}
	return &status
}

// ctl runs a command with --json, and kills it after limit. It returns the last status that the
// command printed if the exit code is 0, and otherwise an error.
func (n *node) ctl(limit time.Duration, args ...string) (*client.Job, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	program := n.program
	program.Env = append([]string{"GOMAXPROCS=1"}, program.Env...) // starts with less CPU time
	result, err := program.Run(ctx, append([]string{"ctl", "--data", n.data(), "--json"}, args...)...)
	if err != nil {
		return nil, err
	}
	if result.Code != 0 {
		text := strings.TrimSpace(result.Stderr)
		return nil, fmt.Errorf("exit code %d: %s", result.Code, text[strings.LastIndex(text, "\n")+1:])
	}
	for documents := json.NewDecoder(strings.NewReader(result.Stdout)); ; {
		var status client.Job
		if err := documents.Decode(&status); err != nil {
			return nil, fmt.Errorf("%w: %w in %q", errNoStatus, err, result.Stdout)
		}
		if !documents.More() {
			return &status, nil
		}
	}
}

var errNoStatus = errors.New("exit code 0 without a status")
