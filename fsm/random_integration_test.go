//go:build integration

package fsm

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
)

// TestDeterminism applies random commands to one machine straight and to another that is snapshot and restored at random points.
func TestDeterminism(t *testing.T) {
	forSeeds(t, func(t *testing.T, seed uint64) {
		g := newGenerator(seed)
		a, b := newBench(t), newBench(t)
		for step := range randomSteps {
			c := g.next(a.m.state)
			if ra, rb := a.apply(c), b.apply(c); ra.Index != rb.Index || fmt.Sprint(ra.Err) != fmt.Sprint(rb.Err) {
				t.Fatalf("step %d: %#v: %v on one machine, %v on the other", step, c, ra, rb)
			}
			if !g.chance(2) {
				continue
			}
			snap := b.snapshot()
			if !bytes.Equal(snap, a.snapshot()) || a.m.Hash() != b.m.Hash() {
				t.Fatalf("step %d: states differ:\n%s", step, gocmp.Diff(string(a.snapshot()), string(snap)))
			}
			b.m = NewMachine()
			if err := b.m.Restore(bytes.NewReader(snap)); err != nil {
				t.Fatalf("step %d: Restore() = %v, want nil", step, err)
			}
			if d := gocmp.Diff(a.m.state.jobs, b.m.state.jobs, gocmp.Comparer(bytes.Equal)); d != "" {
				t.Fatalf("step %d: restored jobs differ: %s", step, d)
			}
		}
		if a.m.Hash() != b.m.Hash() {
			t.Error("states differ at the end")
		}
	})
}

// TestInvariants checks after each random command what must always hold.
func TestInvariants(t *testing.T) {
	accepted, refused := map[Type]int{}, 0
	walk := func(t *testing.T, seed uint64) {
		g := newGenerator(seed)
		b := newBench(t)
		book := &ledger{sums: map[string]Counts{}, epochs: map[uint64]uint64{}}
		for step := range randomSteps {
			c := g.next(b.m.state)
			for _, c := range flatten(c) {
				before := b.m.state.snapshotOfTasks()
				if r := b.apply(c); r.Err == nil {
					accepted[c.Type()]++
					book.note(c, before, b.m.state)
				} else {
					refused++
				}
				if err := errors.Join(book.check(b.m.state), checkJobs(b.m.state), checkCutSums(b.m.state), checkTiles(b.m.state), checkShares(b.m.state),
					checkIndexes(b.m.state), checkCluster(b.m.state), checkAccess(b.m.state), checkKeys(b.m.state), checkInvitations(b.m.state)); err != nil {
					t.Fatalf("step %d, after %#v: %v", step, c, err)
				}
			}
		}
	}
	forSeeds(t, walk)
	all := append(slices.Collect(maps.Keys(commands)), TypeRecorded, TypeOnce)
	// Parent jobs have their own walk, TestRandomCommandsKeepAFamilyConsistent, and so do watching
	// jobs, TestFollowersMatchTheirJobAfterAnyCommand.
	elsewhere := append([]Type{ListBuckets{}.Type()}, watchTypes...)
	all = slices.DeleteFunc(all, func(n Type) bool { return slices.Contains(elsewhere, n) })
	rare := func(n Type) bool { return accepted[n] < 5 }
	for seed := uint64(4); slices.ContainsFunc(all, rare) && seed < 40 && !t.Failed(); seed++ {
		walk(t, seed)
	}
	for _, n := range slices.DeleteFunc(all, func(n Type) bool { return !rare(n) }) {
		t.Errorf("the random commands have %d accepted ones of type %d", accepted[n], n)
	}
	t.Logf("accepted by type %v, refused %d", accepted, refused)
}

func flatten(c Command) []Command {
	if b, ok := c.(Batch); ok {
		return b.Commands
	}
	return []Command{c}
}

// checkCutSums compares cuts with the tasks and lost ranges that name them.
func checkCutSums(s *State) error {
	type key struct {
		job string
		cut uint64
	}
	tasks, lost := map[key]int{}, map[key]int{}
	for _, t := range s.tasks {
		tasks[key{t.Job, t.Cut}]++
	}
	for id, j := range s.jobs {
		for _, l := range j.LostRanges {
			lost[key{id, l.Task.Cut}]++
		}
	}
	for job, cuts := range s.cuts {
		if s.jobs[job] == nil {
			return fmt.Errorf("cuts of no job %s", job)
		}
		for id, c := range cuts {
			k := key{job, id}
			if c.Tasks != tasks[k] || c.Lost != lost[k] || c.Tasks+c.Lost == 0 {
				return fmt.Errorf("cut %d has %d tasks and %d lost, says %+v", id, tasks[k], lost[k], c)
			}
		}
	}
	return nil
}

// checkCluster checks the bounds of what is kept of the cluster.
func checkCluster(s *State) error {
	if len(s.settings) > maxSettings || len(s.draining) > maxNodes {
		return fmt.Errorf("%d settings and %d draining nodes", len(s.settings), len(s.draining))
	}
	for name, value := range s.settings {
		if value == "" {
			return fmt.Errorf("setting %s is empty", name)
		}
	}
	for node, draining := range s.draining {
		if !draining {
			return fmt.Errorf("node %s is kept without need", node)
		}
	}
	return nil
}

// checkTiles wants no key in two tasks that would count it.
func checkTiles(s *State) error {
	for id, j := range s.jobs {
		var ranges []Task
		for t := range s.TasksOf(id) {
			ranges = append(ranges, *t)
		}
		for _, l := range j.LostRanges {
			ranges = append(ranges, l.Task)
		}
		ranges = slices.DeleteFunc(ranges, func(t Task) bool {
			return t.Kind == ListTask || t.Kind == RelistTask || t.Kind == PartsTask || len(t.To) > 0 && bytes.Equal(t.From, t.To)
		})
		slices.SortFunc(ranges, func(a, b Task) int { return cmp.Or(bytes.Compare(a.From, b.From), cmp.Compare(a.ID, b.ID)) })
		for i := 1; i < len(ranges); i++ {
			if a, b := ranges[i-1], ranges[i]; len(a.To) == 0 || bytes.Compare(a.To, b.From) > 0 {
				return fmt.Errorf("tasks overlap: %+v and %+v", a, b)
			}
		}
	}
	return nil
}

// checkIndexes compares what is derived with what a rebuild gives.
func checkIndexes(s *State) error {
	fresh := newState()
	for _, t := range s.tasks {
		fresh.putTask(t)
	}
	type view struct{ pending, scans, leased, leasedScans []uint64 }
	views := func(s *State) (map[string]view, map[string][]uint64) {
		jobs, nodes := map[string]view{}, map[string][]uint64{}
		for id, t := range s.byJob {
			jobs[id] = view{t.pending.list(), t.pendingScans.list(), t.leased.list(), t.leasedScans.list()}
		}
		for id, held := range s.byNode {
			nodes[id] = held.list()
		}
		return jobs, nodes
	}
	jobs, nodes := views(s)
	wantJobs, wantNodes := views(fresh)
	if d := gocmp.Diff(wantJobs, jobs, gocmp.AllowUnexported(view{}), gocmp.Comparer(slices.Equal[[]uint64])); d != "" {
		return fmt.Errorf("index by job: %s", d)
	}
	if d := gocmp.Diff(wantNodes, nodes); d != "" {
		return fmt.Errorf("index by node: %s", d)
	}
	kinds := s.TaskKinds()
	maps.DeleteFunc(kinds, func(_ KindHeld, n int) bool { return n == 0 })
	if d := gocmp.Diff(fresh.TaskKinds(), kinds); d != "" {
		return fmt.Errorf("tasks by kind: %s", d)
	}
	active := slices.DeleteFunc(s.Jobs(), func(j *Job) bool { return !j.active() })
	if !slices.Equal(active, s.Active()) {
		return fmt.Errorf("active jobs %v, want %d", s.active, len(active))
	}
	for node, n := range s.LeaseCounts() {
		if n != len(wantNodes[node]) {
			return fmt.Errorf("%d leases counted of %s, want %d", n, node, len(wantNodes[node]))
		}
	}
	return nil
}
