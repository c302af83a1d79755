package scheduler

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/worker"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/limit"
)

// mill is a Runner over imaginary sources: each job has cuts of so many objects of so many bytes, and every slot of a node
// moves so many bytes a second.
type mill struct {
	jobs map[string]load

	mu    sync.Mutex
	moved map[string][]move
}

// load is what a job consists of.
type load struct {
	cuts, objects int
	size          int64
}

// move is one object that arrived.
type move struct {
	at    time.Time
	node  string
	bytes int64
}

func newMill(jobs map[string]load) *mill { return &mill{jobs: jobs, moved: map[string][]move{}} }

// on is a node whose slots move so many bytes a second each.
func (m *mill) on(node string, speed int64) worker.Runner {
	return runFunc(func(ctx context.Context, job *transfer.Job, task transfer.Task, lease transfer.Lease, ledger transfer.Committer) error {
		if task.Kind == transfer.Scan {
			return m.scan(ctx, m.jobs[job.ID], task, lease, ledger)
		}
		return m.copy(ctx, node, job.ID, speed, task, lease, ledger)
	})
}

// wait works for a time, unless the task is interrupted.
func (m *mill) wait(ctx context.Context, lease transfer.Lease, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return lease.Check()
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-lease.Stopping():
		return transfer.ErrStopped
	}
}

// scan cuts eight ranges a page.
func (m *mill) scan(ctx context.Context, l load, task transfer.Task, lease transfer.Lease, ledger transfer.Committer) error {
	from, end := number(task.From, 0), l.cuts*l.objects
	for {
		if err := m.wait(ctx, lease, 100*time.Millisecond); err != nil {
			return err
		}
		to := min(from+8*l.objects, end)
		a := transfer.Advance{From: task.From, To: string(key(to)), Done: to == end}
		if a.Done {
			a.To = task.To
		}
		for c := from; c < to; c += l.objects {
			n := int64(l.objects)
			a.Cuts = append(a.Cuts, transfer.Cut{From: string(key(c)), To: string(key(c + l.objects)), Objects: n, Bytes: n * l.size})
			a.Counts.Listed += n
			a.Counts.BytesListed += n * l.size
		}
		yield, err := ledger.Advance(ctx, a)
		if err != nil || a.Done || yield {
			return err
		}
		task.From, from = a.To, to
	}
}

// copy moves one object after the other, and splits when asked.
func (m *mill) copy(ctx context.Context, node, job string, speed int64, task transfer.Task, lease transfer.Lease, ledger transfer.Committer) error {
	size := m.jobs[job].size
	e := &engine{}
	from, end := number(task.From, 0), number(task.To, 0)
	a := transfer.Advance{From: task.From}
	for k := from; k < end; k++ {
		stop := m.wait(ctx, lease, time.Duration(float64(size)/float64(speed)*float64(time.Second)))
		if stop == nil {
			if err := e.split(ctx, lease, ledger, &task, k+1); err != nil {
				return err
			}
			end = number(task.To, 0)
			m.note(job, move{time.Now(), node, size})
			lease.(limit.MovedLease).Moved(2 * size)
			a.Objects, a.Bytes = a.Objects+1, a.Bytes+size
			a.Counts.Copied++
			a.Counts.BytesFound += size
			a.Counts.BytesCopied += size
			a.Counts.BytesMoved += size
			ledger.Progress(a.Counts)
			a.To, a.Done = string(key(k+1)), k+1 == end
		}
		if a.Objects == 0 && stop != nil {
			return stop
		}
		if a.Done || stop != nil {
			if _, err := ledger.Advance(ctx, a); err != nil || stop != nil {
				return max2(err, stop)
			}
		}
	}
	return nil
}

func max2(a, b error) error {
	if a != nil {
		return a
	}
	return b
}

func (m *mill) note(job string, v move) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.moved[job] = append(m.moved[job], v)
}

// between sums what a job moved in [from, to).
func (m *mill) between(job string, from, to time.Time) (sum int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, v := range m.moved[job] {
		if !v.at.Before(from) && v.at.Before(to) {
			sum += v.bytes
		}
	}
	return sum
}

func smallLimit(c *LeaderConfig) { c.OutstandingLimit = 60 }

// cluster starts nodes with so many slots each, and returns what ends them.
func (r *rig) cluster(m *mill, speed int64, slots ...int) (end func()) {
	var nodes []*node
	for i, n := range slots {
		name := fmt.Sprint("n", i)
		nodes = append(nodes, r.node(name, n, m.on(name, speed)))
	}
	return func() {
		for _, n := range nodes {
			n.end(r.t)
		}
	}
}

// eventuallyWithin is eventually for what takes longer, looked at every second.
func (r *rig) eventuallyWithin(d time.Duration, what string, cond func() bool) {
	r.t.Helper()
	for range d / time.Second {
		if cond() {
			return
		}
		after(time.Second)
	}
	r.t.Fatalf("after %v: not %s", d, what)
}

// TestHeavyFasterNodesGetMore: nodes get work by their speed, and the end does not wait for the slowest, be the tasks many or as few
// as there are slots.
func TestHeavyFasterNodesGetMore(t *testing.T) {
	for name, l := range map[string]load{"many tasks": {200, 20, 10 * mib}, "a task for each slot": {6, 600, 10 * mib}} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				m := newMill(map[string]load{"a": l})
				speeds := map[string]int64{"slow": 10 * mib, "middle": 20 * mib, "fast": 40 * mib}
				var nodes []*node
				for name, speed := range speeds {
					nodes = append(nodes, r.node(name, 2, m.on(name, speed)))
				}
				r.submit("a", 0)
				begin := time.Now()
				r.eventuallyWithin(2*time.Hour, "the job ends", func() bool { return r.job("a").State == fsm.Succeeded })
				took := time.Since(begin)
				for _, n := range nodes {
					n.end(t)
				}
				total := int64(l.cuts*l.objects) * l.size
				ideal := time.Duration(total/(2*70*mib)) * time.Second
				t.Logf("took %v, %v with all nodes busy to the end", took, ideal)
				if took > ideal*11/10 {
					t.Errorf("took %v, all nodes together need %v", took, ideal)
				}
				got := map[string]int64{}
				for _, v := range m.moved["a"] {
					got[v.node] += v.bytes
				}
				for name, speed := range speeds {
					share, want := float64(got[name])/float64(total), float64(speed)/(70*mib)
					t.Logf("%s: %.3f of the work, %.3f of the speed", name, share, want)
					if share < want*0.9 || share > want*1.1 {
						t.Errorf("%s had %.3f of the work, want about %.3f", name, share, want)
					}
				}
			})
		})
	}
}
