package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/test/seeds"
)

const randomSteps = 2500

// forSeeds runs a test with four seeds, each named by its seed.
func forSeeds(t *testing.T, f func(t *testing.T, seed uint64)) {
	for _, seed := range []uint64{1, 2, 3, seeds.For(t)} {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) { f(t, seed) })
	}
}

// TestSnapshotsAreOfTheirTime writes snapshots out many commands after they were taken: nothing may be changed in place.
func TestSnapshotsAreOfTheirTime(t *testing.T) {
	forSeeds(t, func(t *testing.T, seed uint64) {
		g := newGenerator(seed)
		b := newBench(t)
		for range randomSteps / 100 {
			want, persist := b.snapshot(), b.m.Snapshot()
			for range 100 {
				b.apply(g.next(b.m.state))
			}
			var late bytes.Buffer
			if err := persist(&late); err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(want, late.Bytes()) {
				t.Fatalf("a snapshot changed after it was taken:\n%s", gocmp.Diff(string(want), late.String()))
			}
		}
	})
}

// TestReplay applies the same log again from the start.
func TestReplay(t *testing.T) {
	forSeeds(t, func(t *testing.T, seed uint64) {
		g := newGenerator(seed)
		a := newBench(t)
		for range randomSteps / 4 {
			a.apply(g.next(a.m.state))
		}
		m := NewMachine()
		for i, entry := range a.log {
			m.Apply(uint64(i+1), entry)
		}
		if m.Hash() != a.m.Hash() {
			t.Error("the same log gave another state")
		}
	})
}

func (s *State) snapshotOfTasks() map[uint64]*Task { return maps.Clone(s.tasks) }

// ledger adds up by itself what was accepted.
type ledger struct {
	sums   map[string]Counts
	epochs map[uint64]uint64
}

func (l *ledger) note(c Command, before map[uint64]*Task, s *State) {
	switch c := c.(type) {
	case StartPass:
		if s.Job(c.Job).Started == c.At && s.Job(c.Job).Counts == (Counts{}) {
			l.sums[c.Job] = Counts{}
		}
	case FinishPass:
		if job := s.Job(c.Job); job.Pass > c.Pass { // The job was edited, so another pass has replaced this one.
			l.sums[c.Job] = Counts{}
		}
	case RemoveJob:
		delete(l.sums, c.Job)
	case AbandonPass:
		if s.Job(c.Job).Abandoned {
			l.sums[c.Job] = Counts{}
		}
	case RedoJob:
		if s.Job(c.Job).Pass == 0 {
			l.sums[c.Job] = Counts{}
		}
	case AdvanceTask:
		old := before[c.Task]
		repeat := !bytes.Equal(old.From, c.From)
		if old.byLine() {
			repeat = old.Line != c.FromLine
		}
		if !repeat {
			l.sums[old.Job] = l.sums[old.Job].Add(c.Counts)
		}
	}
}

func (l *ledger) check(s *State) error {
	var errs []error
	for id, j := range s.jobs {
		got, want := j.Counts, l.sums[id]
		got.Listed, got.BytesListed, want.Listed, want.BytesListed = 0, 0, 0, 0 // these are corrected by re-listings
		if got != want {
			errs = append(errs, fmt.Errorf("job %s counts %+v, accepted were %+v", id, got, want))
		}
		if got.Found() != want.Found() {
			errs = append(errs, fmt.Errorf("job %s found %d of %d", id, got.Found(), want.Found()))
		}
		if !j.Counts.Within(0, math.MaxInt64) {
			errs = append(errs, fmt.Errorf("job %s has a counter below zero: %+v", id, j.Counts))
		}
	}
	for id, t := range s.tasks {
		if t.Leased() && (t.Epoch < l.epochs[id] || t.Epoch > s.index || t.Epoch == 0) || !t.Leased() && t.Epoch != 0 {
			errs = append(errs, fmt.Errorf("task %d has epoch %d after %d at index %d", id, t.Epoch, l.epochs[id], s.index))
		}
		l.epochs[id] = max(l.epochs[id], t.Epoch)
	}
	return errors.Join(errs...)
}

// checkJobs compares jobs with their tasks.
func checkJobs(s *State) error {
	tasks, scans, leased := map[string]int{}, map[string]int{}, map[string]int{}
	for _, t := range s.tasks {
		tasks[t.Job]++
		if t.Kind == ScanTask {
			scans[t.Job]++
		}
		if t.Leased() {
			leased[t.Job]++
		}
		if s.jobs[t.Job] == nil {
			return fmt.Errorf("task %d is of no job", t.ID)
		}
		if t.ID > s.lastTask {
			return fmt.Errorf("task %d above the last ID %d", t.ID, s.lastTask)
		}
		if t.Line > t.EndLine || len(t.To) > 0 && bytes.Compare(t.From, t.To) > 0 {
			return fmt.Errorf("bounds of %+v", t)
		}
	}
	for id, j := range s.jobs {
		switch {
		case j.Unfinished != tasks[id] || j.Listing != scans[id]:
			return fmt.Errorf("job %s says %d tasks, %d scans; has %d and %d", id, j.Unfinished, j.Listing, tasks[id], scans[id])
		case j.State != Running && leased[id] > 0:
			return fmt.Errorf("%s job %s has %d leased tasks", j.State, id, leased[id])
		case j.State != Running && j.State != Paused && tasks[id] > 0:
			return fmt.Errorf("%s job %s has %d tasks", j.State, id, tasks[id])
		case len(j.LostRanges) > MaxLostRanges || int64(len(j.LostRanges)) > j.TasksLost:
			return fmt.Errorf("job %s has %d lost ranges, %d counted", id, len(j.LostRanges), j.TasksLost)
		case j.RetryAt != 0 && j.State != Failed:
			return fmt.Errorf("%s job %s is to be retried", j.State, id)
		case j.Counts.Failed < 0 || j.Counts.Listed < 0:
			return fmt.Errorf("job %s: %+v", id, j.Counts)
		}
	}
	return nil
}

// checkShares wants one task for each share that did not end, of the same parts, and no parts task without a share.
func checkShares(s *State) error {
	shared := map[uint64]Share{}
	for id, t := range s.tasks {
		for _, u := range t.Uploads {
			end := int64(0)
			for _, sh := range u.Shares {
				if sh.First < end || sh.End <= sh.First || (sh.Task == 0) != (sh.Result != nil) {
					return fmt.Errorf("upload %q of task %d has shares %+v", u.Key, id, u.Shares)
				}
				end = sh.End
				if sh.Task == 0 {
					continue
				}
				shared[sh.Task] = sh
				part := s.tasks[sh.Task]
				if part == nil || part.Kind != PartsTask || part.Job != t.Job || part.Line != sh.First || part.EndLine != sh.End ||
					part.Parts.Owner != id || !bytes.Equal(part.Parts.Key, u.Key) || part.Parts.ID != u.ID {
					return fmt.Errorf("share %+v of task %d has task %+v", sh, id, part)
				}
			}
		}
	}
	for id, t := range s.tasks {
		if _, ok := shared[id]; (t.Kind == PartsTask) != ok {
			return fmt.Errorf("task %d of kind %s and its share do not agree", id, t.Kind)
		}
	}
	for id, j := range s.jobs {
		for _, l := range j.LostRanges {
			if l.Task.Kind == PartsTask || slices.ContainsFunc(l.Task.Uploads, func(u *Upload) bool { return len(u.Shares) > 0 }) {
				return fmt.Errorf("job %s lost shares: %+v", id, l.Task)
			}
		}
	}
	return nil
}
