//go:build integration && unix

package scheduler

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/pprof/profile"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/scheduler/worker"
	"github.com/bucketbrigade/brigade/transfer"
)

// countedLog is a log whose entries are applied and forgotten. Each takes as long as two disks do.
type countedLog struct {
	machine *fsm.Machine
	leaders chan bool

	mu             sync.Mutex
	entries, bytes int64
}

func (l *countedLog) Apply(_ context.Context, entry []byte) (any, error) {
	after(5 * time.Millisecond)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries++
	l.bytes += int64(len(entry))
	return l.machine.Apply(uint64(l.entries), entry), nil
}

func (l *countedLog) Barrier(context.Context) error { return nil }
func (l *countedLog) Term() uint64                  { return 1 }
func (l *countedLog) Verify(context.Context) error  { return nil }
func (l *countedLog) LeaderCh() <-chan bool         { return l.leaders }

// swarm is an engine without stores. Its tasks have the default size, and advance as often as real ones.
type swarm struct {
	cuts   int          // of a job
	busy   atomic.Int64 // slots that copy or list
	fenced atomic.Int64 // tasks that lost their lease
	// ledgers counts the nodes and jobs whose second pass got all records of the first, and wrong the others.
	ledgers, wrong atomic.Int64
}

const (
	swarmCut     = 10_000           // objects
	swarmStretch = 5_000            // objects between two advances, which one key stands for
	swarmCopy    = 25 * time.Second // of a stretch, on average
	swarmPage    = time.Second      // for ten cuts
	swarmSlots   = 8
	swarmChanged = swarmStretch / 1000 // objects of a stretch that the second pass copies
	swarmCompare = time.Second / 4     // of a stretch in the second pass
	// swarmElection is how long there is no leader: followers miss it after one to two seconds.
	swarmElection = 2 * time.Second
)

// The leader's limits for 1,000 nodes and 100 jobs. Its cost follows the number of leased tasks, which is
// twice the number of slots when jobs share nodes. It keeps a report of each, and examines each once a
// second for progress, balance and health. It also keeps a preflight for each pair of node and job.
const (
	swarmMaxCores = 0.75
	swarmMaxHeap  = 100 << 20
)

func (s *swarm) Run(ctx context.Context, job *transfer.Job, task transfer.Task, lease transfer.Lease, committer transfer.Committer) error {
	lease.(transfer.SplitLease).SplitRequests() // the leader shall have the trouble of asking
	step := s.copy
	switch {
	case task.Kind == transfer.List:
		step = s.copyChanged
	case task.Kind == transfer.Scan && job.Pass > 1:
		step = s.scanAgain
	case task.Kind == transfer.Scan:
		step = s.scan
	}
	for {
		a, takes := step(task)
		s.busy.Add(1)
		err := (&engine{pause: takes}).rest(ctx, lease)
		s.busy.Add(-1)
		yield := false
		if err == nil {
			yield, err = committer.Advance(ctx, a)
		}
		if errors.Is(err, transfer.ErrFenced) && !a.Done {
			s.fenced.Add(1)
		}
		if err != nil || a.Done || yield {
			return err
		}
		task.From = a.To
	}
}

func (s *swarm) copy(task transfer.Task) (transfer.Advance, time.Duration) {
	const n = swarmStretch
	to := string(key(number(task.From, 0) + 1))
	name := sha256.Sum256(fmt.Append(nil, task.ID, to))
	return transfer.Advance{
		From: task.From, To: to, Done: to == task.To, Objects: n, Bytes: n, Audit: &transfer.Segment{Name: name, Lines: n},
		Counts: transfer.Counts{Copied: n, BytesFound: n, BytesCopied: n, BytesMoved: n},
	}, swarmCopy/2 + time.Duration(binary.BigEndian.Uint64(name[:])%uint64(swarmCopy))
}

func (s *swarm) scan(task transfer.Task) (transfer.Advance, time.Duration) {
	const keys = swarmCut / swarmStretch
	from := number(task.From, 0)
	to := min(from+10*keys, s.cuts*keys)
	a := transfer.Advance{From: task.From, To: string(key(to)), Done: to == s.cuts*keys}
	for c := from; c < to; c += keys {
		a.Cuts = append(a.Cuts, transfer.Cut{From: string(key(c)), To: string(key(c + keys)), Objects: swarmCut, Bytes: swarmCut})
	}
	a.Counts.Listed = int64(to-from) * swarmStretch
	a.Counts.BytesListed = a.Counts.Listed
	if a.Done {
		a.To = task.To
	}
	return a, swarmPage
}

// scanAgain compares one stretch, and lists its changed objects for another task.
func (s *swarm) scanAgain(task transfer.Task) (transfer.Advance, time.Duration) {
	const n, same = swarmStretch, swarmStretch - swarmChanged
	next := number(task.From, 0) + 1
	a := transfer.Advance{
		From: task.From, To: string(key(next)), Done: next == s.cuts*swarmCut/n,
		Audit:  &transfer.Segment{Name: sha256.Sum256(fmt.Append(nil, task.ID, next)), Lines: same},
		Counts: transfer.Counts{Listed: n, BytesListed: n, Skipped: same, BytesSkipped: same, BytesFound: same},
	}
	changed := &transfer.Segment{Name: sha256.Sum256(a.Audit.Name[:]), Lines: swarmChanged}
	a.Cuts = []transfer.Cut{{Segment: changed, Objects: swarmChanged, Bytes: swarmChanged}}
	if a.Done {
		a.To = task.To
	}
	return a, swarmCompare
}

func (s *swarm) copyChanged(task transfer.Task) (transfer.Advance, time.Duration) {
	const n = swarmChanged
	return transfer.Advance{
		ToLine: n, Done: true, Audit: &transfer.Segment{Name: sha256.Sum256(fmt.Append(nil, task.ID)), Lines: n},
		Counts: transfer.Counts{Copied: n, BytesFound: n, BytesCopied: n, BytesMoved: n},
	}, swarmCompare
}

// checkLedger implements worker.Config.Ledger.
func (s *swarm) checkLedger(job *fsm.Job) transfer.LedgerReader {
	var records int64
	for _, segment := range job.Ledger.Segments() {
		records += segment.Lines
	}
	if job.Pass > 1 && records == int64(s.cuts)*swarmCut {
		s.ledgers.Add(1)
	} else if job.Pass > 1 {
		s.wrong.Add(1)
	}
	return nil
}

// swarmRun is a simulated cluster, and the worst that was measured of it.
type swarmRun struct {
	swarm
	log    *countedLog
	leader *Leader

	stateHeap, leaderHeap int64
	failover              time.Duration // from the leader's death until the next one has heard every node and can give it work
	lost                  time.Duration // work that a failover costs, in time of the whole cluster
	fairness              float64       // Jain's index of what the jobs have copied; 1 is even
	measuring             time.Duration // CPU time that went into weighing heaps
}

func startSwarm(t *testing.T, nodes, jobs, cuts int) *swarmRun {
	spool, quiet := &memSpool{}, slog.New(slog.DiscardHandler)
	s := &swarmRun{swarm: swarm{cuts: cuts}, log: &countedLog{machine: fsm.NewMachine(), leaders: make(chan bool, 1)}, fairness: 1}
	s.leader = NewLeader(LeaderConfig{Log: s.log, Machine: s.log.machine, Spool: spool, Logger: quiet, Clock: bubbleClock{}, Node: "n0"})
	ctx := t.Context()
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { _ = s.leader.Run(ctx) })
	s.elect(t)
	for level := levelOf(s.log.machine) + 1; level <= fsm.MaxLevel; level++ {
		if res, err := s.leader.Propose(ctx, fsm.RaiseLevel{Level: level}); err != nil || res.Err != nil {
			t.Fatalf("Propose() error = %v, result error = %v; want both nil", err, res.Err)
		}
	}
	if limit := os.Getenv("BRIGADE_SWARM_BANDWIDTH"); limit != "" { // the leader shares it out, though simulated tasks never wait for it
		if res, err := s.leader.Propose(ctx, fsm.SetSettings{Settings: map[string]string{fsm.SettingBandwidth: limit}}); err != nil || res.Err != nil {
			t.Fatalf("Propose() error = %v, result error = %v; want both nil", err, res.Err)
		}
	}
	for i := range nodes {
		n := &node{spool: spool}
		w := worker.New(worker.Config{Node: fmt.Sprint("n", i), Runner: &s.swarm, Leader: s.leader, Open: n.open, Slots: swarmSlots, Clock: bubbleClock{},
			Spool: spool, Logger: quiet, Ledger: s.checkLedger})
		running.Go(func() { _ = w.Run(ctx) })
	}
	for _, id := range jobNames(jobs) {
		if res, err := s.leader.Propose(ctx, fsm.SubmitJob{ID: id, Nonce: nonceOf(id), Kind: fsm.TypeCopy, Spec: []byte(`{"version":1}`)}); err != nil || res.Err != nil {
			t.Fatalf("Propose() error = %v, result error = %v; want both nil", err, res.Err)
		}
	}
	return s
}

func (s *swarmRun) elect(t *testing.T) {
	s.log.leaders <- true
	if err := s.leader.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// copied returns how many objects the jobs have copied, how evenly, and whether any is still at it.
func (s *swarmRun) copied() (sum int64, fairness float64, active bool) {
	s.log.machine.Read(func(state *fsm.State) {
		jobs, squares := state.Jobs(), 0.0
		for _, job := range jobs {
			sum += job.Counts.Copied
			squares += float64(job.Counts.Copied) * float64(job.Counts.Copied)
		}
		fairness, active = float64(sum)*float64(sum)/squares/float64(len(jobs)), state.CountActive() > 0
	})
	return sum, fairness, active
}

// depose ends the leadership. It is weighed by what the heap loses with it, and the state by what a copy adds.
func (s *swarmRun) depose(t *testing.T) {
	old, err := s.leader.awaitLeadership(t.Context(), 0)
	if err != nil {
		t.Fatal(err)
	}
	s.log.leaders <- false
	after(swarmElection)
	synctest.Wait()
	began := cpuTime(t)
	var snapshot bytes.Buffer
	err = s.log.machine.Snapshot()(&snapshot)
	with := heapInUse()
	writeHeapProfile(t)
	runtime.KeepAlive(old)
	without, twin := heapInUse(), fsm.NewMachine()
	if err := errors.Join(err, twin.Restore(&snapshot)); err != nil {
		t.Fatal(err)
	}
	s.leaderHeap, s.stateHeap = max(s.leaderHeap, with-without), max(s.stateHeap, heapInUse()-without)
	runtime.KeepAlive([]any{twin, &snapshot})
	s.measuring += cpuTime(t) - began
}

// failOver replaces the leader, and measures what that costs.
func (s *swarmRun) failOver(t *testing.T, nodes int) {
	const step = 100 * time.Millisecond
	began, busy := time.Now(), max(1, s.busy.Load())
	s.depose(t)
	s.elect(t)
	least := s.busy.Load()
	for s.readyNodes() < nodes && time.Since(began) < protocol.LeaseTTL {
		after(step)
		least = min(least, s.busy.Load())
	}
	s.failover = max(s.failover, time.Since(began))
	s.lost = max(s.lost, time.Since(began)*time.Duration(busy-least)/time.Duration(busy)) // as if the worst moment had lasted throughout
}

// readyNodes counts the nodes that could be given a task of a running job.
func (s *swarmRun) readyNodes() (ready int) {
	var id string
	s.log.machine.Read(func(state *fsm.State) {
		for t := range state.Leased() {
			id = t.Job
			break
		}
	})
	status, _ := s.leader.Status(id)
	for _, n := range status.Nodes {
		if n.Ready {
			ready++
		}
	}
	return ready
}

// secondPass runs another pass of every job, in which 0.1% of the objects have changed.
func (s *swarmRun) secondPass(t *testing.T, jobs int, all int64) {
	began, logged := time.Now(), s.log.bytes
	var requests sync.WaitGroup
	for _, id := range jobNames(jobs) {
		requests.Go(func() {
			if _, err := s.leader.RequestPass(t.Context(), id, 1); err != nil {
				t.Errorf("RequestPass(%s) = %v, want nil", id, err)
			}
		})
	}
	requests.Wait()
	var ending time.Duration // in which a job has no tasks, and waits for the leader
	const step = 100 * time.Millisecond
	for active := true; active; after(step) {
		s.log.machine.Read(func(state *fsm.State) {
			active = state.CountActive() > 0
			if slices.ContainsFunc(state.Active(), func(j *fsm.Job) bool { return j.State == fsm.Running && j.Unfinished == 0 }) {
				ending += step
			}
		})
	}
	synctest.Wait()
	t.Logf("second pass: %v of simulated time, of which a job waited %v for the leader to end it\nlog: %d KiB a million objects",
		time.Since(began).Round(time.Second), ending, (s.log.bytes-logged)*1e6/all>>10)
	if sum, _, _ := s.copied(); sum != all/1000 || s.ledgers.Load() < int64(jobs) || s.wrong.Load() > 0 || ending > time.Since(began)/20 {
		t.Errorf("the second pass copied %d objects with %d complete and %d other ledgers; want %d, only complete ones, and at most 5%% waiting",
			sum, s.ledgers.Load(), s.wrong.Load(), all/1000)
	}
}

// TestSwarm has the real leader, workers and state get through millions of objects in simulated time, with a new leader after each quarter of
// them, and then through a second pass. BRIGADE_SWARM has other numbers of nodes, jobs and millions of objects: make swarm.
func TestSwarm(t *testing.T) {
	nodes, jobs, millions := 10, 4, 4
	size := os.Getenv("BRIGADE_SWARM")
	if _, err := fmt.Sscan(size, &nodes, &jobs, &millions); size != "" && err != nil {
		t.Fatalf("BRIGADE_SWARM=%q: %v", size, err)
	}
	cores, cuts := 0.0, max(1, millions*1e6/swarmCut/jobs)
	steady := jobs*cuts > 4*nodes*swarmSlots // a run with hardly more tasks than slots is all start and end
	leadersPart := func() float64 { return 1 }
	if size != "" {
		leadersPart = profileLeader(t)
	}
	defer func() { // A failure in the bubble ends the test, and its profile is needed most then.
		cores *= leadersPart()
		t.Logf("CPU of the leader: %.3f seconds a second", cores)
		if steady && cores > swarmMaxCores {
			t.Errorf("out of bounds: %v cores", swarmMaxCores)
		}
	}()
	synctest.Test(t, func(t *testing.T) {
		began, cpu := time.Now(), cpuTime(t)
		s, all := startSwarm(t, nodes, jobs, cuts), int64(jobs*cuts)*swarmCut
		for quarter := int64(1); ; after(time.Second) {
			sum, fairness, active := s.copied()
			if !active {
				if sum != all {
					t.Errorf("%d of %d objects are copied", sum, all)
				}
				break
			}
			if quarter < 4 && sum >= all*quarter/4 {
				s.fairness = min(s.fairness, fairness)
				s.failOver(t, nodes)
				quarter++
			}
		}
		synctest.Wait()
		took, logged := time.Since(began), s.log.bytes*1e6/all
		cores = float64(cpuTime(t)-cpu-s.measuring) / float64(took)
		t.Logf("%d nodes, %d jobs, %d objects in %v of simulated time\nheap: state %.1f MiB, scheduler %.1f MiB\nlog: %d KiB a million objects\n"+
			"CPU: %.3f seconds a second, all workers included\nfairness: %.4f\nfailover: %v, in which %v of work is lost and %d leases",
			nodes, jobs, all, took.Round(time.Second), float64(s.stateHeap)/(1<<20), float64(s.leaderHeap)/(1<<20), logged>>10,
			cores, s.fairness, s.failover, s.lost.Round(time.Millisecond), s.fenced.Load())
		for bound, broken := range map[string]bool{
			fmt.Sprint(swarmMaxHeap>>20, " MiB of heap"): s.stateHeap+s.leaderHeap > swarmMaxHeap,
			"1 MiB of log for a million objects":         logged > 1<<20,
			"5 s for a failover":                         s.failover >= 5*time.Second,
			"no lease lost":                              s.fenced.Load() > 0,
			"a fairness of 0.95":                         steady && s.fairness < 0.95,
		} {
			if broken {
				t.Errorf("out of bounds: %s", bound)
			}
		}
		s.secondPass(t, jobs, all)
	})
}

// profileLeader starts a CPU profile, and returns what ends it and computes the leader's part of the process. A sample belongs to whichever of
// leader and worker is nearest on its stack; the rest, mostly garbage collection, is shared in proportion.
func profileLeader(t *testing.T) (part func() float64) {
	var data bytes.Buffer
	if err := pprof.StartCPUProfile(&data); err != nil {
		t.Fatal(err)
	}
	return func() float64 {
		pprof.StopCPUProfile()
		err := os.WriteFile(filepath.Join(t.ArtifactDir(), "cpu.pprof"), data.Bytes(), 0o600)
		p, unread := profile.Parse(&data)
		if err := errors.Join(err, unread); err != nil {
			t.Fatal(err)
		}
		samples := map[string]float64{}
		for _, s := range p.Sample {
			samples[ownerOf(s)] += float64(s.Value[0])
		}
		if samples["leader"] == 0 || samples["worker"] == 0 {
			t.Fatalf("the profile does not tell leader from workers: %v", samples)
		}
		return samples["leader"] / (samples["leader"] + samples["worker"])
	}
}

func ownerOf(s *profile.Sample) string {
	for _, at := range s.Location {
		for _, line := range at.Line {
			switch name := line.Function.Name; {
			case strings.Contains(name, "(*Leader)"), strings.Contains(name, "(*leadership)"), strings.Contains(name, "(*batcher)"):
				return "leader"
			case strings.Contains(name, "(*Worker)"):
				return "worker"
			}
		}
	}
	return ""
}

// writeHeapProfile saves the heap as of the last garbage collection. go test -artifacts keeps the file.
func writeHeapProfile(t *testing.T) {
	file, err := os.CreateTemp(t.ArtifactDir(), "heap-*.pprof")
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(pprof.WriteHeapProfile(file), file.Close()); err != nil {
		t.Fatal(err)
	}
}

// heapInUse is what is reachable.
func heapInUse() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // pools take two
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// cpuTime is what the process has taken so far.
func cpuTime(t *testing.T) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		t.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
