package worker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// taken is a Runner that keeps the task that it got.
type taken struct{ task transfer.Task }

func (r *taken) Run(_ context.Context, _ *transfer.Job, task transfer.Task, _ transfer.Lease, _ transfer.Committer) error {
	r.task = task
	return nil
}

// TestDeletesGoByTheJobAsItIs: a task that deletes is told when the job that planned it was changed.
func TestDeletesGoByTheJobAsItIs(t *testing.T) {
	found := fsm.Counts{Held: 900, ToDelete: 102, Deleted: 32}
	for name, test := range map[string]struct {
		limits fsm.DeleteLimits
		spares string
	}{
		"as planned":    {fsm.DeleteLimits{Apply: true, Max: 1000, Percent: 100}, ""},
		"a lower bound": {fsm.DeleteLimits{Apply: true, Max: 5, Percent: 100}, "102 objects would be deleted, which exceeds the delete.max limit of 5"},
		"turned off":    {fsm.DeleteLimits{}, "the job is no longer configured to delete objects"},
	} {
		t.Run(name, func(t *testing.T) {
			run := &taken{}
			w := &Worker{cfg: Config{Runner: run}}
			task := &leasedTask{job: fsm.Job{Counts: found, Limits: fsm.JobLimits{Delete: test.limits}}, task: fsm.Task{Kind: fsm.ListTask, Delete: true}}
			if err := w.runEngine(t.Context(), &transfer.Job{}, task); err != nil || run.task.Spares != test.spares {
				t.Errorf("%q, %v; want %q", run.task.Spares, err, test.spares)
			}
		})
	}
}

// TestAwaitedLimitIsNamed: of all limits that are set, the one that is waited for is named.
func TestAwaitedLimitIsNamed(t *testing.T) {
	const endpoint = "s3://a"
	for _, want := range []string{"job", "cluster", "nodes", endpoint} {
		synctest.Test(t, func(t *testing.T) {
			limits := jobLimits{held: map[protocol.LimitID]*heldLimit{}}
			run := &leasedTask{ctx: t.Context(), limits: limits.acquire(&fsm.Job{ID: "j"}, []string{endpoint}, nil)}
			if run.RequestRate() != limit.NoLimit || run.AwaitedBandwidth()+run.AwaitedRequests() != "" {
				t.Error("a limit is named where there is none")
			}
			for id, h := range limits.held {
				if h.limiter.Set(1 << 30); id.Origin() == want {
					h.limiter.Set(3 * protocol.RequestUnits)
				}
			}
			go run.limits.bytes.Take(t.Context(), run, 1<<20)
			for range 20 {
				go run.Pace(t.Context(), endpoint)
			}
			time.Sleep(2100 * time.Millisecond)
			synctest.Wait()
			if bytes, requests := run.AwaitedBandwidth(), run.AwaitedRequests(); bytes != want || requests != want || run.RequestRate() != 3 {
				t.Errorf("%q and %q at %v a second, want %q", bytes, requests, run.RequestRate(), want)
			}
		})
	}
}

// TestLostSegmentKeepsNoTaskFromRunning: what earlier passes left undone cannot be read, which one warning says, and the task goes on.
// Only a task that ends is not told what it has to doubt.
func TestLostSegmentKeepsNoTaskFromRunning(t *testing.T) {
	name := bytes.Repeat([]byte{0xab}, 32)
	for what, u := range map[string]fsm.BacklogEntry{
		"failed keys": {Segment: name, EndLine: 3, Failed: true}, "manifest": {Segment: name, EndLine: 3, Failed: true, Manifest: true},
		"list": {Segment: name, Line: 1, EndLine: 3},
	} {
		t.Run(what, func(t *testing.T) {
			var out strings.Builder
			log := slog.New(slog.NewTextHandler(&out, nil))
			job := &fsm.Job{ID: "nightly", Carried: []fsm.BacklogEntry{u, u}}
			ended, end := context.WithCancel(t.Context())
			end()
			open := &openJob{job: &transfer.Job{}}
			if err := open.loadBacklog(ended, emptySpool{}, job, log); !errors.Is(err, context.Canceled) || open.backlogLoaded {
				t.Fatal("at the end of the task:", err)
			}
			for range 2 {
				if err := open.loadBacklog(t.Context(), emptySpool{}, job, log); err != nil || open.job.Carried == nil {
					t.Fatal("nothing is doubted:", err)
				}
			}
			if text := out.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, "nightly") || !strings.Contains(text, "abababab") {
				t.Errorf("the log says %q", text)
			}
		})
	}
}

// TestCheckIsSynchronous: the fence does not wait for a timer.
func TestCheckIsSynchronous(t *testing.T) {
	w := &Worker{cfg: Config{Clock: &manualClock{now: 100}}, stopCtx: t.Context()}
	task := newTaskRun(w, &protocol.Assignment{}, func(error) {})
	raise(&w.deadline, 101)
	if err := task.Check(); err != nil {
		t.Errorf("before the deadline: %v", err)
	}
	raise(&w.deadline, 50)
	if err := task.Check(); err != nil {
		t.Errorf("an older call shortened the lease: %v", err)
	}
	w.cfg.Clock.(*manualClock).now = 101
	if err := task.Check(); !errors.Is(err, transfer.ErrFenced) {
		t.Errorf("at the deadline: %v", err)
	}
	raise(&w.deadline, 200)
	task.lose()
	if err := task.Check(); !errors.Is(err, transfer.ErrFenced) {
		t.Errorf("a dropped task: %v", err)
	}
}

type manualClock struct{ now time.Duration }

func (c *manualClock) Now() time.Time           { return time.Unix(0, int64(c.now)) }
func (c *manualClock) Monotonic() time.Duration { return c.now }

// TestOlderDescriptionIsLetBe: what was sent before a change and arrives after it does not bring the old one back.
func TestOlderDescriptionIsLetBe(t *testing.T) {
	var taken []string
	var refuse error
	renew := func(_ []byte, job *fsm.Job, _ *transfer.Job) error {
		taken = append(taken, string(job.Spec))
		return refuse
	}
	jobs := newOpenJobs(func(context.Context, *fsm.Job) (*transfer.Job, protocol.Preflight, error) {
		return &transfer.Job{}, protocol.Preflight{}, nil
	}, renew, slog.New(slog.DiscardHandler))
	at := func(revision uint64, spec string) *fsm.Job {
		return &fsm.Job{ID: "a", Revision: revision, Spec: []byte(spec)}
	}
	var key protocol.JobKey
	first, err := jobs.acquire(t.Context(), key, at(5, "five"))
	if err != nil {
		t.Fatal(err)
	}
	for _, job := range []*fsm.Job{at(7, "seven"), at(5, "five"), at(0, "zero"), at(7, "seven")} {
		e, err := jobs.acquire(t.Context(), key, job)
		if err != nil || e != first {
			t.Fatalf("%v: opened anew, or %v", job, err)
		}
		jobs.release(e)
	}
	if outdated, _ := jobs.update(key, at(6, "six")); outdated {
		t.Error("a job of revision 7 is out of date for revision 6")
	}
	if !slices.Equal(taken, []string{"seven"}) {
		t.Errorf("took over %q", taken)
	}
	refuse = errors.New("the filter changed")
	e, err := jobs.acquire(t.Context(), key, at(9, "nine"))
	if err != nil || e == first {
		t.Errorf("not opened anew: %v", err)
	}
}

// emptySpool has no segments.
type emptySpool struct{ transfer.Spool }

func (emptySpool) Get(_ context.Context, name [32]byte) ([]byte, error) {
	return nil, fmt.Errorf("no segment %x", name)
}

func TestPollReportsBytesInFlight(t *testing.T) {
	run, want := &leasedTask{}, transfer.InFlight{Worked: 2, Kept: 6}
	transfer.InFlightCommitter(run).Underway(want)
	if got := run.status().InFlight; got != want {
		t.Errorf("the task reports %+v in flight, want %+v", got, want)
	}
}

// The engine finds checkpoints by a type assertion, and would do without them silently.
var _ transfer.CheckpointCommitter = (*segmentCommitter)(nil)

// The engine finds these capabilities by type assertion, so a renamed method would silently drop one.
var (
	_ transfer.SharingCommitter  = (*segmentCommitter)(nil)
	_ transfer.InFlightCommitter = (*segmentCommitter)(nil)
	_ transfer.SplitLease        = (*leasedTask)(nil)
	_ transfer.LeftLease         = (*leasedTask)(nil)
	_ limit.MovedLease           = (*leasedTask)(nil)
	_ limit.LimitedLease         = (*leasedTask)(nil)
	_ request.QuotaLease         = (*leasedTask)(nil)
	_ request.BoundLease         = (*leasedTask)(nil)
	_ request.PacedLease         = (*leasedTask)(nil)
)

// answers is a leader that gives one answer after the other, and then the last one again.
type answers struct {
	all  []func() (protocol.SyncResponse, error)
	next atomic.Int64
}

func (a *answers) Sync(context.Context, protocol.SyncRequest) (protocol.SyncResponse, error) {
	time.Sleep(time.Millisecond)
	return a.all[min(int(a.next.Add(1)), len(a.all))-1]()
}

// TestWorkersAreToldOfLevels has a worker wait for a leader, be refused for its version, and hear of the state's level.
func TestWorkersAreToldOfLevels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fails := func(err error) func() (protocol.SyncResponse, error) {
			return func() (protocol.SyncResponse, error) { return protocol.SyncResponse{}, err }
		}
		refused := fails(fmt.Errorf("%w: too old", protocol.ErrRefused))
		leader := &answers{all: []func() (protocol.SyncResponse, error){
			fails(protocol.ErrNotLeader), refused, refused,
			func() (protocol.SyncResponse, error) { return protocol.SyncResponse{Level: 1}, nil }, func() (protocol.SyncResponse, error) { return protocol.SyncResponse{}, nil },
		}}
		log := &strings.Builder{}
		w := New(Config{
			Node: "idle", Runner: &taken{}, Leader: leader, Slots: 1, Clock: &manualClock{}, Spool: &emptySpool{},
			Open: func(context.Context, *fsm.Job) (*transfer.Job, protocol.Preflight, error) {
				panic("no job is assigned")
			},
			Logger: slog.New(slog.NewTextHandler(log, nil)),
		})
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- w.Run(ctx) }()
		time.Sleep(time.Second)
		if got := int(leader.next.Load()); got <= len(leader.all) {
			t.Errorf("the worker made %d calls in a second, want more than %d", got, len(leader.all))
		}
		if w.level.Load() != 1 {
			t.Errorf("worker's level = %d, want 1", w.level.Load())
		}
		cancel()
		if err := <-done; err != nil && !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
		if text := log.String(); !strings.Contains(text, "waiting for a leader") || strings.Count(text, "too old") != 1 {
			t.Errorf("want \"waiting for a leader\" and exactly one \"too old\" in the log, got:\n%s", text)
		}
	})
}

// The worker finds these methods by type assertions, and would leave polls incomplete without them.
var _ interface {
	Outages() []breaker.Outage
	Bottlenecks() map[string]request.Bottleneck
	Stalled(time.Duration) []string
	FailingJobs() map[string]transfer.Failing
} = (*transfer.Engine)(nil)

// The feed may not notice a directory that is gone only briefly, so a change must not create another.
func TestFollowerDoesNotOpenAMissingDestination(t *testing.T) {
	destination := &mount.Identity{Missing: 1}
	w := &Worker{jobs: newOpenJobs(func(context.Context, *fsm.Job) (*transfer.Job, protocol.Preflight, error) {
		return &transfer.Job{}, protocol.Preflight{Destination: destination}, nil
	}, nil, slog.New(slog.DiscardHandler))}
	open := func(job *fsm.Job) error {
		_, err := w.open(t.Context(), protocol.KeyOf(job, 1), job)
		return err
	}
	if err := open(&fsm.Job{ID: "pass"}); err != nil {
		t.Errorf("open() for a pass = %v, want nil", err)
	}
	follower := &fsm.Job{ID: "follower", Owner: "pass"}
	if err := open(follower); store.ClassOf(err) != store.Misconfigured {
		t.Errorf("open() for a follower = %v, want class %s", err, store.Misconfigured)
	}
	destination = &mount.Identity{Inode: 1}
	if err := open(follower); err != nil {
		t.Errorf("open() for a follower after the directory's return = %v, want nil", err)
	}
}

func TestRequestsOfAnEndedTaskDoNotWaitForItsShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limits := jobLimits{held: map[protocol.LimitID]*heldLimit{}}
		job := &fsm.Job{ID: "j", Limits: fsm.JobLimits{Requests: []fsm.RateSlot{{}}}} // No share has arrived.
		ctx, end := context.WithTimeout(t.Context(), time.Minute)
		defer end()
		run, began := &leasedTask{ctx: ctx, limits: limits.acquire(job, nil, nil)}, time.Now()
		if err := run.Pace(t.Context(), ""); err == nil || time.Since(began) != time.Minute {
			t.Errorf("Pace() = %v after %v, want an error when the task ends after a minute", err, time.Since(began))
		}
	})
}
