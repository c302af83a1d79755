package limit

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// slotRun is a simulated machine: jobs whose tasks keep asking for slots.
type slotRun struct {
	slots *Slots
	time  map[string]time.Duration // slot time that each job got
}

// objects is one task that always has another object, each of which takes a slot for so long.
func (r *slotRun) objects(ctx context.Context, job string, each time.Duration, done chan<- string) {
	for r.slots.Acquire(ctx, job) == nil {
		go func() {
			<-time.NewTimer(each).C
			r.slots.Release(job)
			done <- job
		}()
	}
}

// TestSlotsWithinAJob: an object goes before further parts of another one.
func TestSlotsWithinAJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewSlots(1)
		if err := s.Acquire(t.Context(), "a"); err != nil {
			t.Fatal(err)
		}
		order := make(chan string, 2)
		go func() {
			if s.AcquirePart(t.Context(), "a") == nil {
				order <- "part"
			}
		}()
		synctest.Wait()
		go func() {
			if s.Acquire(t.Context(), "a") == nil {
				order <- "object"
			}
		}()
		synctest.Wait()
		s.Release("a")
		first := <-order
		s.Release("a")
		if second := <-order; first != "object" || second != "part" {
			t.Errorf("slots went to %s, then %s; want object, then part", first, second)
		}
		if s.Release("a"); s.InUse() != 0 || len(s.sem.lanes) != 0 {
			t.Errorf("%d in use, %d jobs known at the end", s.InUse(), len(s.sem.lanes))
		}
	})
}

// TestSlotsGiveUp: who stops waiting leaves nothing behind, and takes no slot along.
func TestSlotsGiveUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewSlots(2)
		for range 2 {
			if !s.TryAcquire("a") {
				t.Fatal("a free slot was refused")
			}
		}
		ctx, cancel := context.WithCancel(t.Context())
		failed := make(chan error, 9)
		for i := range 9 {
			go func() { failed <- s.Acquire(ctx, fmt.Sprint("job-", i%3)) }()
		}
		synctest.Wait()
		if s.TryAcquire("b") {
			t.Error("a slot beyond the last")
		}
		cancel()
		for range 9 {
			if err := <-failed; err == nil {
				t.Error("a slot was given to one who stopped waiting")
			}
		}
		s.Release("a")
		s.Release("a")
		if s.InUse() != 0 || len(s.sem.lanes) != 0 {
			t.Errorf("%d in use, %d jobs known at the end", s.InUse(), len(s.sem.lanes))
		}
	})
}

// TestSlotsOnLoanComeBack: a job that stood still gets its share again when it goes on, and no more is in flight than there are slots.
func TestSlotsOnLoanComeBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 16
		s := NewSlots(size)
		for _, job := range []string{"still", "busy"} {
			_, leave := s.Join(job)
			defer leave()
		}
		still, busy := &slotRun{slots: s}, &slotRun{slots: s}
		ctx, cancel := context.WithCancel(t.Context())
		ends := make(chan string, 1<<16)
		go still.objects(ctx, "still", time.Minute, ends)
		time.Sleep(time.Millisecond)
		go busy.objects(ctx, "busy", 100*time.Millisecond, ends)
		held := func(job string) int {
			return heldBy(s.sem, job)
		}
		time.Sleep(30 * time.Second)
		if a, b := held("still"), held("busy"); a != size || b < size-2 {
			t.Errorf("while one job stands still: it holds %d slots, the other %d", a, b)
		}
		time.Sleep(30500 * time.Millisecond)
		if a, b := held("still"), held("busy"); a != size/2 || b > size/2 {
			t.Errorf("after it went on: it holds %d slots, the other %d", a, b)
		}
		cancel()
		for s.InUse() > 0 {
			time.Sleep(time.Second)
		}
	})
}

func heldBy(s *fairSemaphore, job string) (n int) {
	s.update(job, func(l *lane) { n = int(l.held) })
	return n
}

// keepBusy makes a job take all the slots that it gets, each for the given time, until ctx is done. Unless
// hangs is set, the job reports progress meanwhile.
func keepBusy(ctx context.Context, s *Slots, job Tenant, each time.Duration, hangs bool) {
	activity, leave := s.JoinAs(job)
	go func() {
		defer leave()
		for s.Acquire(ctx, job.Job) == nil {
			go func() {
				defer s.Release(job.Job)
				for end := time.Now().Add(each); time.Now().Before(end) && ctx.Err() == nil; {
					time.Sleep(min(each, StallTimeout/2))
					if !hangs {
						activity.Moved()
					}
				}
			}()
		}
	}()
}

func TestSlotsGoToWorkingTopLevelJobsByPriority(t *testing.T) {
	const size = 64
	for name, c := range map[string]struct {
		others      int
		other       Tenant // without Job
		each        time.Duration
		hang        bool
		least, most int // the slots of the job that comes last
	}{
		"twenty buckets count as one job": {20, Tenant{Group: "server"}, time.Second, false, size/2 - 1, size/2 + 1},
		"a higher priority takes all":     {1, Tenant{Priority: 1}, time.Second, false, 0, 0},
		"a lower priority gets nothing":   {3, Tenant{Priority: -1}, time.Second, false, size, size},
		"long downloads lend an eighth":   {1, Tenant{}, time.Hour, false, size / 8, size / 8},
		"but not to a lower priority":     {1, Tenant{Priority: 1}, time.Hour, false, 0, 0},
		"urgent jobs that hang lend all":  {3, Tenant{Priority: 1}, time.Hour, true, size, size},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := NewSlots(size)
				ctx, cancel := context.WithCancel(t.Context())
				for i := range c.others {
					c.other.Job = fmt.Sprint("other", i)
					keepBusy(ctx, s, c.other, c.each, c.hang)
				}
				time.Sleep(5*time.Second + 7*time.Millisecond)
				keepBusy(ctx, s, Tenant{Job: "last"}, 300*time.Millisecond, false)
				time.Sleep(8*time.Second + 110*time.Millisecond)
				if got := heldBy(s.sem, "last"); got < c.least || got > c.most {
					t.Errorf("the last job holds %d of %d slots, want %d to %d", got, size, c.least, c.most)
				}
				if stalled := s.Inactive(time.Second); slices.Contains(stalled, "last") {
					t.Errorf("Inactive() = %v, want it without the last job", stalled)
				}
				cancel()
				time.Sleep(time.Second)
				if now := s.sem.state(); now.used != 0 || now.lent != 0 || len(s.sem.lanes)+len(s.sem.groups) != 0 {
					t.Errorf("at the end: %+v with %d jobs and %d groups, want none", now, len(s.sem.lanes), len(s.sem.groups))
				}
			})
		})
	}
}
