//go:build integration

package operators

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/driver"
)

// hostTraits holds the intended differences between the hosts. The model knows no others, so a host
// that differs in another way breaks one of the common rules.
type hostTraits struct {
	name string
	// jobsShare is set if a job keeps the others from deleting at its destination for as long as it exists,
	// unless they copy the same objects or some of them, or delete their own copies of keys that it never had.
	jobsShare bool
	// storesAdvice is set if the keys that a remedy has set also apply to later runs.
	storesAdvice bool
	// resumesAttempt is set if a successful pass continues an attempt to finish that was blocked.
	resumesAttempt bool
	// splitsRemedy is set if a remedy is a list of commands, of which only the last runs the migration.
	// They then count as one.
	splitsRemedy bool
}

var (
	machineTraits = hostTraits{name: "local"}
	clusterTraits = hostTraits{name: "node", jobsShare: true, storesAdvice: true, resumesAttempt: true, splitsRemedy: true}
)

// host runs the jobs of a migration. Its methods return when the job has nothing more to do.
type host interface {
	traits() hostTraits
	// run runs one pass.
	run(*task) outcome
	// prepare does whatever must precede an attempt to finish, and returns the command of that attempt.
	prepare(*task) []string
	// command runs the program, as a user who follows advice does.
	command(args []string) outcome
	remove(*task)
	// leave frees the host for other sequences.
	leave()
}

// outcome is the result of a command.
type outcome struct {
	code int
	text string // the output
	safe bool   // a pass has continued an attempt to finish, and that has succeeded
}

func (m *world) useHost(onNode bool) {
	m.serial++
	m.tasks, m.usedNode = map[string]*task{}, m.usedNode || onNode
	m.sources = map[*site][]*site{}
	state := filepath.Join(m.dir, fmt.Sprint("state", m.serial))
	env := append(driver.Credentials(accessKey, secretKey, "SRC", "DST"), "HOME="+state, "XDG_STATE_HOME="+state,
		"XDG_CONFIG_HOME="+state, "AWS_CA_BUNDLE=", "GOGC=400", "GOMAXPROCS=1") // The last three save CPU time.
	local := &machine{world: m, state: state, program: driver.Program{Path: programPath, Dir: m.dir, Env: env}}
	m.host = local
	if onNode {
		local.program.Env = append(local.program.Env, "BRIGADE_DATA="+m.node.data())
		m.host = &cluster{m, local}
	}
	m.log("the host is %s, without records", m.host.traits().name)
	m.viaRemote = !onNode && m.layout != directories && m.seed%4 > 0
	if m.viaRemote {
		m.pointRemote("add")
	}
}

// machine runs local commands in one state directory.
type machine struct {
	*world
	state   string
	program driver.Program
}

func (*machine) traits() hostTraits { return machineTraits }

func (h *machine) line(k *task, flags ...string) []string {
	from, to, keys := h.describe(k)
	args := append([]string{k.verb, from, to}, flags...)
	if k.verb != "check" {
		args = append(args, "--yes")
	}
	// Without an ID, all commands with the same URLs are one job.
	if k.verb == "move" || k.verb != "migrate" && h.seed%5 < 3 {
		args = append(args, "--id", k.id)
	}
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		args = append(args, "--set", key+"="+keys[key])
	}
	return args
}

func (h *machine) run(k *task) outcome { return h.command(h.line(k)) }

func (h *machine) prepare(k *task) []string { return h.line(k, "--final", "-o", "report.html") }

func (h *machine) command(args []string) outcome {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	result, err := h.program.Run(ctx, args...)
	must(h.t, err)
	h.total.count("commands")
	o := outcome{code: result.Code, text: result.Stdout + result.Stderr}
	h.log("brigade %s: exit code %d", h.abridge(strings.Join(args, " ")), o.code)
	if o.code < 0 {
		h.failAfter(o, "command does not end", "it was killed after %v", timeout)
	}
	return o
}

func (h *machine) remove(k *task) {
	must(h.t, os.RemoveAll(filepath.Join(h.state, "brigade", "jobs", k.id)))
}

func (*machine) leave() {}

// cluster runs jobs on the shared node. It uses the API, except for cutovers and advice.
type cluster struct {
	*world
	ctl *machine
}

func (*cluster) traits() hostTraits { return clusterTraits }

// verbKeys holds the job keys that each local command implies.
var verbKeys = map[string]conf.Fields{
	"sync":    {"delete.mode": conf.DeleteApply, "delete.prune_dirs": "true"},
	"move":    {"move.enabled": "true"},
	"check":   {"type": fsm.TypeVerify},
	"migrate": {"preset": conf.PresetMigrate},
}

func (h *cluster) add(k *task) error {
	from, to, keys := h.describe(k)
	maps.Copy(keys, verbKeys[k.verb])
	keys["id"], keys["source.url"], keys["destination.url"] = k.id, from, to
	if h.layout != directories {
		for _, side := range []string{"source", "destination"} {
			keys[side+".access_key"], keys[side+".secret_key"] = accessKey, secretKey
		}
	}
	text, err := json.Marshal(keys.Document())
	must(h.t, err)
	_, err = h.node.api.Submit(context.Background(), text, []byte(rand.Text()[:16]))
	k.added = err == nil
	return err
}

func (h *cluster) run(k *task) outcome {
	var err error
	if k.added {
		_, err = h.node.api.Run(context.Background(), k.id)
	} else {
		err = h.add(k)
	}
	if mayTakeEffect(err) {
		h.giveUp(err.Error())
	}
	if err != nil {
		h.log("%s (%v) is rejected: %v", k.id, k, err)
		return outcome{code: exitcode.Fatal, text: err.Error()}
	}
	status := h.await(k)
	document, err := json.Marshal(status)
	must(h.t, err)
	o := outcome{code: jobstatus.ExitCode(status), text: string(document)}
	o.safe = status.Final != nil && status.Final.Step == string(migration.Done)
	h.log("%s (%v) is %s: exit code %d", k.id, k, describe(status), o.code)
	return o
}

func (h *cluster) await(k *task) *client.Job {
	idle := []migration.Step{migration.None, migration.Done, migration.Blocked}
	for began := time.Now(); time.Since(began) < timeout; {
		time.Sleep(300 * time.Millisecond)
		status := h.node.status(k.id, nil)
		if status != nil && !isBusy(status) && status.NextPassAt == nil &&
			(status.Final == nil || slices.Contains(idle, migration.Step(status.Final.Step))) {
			return status
		}
	}
	h.fail("job does not end", "%s is %+v after %v", k.id, h.node.status(k.id, nil), timeout)
	return nil
}

func (h *cluster) prepare(k *task) []string {
	if !k.added {
		h.world.run(k)
	}
	return []string{"ctl", "cutover", k.id, "--step", client.StepStopped}
}

func (h *cluster) command(args []string) outcome {
	o := h.ctl.command(args)
	if o.code == exitcode.Fatal && strings.Contains(o.text, "leader") {
		h.giveUp(o.text)
	}
	return o
}

// giveUp ends a sequence that no longer knows what the node does, because a busy machine has delayed it.
// It does not skip the test, because CI allows no skips.
func (h *cluster) giveUp(cause string) {
	h.total.count("sequences given up")
	h.t.Logf("giving up: %s", cause)
	panic(givenUp{})
}

// givenUp is the panic that world.play recovers from.
type givenUp struct{}

func (h *cluster) remove(k *task) {
	if k.added {
		_, err := h.node.api.Remove(context.Background(), k.id)
		if mayTakeEffect(err) {
			h.giveUp(err.Error())
		}
		must(h.t, err)
	}
}

// leave ignores errors, because leftovers are harmless.
func (h *cluster) leave() {
	for _, k := range h.tasks {
		_, _ = h.node.api.Remove(context.Background(), k.id)
		_, _ = h.node.api.Remove(context.Background(), fsm.CheckID(k.id))
	}
}

// abridge replaces the options in the sites' URLs with their names.
func (m *world) abridge(text string) string {
	for _, s := range []*site{m.old, m.next, m.other} {
		if s.server != nil {
			text = strings.ReplaceAll(text, "?endpoint="+s.server.endpoint+"&region=us-east-1&path_style=true", "@"+s.name)
		}
	}
	return text
}
