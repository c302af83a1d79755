package scheduler

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/fsm"
)

// heldTasks describes tasks that a node holds before a plan.
type heldTasks struct {
	node, job string
	scans     []uint64
	copies    int
	state     workState
}

// boardOf builds a plan's input. Every node is ready for every job, and jobs whose IDs start with the
// same letter are one family.
func boardOf(slots map[string]int, jobs []jobView, held []heldTasks) *planInput {
	b, families, ready := &planInput{jobs: jobs}, memos[byte, family]{}, map[string]bool{}
	for i := range jobs {
		jobs[i].family, ready[jobs[i].id] = families.getOrCreate(jobs[i].id[0]), true
		jobs[i].family.number = i
	}
	for _, id := range []string{"m", "n"} {
		b.nodes = append(b.nodes, nodeView{id: id, slots: slots[id], copySlots: slots[id], polling: true, ready: ready})
		b.slots += slots[id]
	}
	for _, h := range held {
		n, j := &b.nodes[strings.Index("mn", h.node)], b.job(h.job)
		for range h.copies {
			n.add(j, false, h.state)
		}
		for _, task := range h.scans {
			n.add(j, true, h.state)
			b.scans = append(b.scans, scanView{lease: fsm.TaskEpoch{Task: task, Epoch: 1}, job: j, node: n})
		}
	}
	return b
}

func TestPlan(t *testing.T) {
	type ids = []uint64
	one := func(slots int) map[string]int { return map[string]int{"n": slots} }
	for name, test := range map[string]struct {
		slots  map[string]int
		jobs   []jobView
		held   []heldTasks
		grants string // task@node
		yields ids
	}{
		"an idle node comes first, then the emptiest": {
			slots: map[string]int{"m": 4, "n": 2}, jobs: []jobView{{id: "a", copies: ids{2, 3, 4}}},
			held: []heldTasks{{node: "m", job: "a", copies: 1}}, grants: "2@n 3@m 4@m",
		},
		"with one slot, a copy goes before a scan": {
			slots: one(1), jobs: []jobView{{id: "a", scans: ids{1}, copies: ids{2}}}, grants: "2@n",
		},
		"with one slot, a scan yields to a copy": {
			slots: one(1), jobs: []jobView{{id: "a", copies: ids{2}}}, held: []heldTasks{{node: "n", job: "a", scans: ids{1}}}, yields: ids{1},
		},
		"scans get half while copies wait": {
			slots: one(4), jobs: []jobView{{id: "a", scans: ids{1, 2, 3, 4}, copies: ids{5, 6, 7, 8}}}, grants: "1@n 2@n 5@n 6@n",
		},
		"scans get what copies leave": {
			slots: one(4), jobs: []jobView{{id: "a", scans: ids{1, 2, 3, 4}, copies: ids{5}}}, grants: "1@n 2@n 5@n 3@n",
		},
		"the newest scans beyond the share yield": {
			slots: one(4), jobs: []jobView{{id: "a", copies: ids{9}}},
			held: []heldTasks{{node: "n", job: "a", scans: ids{1, 2, 3, 4}}}, yields: ids{3, 4},
		},
		"a throttled job's scans rest and yield": {
			slots: one(4), jobs: []jobView{{id: "a", scans: ids{2}, copies: ids{3}, throttled: true}},
			held: []heldTasks{{node: "n", job: "a", scans: ids{1}}}, grants: "3@n", yields: ids{1},
		},
		"the highest priority comes first, and others get one task": {
			slots: one(2), jobs: []jobView{{id: "a", copies: ids{1, 2, 3}}, {id: "b", priority: 7, copies: ids{4, 5, 6}}}, grants: "4@n 5@n 1@n",
		},
		"an urgent job does not wait for other jobs' tasks": {
			slots: one(2), jobs: []jobView{{id: "a"}, {id: "b", priority: 1, copies: ids{4, 5, 6}}},
			held: []heldTasks{{node: "n", job: "a", copies: 2}}, grants: "4@n 5@n",
		},
		"a job gets a scan and a copy on a full node": {
			slots: one(4), jobs: []jobView{{id: "a"}, {id: "b", scans: ids{1, 2}, copies: ids{3, 4}}},
			held: []heldTasks{{node: "n", job: "a", copies: 4}}, grants: "1@n 3@n",
		},
		"buckets count as one job": {
			slots: one(4), jobs: []jobView{{id: "a1", copies: ids{1}}, {id: "a2", copies: ids{2}}, {id: "a3", copies: ids{3}}, {id: "b", copies: ids{4, 5, 6}}},
			grants: "1@n 4@n 2@n 5@n",
		},
		"waiting jobs hold no slots": {
			slots: one(2), jobs: []jobView{{id: "a", priority: 9}, {id: "b", priority: 9}, {id: "c", copies: ids{1, 2, 3}}},
			held:   []heldTasks{{node: "n", job: "a", copies: 2, state: stateBlocked}, {node: "n", job: "b", copies: 2, state: stateLimited}},
			grants: "1@n 2@n",
		},
		"a blocked bucket holds no slots of the other buckets": {
			slots: one(2), jobs: []jobView{{id: "a1", copies: ids{1}}, {id: "a2", copies: ids{2, 3, 4}}},
			held: []heldTasks{{node: "n", job: "a1", copies: 2, state: stateBlocked}}, grants: "2@n 3@n",
		},
		"buckets that share a limit share their slots": {
			slots: one(2), jobs: []jobView{{id: "a1"}, {id: "a2", copies: ids{2}}},
			held: []heldTasks{{node: "n", job: "a1", copies: 2, state: stateLimited}},
		},
		"a task waits for a node that it does not avoid, and others do not": {
			slots: one(3), jobs: []jobView{{id: "a", copies: ids{1, 2}, avoid: map[uint64]map[string]bool{1: {"n": true}}}}, grants: "2@n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			grants, yields := boardOf(test.slots, test.jobs, test.held).plan()
			var got []string
			for _, g := range grants {
				got = append(got, fmt.Sprintf("%d@%s", g.Task, g.Node))
			}
			if got := strings.Join(got, " "); got != test.grants {
				t.Errorf("plan() grants %q, want %q", got, test.grants)
			}
			var yielding ids
			for _, y := range yields {
				yielding = append(yielding, y.lease.Task)
			}
			if d := cmp.Diff(test.yields, yielding); d != "" {
				t.Errorf("yields mismatch (-want +got):\n%s", d)
			}
		})
	}
}
