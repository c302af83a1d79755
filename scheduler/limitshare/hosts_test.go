package limitshare

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/hostlimit"
	"github.com/bucketbrigade/brigade/test/seeds"
)

// urlJob is a running job with list tasks.
type urlJob struct {
	t       *testing.T
	machine *fsm.Machine
	index   uint64
}

// newURLJob returns a job in which each node holds a task, and the given number of further tasks is pending.
func newURLJob(t *testing.T, limits fsm.JobLimits, nodes []string, pending int) *urlJob {
	t.Helper()
	j, nonce := &urlJob{t: t, machine: fsm.NewMachine()}, []byte("0123456789abcdef")
	j.apply(fsm.RaiseLevel{Level: fsm.MaxLevel})
	j.apply(fsm.SubmitJob{ID: "j", Nonce: nonce, Kind: fsm.TypeCopy, Spec: []byte(`{"version":1}`), Limits: limits})
	j.apply(fsm.StartPass{Job: "j", Nonce: nonce, Pass: 1, At: 1})
	scan := fsm.AdvanceTask{Task: 1, Epoch: j.assign(1, nodes[0]), Done: true}
	for range len(nodes) + pending {
		scan.Cuts = append(scan.Cuts, fsm.NewCut{Segment: segment(10), Objects: 10})
	}
	j.apply(scan)
	for i, node := range nodes {
		j.assign(uint64(i)+2, node)
	}
	return j
}

func segment(lines int64) *fsm.Segment { return &fsm.Segment{Name: make([]byte, 32), Lines: lines} }

func (j *urlJob) apply(c fsm.Command) {
	j.t.Helper()
	entry, err := fsm.EncodeAt(fsm.MaxLevel, c)
	if err == nil {
		j.index++
		err = j.machine.Apply(j.index, entry).(fsm.Result).Err
	}
	if err != nil {
		j.t.Fatalf("apply %T: %v", c, err)
	}
}

func (j *urlJob) assign(task uint64, node string) (epoch uint64) {
	j.t.Helper()
	j.apply(fsm.AssignTasks{Grants: []fsm.Grant{{Task: task, Node: node}}})
	return j.index
}

func (j *urlJob) grant(h *Hosts, node string, report hostlimit.Report, now time.Time) (g *hostlimit.Grant) {
	j.machine.Read(func(state *fsm.State) { g = h.Grant(state, state.Job("j"), node, report, now) })
	return g
}

func TestSharesOfHostsNeverExceedTheirLimits(t *testing.T) {
	random, nodes := rand.New(rand.NewPCG(seeds.For(t), 0)), []string{"a", "b", "c"}
	for _, connections := range []int{1, 2, 7} {
		j := newURLJob(t, fsm.JobLimits{HostConnections: fmt.Sprint(connections), HostRequests: "12"}, nodes, 0)
		leader, held := new(Hosts), map[string]hostlimit.Report{"a": {}, "b": {}, "c": {}}
		exchange := func(node string, wants, responseIsLost bool) (total hostlimit.Share) {
			share := held[node]["h"]
			clear(held[node])
			if wants {
				held[node]["h"] = share
			}
			if g := j.grant(leader, node, held[node], time.Now()); !responseIsLost {
				held[node] = g.Shares
			}
			for _, report := range held {
				total = hostlimit.Share{Connections: total.Connections + report["h"].Connections, Rate: total.Rate + report["h"].Rate}
			}
			if total.Connections > connections || total.Rate > 12.001 {
				t.Fatalf("the nodes hold %v, want at most %d connections and a rate of 12 in all", held, connections)
			}
			return total
		}
		for range 2000 {
			if random.IntN(20) == 0 {
				leader = new(Hosts)
			}
			exchange(nodes[random.IntN(len(nodes))], random.IntN(4) > 0, random.IntN(5) == 0)
		}
		var total hostlimit.Share
		for _, node := range slices.Repeat(nodes, 4) {
			total = exchange(node, true, false)
		}
		if total.Connections != connections || total.Rate < 11.999 {
			t.Errorf("with steady demand the nodes hold %v, want all %d connections and the rate of 12", held, connections)
		}
	}
}

func TestShareOfANodeWithoutTasksIsFree(t *testing.T) {
	j, leader := newURLJob(t, fsm.JobLimits{HostConnections: "4"}, []string{"a", "b"}, 0), new(Hosts)
	j.grant(leader, "a", nil, time.Now())
	j.grant(leader, "b", hostlimit.Report{"h": {Connections: 4}}, time.Now())
	j.apply(fsm.ReleaseTasks{Tasks: []fsm.TaskEpoch{{Task: 3, Epoch: j.index}}})
	if got := j.grant(leader, "a", hostlimit.Report{"h": {}}, time.Now()).Shares["h"].Connections; got != 4 {
		t.Errorf("Grant() gave the remaining node %d connections, want 4", got)
	}
}

func TestDeferredTasksWaitForTheirTurn(t *testing.T) {
	now := time.Now()
	if !newURLJob(t, fsm.JobLimits{}, []string{"a"}, 1).grant(new(Hosts), "a", nil, now).TasksWait {
		t.Error("with a new task pending, TasksWait = false, want true")
	}
	j := newURLJob(t, fsm.JobLimits{}, []string{"a"}, 0)
	j.apply(fsm.AdvanceTask{Task: 2, Epoch: j.index, ToLine: 4, Deferred: segment(4), At: now.UnixNano()})
	for later, want := range map[time.Duration]bool{time.Second: false, revisitAfter: true} {
		if got := j.grant(new(Hosts), "a", nil, now.Add(later)).TasksWait; got != want {
			t.Errorf("%v after keys were deferred, TasksWait = %t, want %t", later, got, want)
		}
	}
}
