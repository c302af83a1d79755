package scheduler

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/request"
)

// A job that arrives while another fills the node with tasks of an hour starts at once.
func TestNewcomersDoNotWaitForLongTasks(t *testing.T) {
	for name, test := range map[string]struct{ priority, first, second int }{
		"the same priority": {0, 4, 1}, "a higher priority": {1, 0, 4}, "a lower priority": {-1, 4, 0},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				m := newMill(map[string]load{"first": {40, 3600, 10 * mib}, "second": {40, 3600, 10 * mib}})
				defer r.node("n", 4, m.on("n", 10*mib)).end(t)
				r.submit("first", 0)
				after(time.Minute)
				began := time.Now()
				r.submit("second", test.priority)
				after(time.Minute)
				if m.between("second", began, began.Add(3*time.Second)) == 0 {
					t.Error("the second job copied nothing in its first 3s")
				}
				if first, second := held(r, "first"), held(r, "second"); first != test.first || second != test.second {
					t.Errorf("the jobs hold %d and %d tasks, want %d and %d", first, second, test.first, test.second)
				}
				// The tasks that yielded have advanced, so no object is copied twice.
				if st, _ := r.leader.Status("first"); st.Counts.BytesMoved != m.between("first", time.Time{}, time.Now().Add(1)) && test.first == 0 {
					t.Errorf("the first job counts %d bytes, but copied %d", st.Counts.BytesMoved, m.between("first", time.Time{}, time.Now()))
				}
			}, smallLimit)
		})
	}
}

// An urgent job that fills the node's slots keeps others out only while it really uses the node.
func TestUrgentJobsThatWaitLeaveTheNodeToOthers(t *testing.T) {
	for name, test := range map[string]struct {
		stalled    []string
		bottleneck Bottleneck
		rate       int64 // of the urgent job; the other one has 100
		want       int
	}{
		"working":                {rate: 100, want: 0},
		"at the cluster's limit": {rate: 100, bottleneck: Bottleneck{Cause: request.ByLimit, LimitOf: "cluster"}, want: 0},
		"at its own limit":       {rate: 100, bottleneck: Bottleneck{Cause: request.ByLimit, LimitOf: "job"}, want: 4},
		"stalled":                {stalled: []string{"urgent"}, want: 4},
		"with a slow store":      {rate: 10, want: 1},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				p := r.puppet("n", 4)
				p.stalled, p.bottlenecks = test.stalled, map[string]Bottleneck{"urgent": test.bottleneck}
				p.speeds = map[string]limit.Speed{"urgent": {Rate: test.rate}, "other": {Rate: 100}}
				for i, job := range []string{"urgent", "other"} {
					r.submit(job, -i)
					for began := time.Now(); time.Since(began) < 20*time.Second; {
						yields := p.poll().Yield
						for _, h := range slices.Clone(p.running) {
							var cmd fsm.Command = fsm.ReleaseTasks{Tasks: []fsm.TaskEpoch{{Task: h.Task, Epoch: h.Epoch}}}
							if task := r.task(h.Task); task.Kind == fsm.ScanTask {
								cmd = cutsOf(task, 0, 20, true)
							} else if !slices.Contains(yields, h.Task) {
								continue
							}
							if err := p.do(cmd); err != nil {
								t.Fatal(err)
							}
						}
					}
				}
				if got := held(r, "other"); got != test.want {
					t.Errorf("the other job holds %d tasks, want %d", got, test.want)
				}
			})
		})
	}
}

func TestTenJobsEndOnOneSlot(t *testing.T) {
	for _, limit := range []int{1, 2000} {
		t.Run(fmt.Sprint("limit ", limit), func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				jobs := map[string]load{}
				for _, name := range jobNames(10) {
					jobs[name] = load{20, 3, mib}
				}
				defer r.cluster(newMill(jobs), 10*mib, 1)()
				for i, name := range jobNames(10) {
					r.submit(name, i%3)
				}
				r.eventuallyWithin(10*time.Minute, "all ten end", func() bool { return allDone(r) })
				for _, name := range jobNames(10) {
					if c := r.job(name).Counts; c.Copied != 60 || c.Listed != 60 {
						t.Errorf("job %s: counts = %+v, want 60 listed and copied", name, c)
					}
				}
			}, func(c *LeaderConfig) { c.OutstandingLimit = limit })
		})
	}
}
