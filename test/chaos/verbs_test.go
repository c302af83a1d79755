//go:build integration && linux

package chaos_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

const (
	rivals      = 3  // operators who give orders about the same job at once
	verbsPerJob = 30 // then they turn to another job: checking takes time exponential in a history's length
)

// verb is an order about a job. Priorities are unique within a job's history, and so tell its descriptions apart.
type verb struct {
	name     string
	from, to int // the priority that an edit has read; the one that it or an add writes
}

// unanswered stands for the status of a request that may or may not have arrived.
const unanswered = 0

// jobModel is what verbs alone decide about a job. It also starts, ends and pauses by itself, but only a verb ends a pause.
type jobModel struct {
	priority int  // 0 while there is no such job
	paused   bool // for certain
}

// step reports whether a single server in this state could answer a verb with this status, and returns its next state.
func (m jobModel) step(v verb, status int) (bool, jobModel) {
	refusal := 0
	switch {
	case v.name == "add" && m.priority != 0:
		refusal = http.StatusConflict
	case v.name != "add" && m.priority == 0:
		refusal = http.StatusNotFound
	case v.name == "edit" && v.from != m.priority:
		refusal = http.StatusPreconditionFailed
	case v.name != "add" && v.name != "edit" && !m.paused && status == http.StatusConflict: // it may be running, or over
		refusal = status
	}
	if refusal != 0 {
		return status == refusal || status == unanswered, m
	}
	switch v.name {
	case "add", "edit":
		m.priority = v.to
	case "rm":
		m = jobModel{}
	default: // redo is asked to leave the job paused
		m.paused = v.name != "continue"
	}
	return status/100 == 2 || status == unanswered, m
}

func linearizable(history []porcupine.Operation) bool {
	return porcupine.CheckOperations(porcupine.Model{
		Init: func() any { return jobModel{} },
		Step: func(m, v, status any) (bool, any) { return m.(jobModel).step(v.(verb), status.(int)) },
	}, history)
}

// contest is the history of verbs that rival operators send to nodes of their choice.
type contest struct {
	*world
	sent atomic.Int64

	mu        sync.Mutex
	histories map[string][]porcupine.Operation // by job
}

// compete sends verbs until everything is healed.
func (c *contest) compete(ctx context.Context, r *rand.Rand) error {
	for !c.healed() && tick.Sleep(ctx, time.Duration(r.Int64N(int64(4*time.Second)))) {
		n := int(c.sent.Add(1) - 1)
		v := verb{name: pick(r, "add", "add", "edit", "edit", "edit", "pause", "continue", "redo", "rm"), to: 1 + n%verbsPerJob}
		if err := c.send(ctx, r, fmt.Sprint("contested", n/verbsPerJob), v); err != nil {
			return err
		}
	}
	return nil
}

// send repeats a verb under one idempotency key until a node does or refuses it.
func (c *contest) send(ctx context.Context, r *rand.Rand, id string, v verb) error {
	req := request{method: http.MethodPost, path: "/v1/jobs/" + id, key: newKey()}
	switch description := c.emptyJob(id, "priority", v.to); v.name {
	case "add":
		req.path, req.body = "/v1/jobs", description
	case "edit":
		req.method, req.path, req.body = http.MethodPut, req.path+"/spec", description
		v.from, req.revision = c.read(ctx, r, id)
	case "rm":
		req.method = http.MethodDelete
	default:
		req.path, req.body = req.path+"/"+v.name, []byte(`{"paused": true}`)
	}
	op, attempts, status := porcupine.Operation{Input: v, Call: int64(time.Since(c.began))}, 0, 0
	err := c.ask(ctx, r, v.name+" is answered", func(ctx context.Context, node *caller) (_ bool, err error) {
		attempts++
		status, err = node.do(ctx, req)
		return err == nil || status == http.StatusNotFound || status == http.StatusConflict || status == http.StatusPreconditionFailed, err
	})
	if err != nil {
		return err
	}
	op.Output, op.Return = status, int64(time.Since(c.began))
	ops := []porcupine.Operation{op}
	switch op.Output = unanswered; {
	case status/100 != 2 && attempts > 1: // a refusal does not use the key up, and an earlier attempt may still arrive
		op.Return = math.MaxInt64
		ops = append(ops, op)
	case status == http.StatusNotFound && v.name != "rm": // done, perhaps, and the job removed before the answer could show it
		ops = append(ops, op)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.histories[id] = append(c.histories[id], ops...)
	return nil
}

// read returns the priority and revision of a job as some node has it, else ones that no job has. Reads may be stale, and are not judged.
func (c *contest) read(ctx context.Context, r *rand.Rand, id string) (priority int, revision string) {
	var spec struct{ Priority int }
	_, err := c.askOne(ctx, c.anyNode(r), func(ctx context.Context, node *caller) (_ bool, err error) {
		var text []byte
		if text, revision, err = node.Description(ctx, id); err != nil {
			return false, err
		}
		return true, json.Unmarshal(text, &spec)
	})
	if err != nil {
		return -1, `"none"`
	}
	return spec.Priority, revision
}

// judge edits every job once more, which shows what the healed cluster has kept, and checks the histories.
func (c *contest) judge(t *testing.T) {
	t.Helper()
	r := c.random("last edits")
	for id := range c.histories {
		must(t, c.send(t.Context(), r, id, verb{name: "edit", to: verbsPerJob + 1}))
		if linearizable(c.histories[id]) {
			continue
		}
		var b strings.Builder
		for _, op := range c.histories[id] {
			fmt.Fprintf(&b, "\n%v to %v: %+v: %d", time.Duration(op.Call), time.Duration(op.Return), op.Input, op.Output)
		}
		t.Errorf(finding+" the commands on job %s are not linearizable:%s", id, &b)
	}
	t.Logf("%d verbs judged", c.sent.Load())
}

func TestModelOfVerbs(t *testing.T) {
	type answer struct {
		verb
		status int
	}
	added := answer{verb{name: "add", to: 1}, 201}
	for name, c := range map[string]struct {
		answers []answer
		want    bool
	}{
		"one edit wins":   {[]answer{added, {verb{"edit", 1, 2}, 200}, {verb{"edit", 1, 3}, 412}}, true},
		"both edits win":  {[]answer{added, {verb{"edit", 1, 2}, 200}, {verb{"edit", 1, 3}, 200}}, false},
		"a job is lost":   {[]answer{added, {verb{name: "rm"}, 404}}, false},
		"a pause is lost": {[]answer{added, {verb{name: "pause"}, 200}, {verb{name: "continue"}, 409}}, false},
		"a lost answer":   {[]answer{added, {verb{name: "rm"}, unanswered}, added}, true},
	} {
		var history []porcupine.Operation
		for i, a := range c.answers {
			history = append(history, porcupine.Operation{Input: a.verb, Output: a.status, Call: int64(2 * i), Return: int64(2*i + 1)})
		}
		if got := linearizable(history); got != c.want {
			t.Errorf("%s: linearizable() = %v, want %v", name, got, c.want)
		}
	}
}
