//go:build integration && linux

package stories_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/ports"
)

// addFlags holds the flags that make "ctl add" act like each local command.
var addFlags = map[string][]string{
	"copy":    {},
	"sync":    {"--delete", "--prune-dirs"},
	"move":    {"--move"},
	"migrate": {"--set", "preset=migrate"}, // ctl add has no flag for this
}

// nodeHost runs each line as a job of a standalone node, which starts when it is first needed.
type nodeHost struct {
	s         *story
	startArgs []string  // nil until the node's first start
	process   *exec.Cmd // nil while the node is stopped
	log       strings.Builder
	jobs      map[string]*nodeJob
}

// nodeJob is a line that has been submitted.
type nodeJob struct {
	endedPass int  // the number of the last pass that has ended, or 0
	running   bool // a pass has started, and the story has not seen its end
}

func newNodeHost(s *story) host {
	return &nodeHost{s: s, jobs: map[string]*nodeJob{}}
}

func (h *nodeHost) ctl(args ...string) result {
	if h.startArgs == nil {
		h.setUp()
	}
	if h.process == nil {
		h.startNode()
	}
	return h.s.brigade(append([]string{"ctl"}, args...)...)
}

func (h *nodeHost) setUp() {
	h.startArgs = []string{"node", "start", "--http", h.s.Getenv("BRIGADE_ADDR")}
	for _, flag := range []string{"--peer-port", "--gossip-port"} {
		port, err := ports.Reserve()
		h.s.Check(err)
		h.startArgs = append(h.startArgs, flag, strconv.Itoa(port))
	}
	h.s.Defer(func() {
		h.stopWith(os.Kill)
		if h.s.t.Failed() {
			h.s.t.Logf("the node's log:\n%s", &h.log)
		}
	})
}

func (h *nodeHost) startNode() {
	cmd := h.s.newCommand(h.s.t.Context(), h.s.program, h.startArgs...)
	cmd.Env, cmd.Stderr = append(cmd.Env, binary.ShortLeases), &h.log
	h.s.Check(cmd.Start())
	h.process = cmd
	var last result
	eventually(func() bool {
		last = h.ctl("set", "allow_move=on")
		return last.code == 0
	})
	h.s.mustSucceed(last)
}

func (h *nodeHost) stop() { h.stopWith(syscall.SIGTERM) }

func (h *nodeHost) stopWith(signal os.Signal) {
	if h.process != nil {
		h.process.Process.Signal(signal)
		h.process.Wait()
		h.process = nil
	}
}

// startPass starts a pass, unless the node has one to resume. The output holds only warnings and errors.
func (h *nodeHost) startPass(name string) result {
	job, submitted := h.jobs[name]
	if !submitted {
		return h.submit(name)
	}
	if !job.running {
		if r := h.ctl("run", name); r.code != 0 {
			return r
		}
		job.running = true
	}
	return result{}
}

func (h *nodeHost) submit(name string) result {
	line := h.s.line(name)
	flags, supported := addFlags[line[0]]
	if !supported {
		h.s.Fatalf("a story cannot run %s on a node", line[0])
	}
	r := h.ctl(slices.Concat([]string{"add", "--id", name, "--yes"}, line[1:], flags)...)
	if r.code == 0 {
		h.jobs[name] = &nodeJob{running: true}
	}
	return r
}

func (h *nodeHost) start(name string) func() {
	h.s.mustSucceed(h.startPass(name))
	return func() { h.stopWith(os.Kill) }
}

func (h *nodeHost) run(name string) (result, bool) {
	r := h.startPass(name)
	if r.code != 0 {
		return r, false
	}
	status := h.awaitPass(name)
	if !status.Verdict.Proven {
		r.output += h.ctl("status", name).output
	}
	return r, status.Verdict.Proven
}

func (h *nodeHost) restart(name string) (result, bool) {
	h.s.mustSucceed(h.ctl("redo", name, "--yes"))
	*h.jobs[name] = nodeJob{running: true}
	return h.run(name)
}

func (h *nodeHost) awaitPass(name string) (status jobStatus) {
	job := h.jobs[name]
	ended := eventually(func() bool {
		status = jobStatus{}
		h.s.Check(json.Unmarshal([]byte(h.s.mustSucceed(h.ctl("status", name, "--json"))), &status))
		return status.Pass > job.endedPass && slices.Contains([]string{"succeeded", "failed", "paused"}, status.State)
	})
	if !ended {
		h.s.Fatalf("the pass did not end within %v:\n%s", timeout, h.ctl("status", name).output)
	}
	*job = nodeJob{endedPass: status.Pass}
	return status
}

func (h *nodeHost) finish(name string) (r result) {
	for _, step := range []string{"wait", "stopped", "switched"} {
		r = h.ctl("cutover", name, "--step", step)
		if r.code != 0 {
			break
		}
	}
	return r
}

func (h *nodeHost) forget(name string) {
	if h.jobs[name] != nil {
		h.s.mustSucceed(h.ctl("rm", name))
		delete(h.jobs, name)
	}
}

func (h *nodeHost) remote(args ...string) result {
	return h.ctl(append([]string{"remote"}, args...)...)
}
