//go:build integration && linux

package gate

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/servers"
)

// scenario describes one switch under load.
type scenario struct {
	versions  bool   // the bucket has versioning
	fourNodes bool   // the gate spreads requests over the four nodes of the old server
	nginx     bool   // nginx is in front of HAProxy
	clustered bool   // the command is ctl cutover instead of migrate
	users     bool   // the job also carries the users
	deadline  string // for --switch-deadline; "" means one that a busy machine meets
	faults    faults
}

// faults holds the action for the first time that each breakpoint is reached.
type faults map[string]func(*trial)

// trial is a scenario that is being played.
type trial struct {
	scenario
	t                    *testing.T
	oldServer, newServer *servers.S3Server
	gate                 *Gate
	events               *eventProxy
	clients              *clients
	brigade              driver.Program
	cluster              *cluster // nil unless the scenario is clustered

	command       *driver.Process
	commandKilled bool
	restartGate   <-chan time.Time // fires when a killed HAProxy is due to restart
	// HAProxy was down between these times of the clients' clock. Both are zero if it was not killed.
	outageStart, outageEnd time.Duration

	reached  map[string]time.Time // the last time of each breakpoint
	attempts int                  // the number of times that hold-uploads ran
	switched bool                 // the step switch has succeeded
}

// startSuccessor starts a MinIO server that has the root keys of another one.
func startSuccessor(t *testing.T, old *servers.S3Server) *servers.S3Server {
	t.Helper()
	server, err := servers.RunMinIO(t.TempDir(), old.AccessKey, old.SecretKey)
	must(t, err)
	t.Cleanup(func() { server.Stop() })
	return server
}

// newTrial starts the servers and the gate.
func newTrial(t *testing.T, s scenario) *trial {
	t.Helper()
	r := &trial{scenario: s, t: t, reached: map[string]time.Time{}}
	options := Options{Nginx: s.nginx}
	if s.fourNodes {
		nodes := servers.StartDistributedMinIO(t)
		r.oldServer, options.OldNodes = nodes[0], []string{nodes[1].URL, nodes[2].URL, nodes[3].URL}
	} else {
		r.oldServer = servers.StartMinIO(t)
	}
	r.newServer = startSuccessor(t, r.oldServer)
	kind := account.Unversioned
	if s.versions {
		kind = account.Enabled
	}
	must(t, account.New(r.oldServer).CreateBucket(t.Context(), bucket, kind))
	options.Old, options.New = r.oldServer.URL, r.newServer.URL
	r.gate, r.events = Start(t, options), startEventProxy(t, r.oldServer.URL)
	home := t.TempDir()
	r.brigade = driver.Program{Path: brigadePath, Dir: home, Env: environment(home, r.oldServer)}
	return r
}

// environment returns the variables for commands that keep their files in home.
func environment(home string, keys *servers.S3Server) []string {
	return []string{
		"HOME=" + home, "XDG_CONFIG_HOME=" + home + "/config", "XDG_STATE_HOME=" + home + "/state",
		"ACCESS_KEY=" + keys.AccessKey, "SECRET_KEY=" + keys.SecretKey,
	}
}

func addRemote(name, url string) []string {
	return []string{"remote", "add", name, "--endpoint", url, "--access-key", "env:ACCESS_KEY", "--secret-key", "env:SECRET_KEY"}
}

func (r *trial) run(args ...string) {
	r.t.Helper()
	_, err := r.brigade.Output(r.t.Context(), args...)
	must(r.t, err)
}

// prepareJob returns the arguments of the command that accepts --switch-with.
func (r *trial) prepareJob() []string {
	addOld, addNew := addRemote("old", r.events.url), addRemote("new", r.newServer.URL)
	if !r.clustered {
		r.run(addOld...)
		r.run(addNew...)
		return []string{"migrate", "old:", "new:", fmt.Sprint("--users=", r.users), "--watch"}
	}
	r.cluster = startCluster(r.t, r.brigade)
	follower := (r.cluster.leader() + 1) % 3
	r.run(r.cluster.ctl(follower, addOld...)...)
	r.run(r.cluster.ctl(follower, addNew...)...)
	r.run(r.cluster.ctl(follower, "add", "old:", "new:", "--id", "server", "--watch", "--yes",
		"--set", "preset=migrate", "--set", fmt.Sprint("migration.users=", r.users))...)
	return r.cluster.ctl(follower, "cutover", "server")
}

// play starts the clients, runs the command and returns its exit code. It repeats the command only
// if a fault has killed it.
func (r *trial) play() int {
	t := r.t
	program, breakpoints := withBreakpoints(t, r.gate.Program)
	r.clients = startClients(t, r.gate.URL, r.oldServer)
	r.clients.waitForWrites(t, 2*writers)
	args := slices.Concat(r.prepareJob(),
		[]string{"--switch-with", program, "--switch-deadline", cmp.Or(r.deadline, "2m"), "--yes", "-o", "report.html"})
	log := filepath.Join(r.brigade.Dir, "command.log")
	t.Cleanup(func() {
		r.command.Kill()
		output, _ := os.ReadFile(log)
		t.Logf("the command printed:\n%s", output)
	})
	for {
		r.command, r.commandKilled = startGroup(t, log, r.brigade.Command(t.Context(), args...)), false
		r.supervise(breakpoints)
		if !r.commandKilled {
			return r.command.State().ExitCode()
		}
	}
}

// supervise returns when the command has exited and HAProxy is running.
func (r *trial) supervise(breakpoints <-chan breakpoint) {
	exited := r.command.Done()
	for exited != nil || r.restartGate != nil {
		select {
		case b := <-breakpoints:
			r.visit(b)
			b.resume <- !r.commandKilled
		case <-r.restartGate:
			r.gate.Restart(r.t)
			r.restartGate, r.outageEnd = nil, r.clients.now()
		case <-exited:
			exited = nil
		case <-time.After(4 * timeout):
			r.t.Fatal("timed out waiting for the command")
		}
	}
}

func (r *trial) visit(b breakpoint) {
	r.t.Logf("%.3fs: %s %s", b.time.Sub(r.clients.started).Seconds(), b.name, b.code)
	first := r.reached[b.name].IsZero()
	r.reached[b.name] = b.time
	switch b.name {
	case "before hold-uploads":
		r.attempts++
		r.clients.fast.Store(true)
		if r.restartGate == nil {
			r.clients.waitForWrites(r.t, 2*writers)
		}
	case "after switch":
		r.switched = r.switched || b.code == "0"
	case "after release":
		if r.switched {
			r.clients.readAll(r.t.Context()) // before the final comparison can repair anything
		}
		r.clients.fast.Store(false)
	}
	if fault := r.faults[b.name]; fault != nil && first {
		fault(r)
	}
}

// verify plays the scenario and checks its outcome.
func (r *trial) verify() {
	t := r.t
	if code := r.play(); code != 0 {
		t.Errorf("the command exited with %d, want 0", code)
	}
	if upstream, hold := r.gate.Status(t); upstream != "new" || hold != "none" {
		t.Fatalf("the gate has upstream=%s hold=%s, want new and none", upstream, hold)
	}
	for name := range r.faults {
		if r.reached[name].IsZero() {
			t.Errorf("the breakpoint %q was never reached", name)
		}
	}
	r.clients.waitForWrites(t, writers)
	r.clients.stop()
	r.clients.readAll(t.Context())

	h := r.clients.history()
	failed := 0
	for _, o := range h {
		if o.failure == "" {
			continue
		}
		failed++
		if o.end < r.outageStart || o.start > r.outageEnd {
			t.Errorf("an operation failed while HAProxy was running: %v", o)
		}
	}
	for _, violation := range h.violations() {
		t.Error(violation)
	}
	r.verifyContent(h.byKey())
	r.run("verify-report", "report.html")
	t.Logf("%d operations, %d acknowledged writes, %d failures, %d attempts", len(h), r.clients.writes.Load(), failed, r.attempts)
}

// verifyContent checks that the new server has only the clients' keys, with all their versions.
func (r *trial) verifyContent(keys map[string]history) {
	content, err := account.New(r.newServer).ReadBucket(r.t.Context(), bucket)
	must(r.t, err)
	for key := range content.Keys {
		if keys[key] == nil {
			r.t.Errorf("the new server has %s, which no client wrote", key)
		}
	}
	if !r.versions {
		return
	}
	for key, operations := range keys {
		var versions []string
		for _, version := range content.Keys[key] {
			versions = append(versions, version.SHA256)
		}
		if !operations.explains(versions) {
			r.t.Errorf("%s has the versions %v, want those of: %v", key, content.Keys[key], operations)
		}
	}
}
