package scheduler

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/request"
)

// TestStatus: settled sums and live progress together, nothing twice.
func TestStatus(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		if _, ok := r.leader.Status("a"); ok {
			t.Error("status of no job")
		}
		p := r.puppet("n", 2)
		copying(r, p, 3)
		first, second := &p.running[0], &p.running[1]
		first.Progress = fsm.Counts{Copied: 1, BytesFound: 10, BytesMoved: 10}
		second.Progress = fsm.Counts{BytesMoved: 4}
		p.poll()
		st, ok := r.leader.Status("a")
		want := fsm.Counts{Listed: 3, BytesListed: 30, Copied: 1, BytesFound: 10, BytesMoved: 14}
		if d := cmp.Diff(want, st.Counts); !ok || d != "" {
			t.Errorf("Status() found = %v, want true; counts mismatch (-want +got):\n%s", ok, d)
		}
		if st.Tasks != (TaskNumbers{Pending: 1, Running: 2, Done: 1}) || !st.ListingDone {
			t.Errorf("Status() = %+v, want ListingDone and tasks Pending 1, Running 2, Done 1", st)
		}
		// What the first task did is settled: its live progress counts no more, before any poll says so.
		task := r.task(first.Task)
		settle := fsm.AdvanceTask{
			Task: task.ID, Epoch: task.Epoch, From: task.From, To: append(bytes.Clone(task.From), '/'), Objects: 1, Bytes: 10,
			Counts: fsm.Counts{Copied: 1, BytesFound: 10, BytesCopied: 10, BytesMoved: 10},
		}
		if err := p.do(settle); err != nil {
			t.Fatal(err)
		}
		want.BytesCopied = 10
		st, _ = r.leader.Status("a")
		if d := cmp.Diff(want, st.Counts); d != "" {
			t.Errorf("after the advance: %s", d)
		}
	})
}

// TestRates: the recent rate forgets what was before, the other does not.
func TestRates(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 1)
		copying(r, p, 1)
		step := func(moved int64) {
			p.flows = map[string]protocol.Flow{"a": {Sent: moved - p.running[0].Progress.BytesMoved}}
			p.running[0].Progress = fsm.Counts{BytesMoved: moved}
			p.poll() // 2 s
		}
		start := time.Unix(0, r.job("a").Started)
		for i := range int64(10) {
			step(1000 * (i + 1)) // 500 a second
		}
		for range 10 {
			step(10000) // and then nothing
		}
		st, _ := r.leader.Status("a")
		if st.Rate.Bytes != 0 {
			t.Errorf("recent rate %v", st.Rate)
		}
		if want := 10000 / time.Since(start).Seconds(); st.Overall.Bytes < want*0.99 || st.Overall.Bytes > want*1.01 {
			t.Errorf("overall rate %v, want %v", st.Overall.Bytes, want)
		}
		for i := range int64(10) {
			step(10000 + 200*(i+1))
		}
		st, _ = r.leader.Status("a")
		if st.Rate.Bytes < 80 || st.Rate.Bytes > 120 {
			t.Errorf("recent rate %v, want about 100", st.Rate.Bytes)
		}
	})
}

// TestRateOfLargeObjects: it is that at which bytes flow, also between two polls, and does not leap when an object is done.
func TestRateOfLargeObjects(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 1)
		copying(r, p, 1)
		h := &p.running[0]
		p.flows = map[string]protocol.Flow{"a": {Sent: 2000, Read: 2000}} // in 2 s
		for i := range 40 {
			if h.Moved += 2 * 2000; i%15 == 14 {
				h.Progress.BytesMoved += 15 * 2000
			}
			polled := make(chan struct{})
			go func() { defer close(polled); p.poll() }()
			for range 3 {
				after(600 * time.Millisecond)
				if st, _ := r.leader.Status("a"); i > 6 && (st.Rate.Bytes < 990 || st.Rate.Bytes > 1010) {
					t.Errorf("after %d polls the rate is %v, want 1000", i, st.Rate.Bytes)
				}
			}
			<-polled
		}
	})
}

// TestRatesOfANewLeader: what was done before it led is not counted as done since.
func TestRatesOfANewLeader(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 1)
		scan := scanning(r, p)
		if err := p.do(cutsOf(scan, 0, 1, true)); err != nil {
			t.Fatal(err)
		}
		for len(p.running) == 0 {
			p.work()
		}
		moved := int64(0)
		step := func() {
			moved += 2 * mb // 1 MB a second
			p.running[0].Progress, p.flows = fsm.Counts{BytesMoved: moved}, map[string]protocol.Flow{"a": {Sent: 2 * mb}}
			p.poll() // 2 s
		}
		for range 100 {
			step()
		}
		r.stop()
		r.start()
		after(700 * time.Millisecond)
		for range 15 {
			for range 2 { // as the poll ends, and a while later
				// One object is left, which is told as the time of 100 kB.
				if st, _ := r.leader.Status("a"); st.Rate.Bytes > 2*mb || st.ETA != nil && *st.ETA < 50*time.Millisecond {
					t.Errorf("%d MB moved, 1 a second: the rate is %.1f MB/s, the time left %v", moved/mb, st.Rate.Bytes/mb, st.ETA)
				}
				after(100 * time.Millisecond)
			}
			step()
		}
		if st, _ := r.leader.Status("a"); st.Rate.Bytes < 0.5*mb || st.Rate.Bytes > 1.5*mb {
			t.Errorf("at the end the rate is %.1f MB/s, want about 1", st.Rate.Bytes/mb)
		}
	})
}

// TestProgressOutlastsAdvances: what is done behind a large object still counts when only that one is settled, also by a poll that left before.
func TestProgressOutlastsAdvances(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 1)
		copying(r, p, 1)
		h := &p.running[0]
		h.Progress = fsm.Counts{Copied: 220, BytesFound: 4}
		p.poll()
		advance := func(c fsm.Counts) {
			task := r.task(h.Task)
			if err := p.do(fsm.AdvanceTask{Task: task.ID, Epoch: task.Epoch, From: task.From, To: append(bytes.Clone(task.From), '/'), Counts: c}); err != nil {
				t.Fatal(err)
			}
		}
		check := func(when string, copied, found int64) {
			if st, _ := r.leader.Status("a"); st.Counts.Copied != copied || st.Counts.BytesFound != found {
				t.Errorf("%s: %d objects of %d bytes, want %d of %d", when, st.Counts.Copied, st.Counts.BytesFound, copied, found)
			}
		}
		advance(fsm.Counts{Copied: 1, BytesFound: 6})
		check("after one advance", 220, 6)
		advance(fsm.Counts{Copied: 100, BytesFound: 2})
		check("after two", 220, 8)
		p.poll()
		check("after a late poll", 220, 8)
		h.From, h.Progress = r.task(h.Task).From, fsm.Counts{Copied: 120, BytesFound: 2}
		p.poll()
		check("after the next poll", 221, 10)
	})
}

// TestBytesInFlight count from the first poll on, and no more once their object may be settled.
func TestBytesInFlight(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 1)
		copying(r, p, 2)
		h := &p.running[0]
		h.InFlight = transfer.InFlight{Worked: 2, Kept: 6}
		p.poll()
		if st, _ := r.leader.Status("a"); st.InFlight != 8 || st.Kept != 6 || st.Done != (Work{0, 8}) {
			t.Errorf("%d bytes in flight, %d of them kept, %+v done", st.InFlight, st.Kept, st.Done)
		}
		task := r.task(h.Task)
		c := fsm.Counts{Copied: 1, BytesFound: 10}
		if err := p.do(fsm.AdvanceTask{Task: task.ID, Epoch: task.Epoch, From: task.From, To: append(bytes.Clone(task.From), '/'), Counts: c}); err != nil {
			t.Fatal(err)
		}
		if st, _ := r.leader.Status("a"); st.InFlight != 0 || st.Kept != 0 || st.Done != (Work{1, 10}) {
			t.Errorf("once it is settled: %d bytes in flight, %d of them kept, %+v done", st.InFlight, st.Kept, st.Done)
		}
	})
}

// TestDoneOutlastsAPause: objects that were done and not settled stay done, as do checkpointed parts. The rest of what was in flight does not.
func TestDoneOutlastsAPause(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 1)
		r.submitWithin(fsm.JobLimits{})
		if err := p.do(cutsOf(&p.work()[0].Task, 0, 9, true)); err != nil {
			t.Fatal(err)
		}
		p.work()
		h := &p.running[0]
		check := func(when string, want Work) {
			t.Helper()
			if st, _ := r.leader.Status("a"); st.Done != want {
				t.Errorf("%s: %+v done, want %+v", when, st.Done, want)
			}
		}
		r.must(fsm.PlanUpload{Task: h.Task, Epoch: h.Epoch, Key: key(0), Planned: 1})
		r.must(fsm.OpenUpload{Task: h.Task, Epoch: h.Epoch, Key: key(0), ID: "u", Part: 2})
		r.must(fsm.CheckpointUpload{
			Task: h.Task, Epoch: h.Epoch, Key: key(0), ID: "u", Checkpoint: &fsm.Checkpoint{Segment: *protocol.StateSegment(&transfer.Segment{Name: [32]byte{7}, Lines: 1}), Bytes: 4},
		})
		h.Progress, h.Worked = fsm.Counts{Copied: 5, BytesFound: 50}, 7
		p.poll()
		check("running", Work{5, 57})
		r.must(fsm.PauseJob{Job: "a", Nonce: nonceOf("a")})
		check("paused", Work{5, 54})
		p.running = nil
		r.goOn()
		p.work()
		check("continued", Work{5, 54})
		h = &p.running[0]
		h.Progress, h.Worked, h.Kept = fsm.Counts{Copied: 6, Recovered: 5, BytesFound: 60}, 1, 4
		p.poll()
		check("found again", Work{6, 65})
		r.must(fsm.PauseJob{Job: "a", Nonce: nonceOf("a")})
		r.must(fsm.RedoJob{Job: "a", Nonce: nonceOf("a"), Paused: true})
		check("started afresh", Work{})
	})
}

// TestSharedPartsStayDone: the task that sends parts for another ends long before their object does.
func TestSharedPartsStayDone(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p, q := r.puppet("n", 1), r.puppet("m", 1)
		copying(r, p, 1)
		owner := r.task(p.running[0].Task)
		r.must(fsm.PlanUpload{Task: owner.ID, Epoch: owner.Epoch, Key: key(0), Planned: 1})
		r.must(fsm.OpenUpload{Task: owner.ID, Epoch: owner.Epoch, Key: key(0), ID: "u", Version: "v", Part: 10})
		r.must(share(owner, 50, 100))
		defer p.idle()()
		helper := q.work()[0].Task
		q.running[0].Worked = 300
		q.poll()
		if st, _ := r.leader.Status("a"); st.InFlight != 300 {
			t.Errorf("%d bytes in flight while the parts are sent", st.InFlight)
		}
		done := fsm.AdvanceTask{Task: helper.ID, Epoch: helper.Epoch, FromLine: 50, ToLine: 100, Done: true, Parts: &fsm.PartsResult{Tags: make([]byte, 32)}}
		if err := q.do(done); err != nil {
			t.Fatal(err)
		}
		if st, _ := r.leader.Status("a"); st.InFlight != 500 {
			t.Errorf("%d bytes in flight once they are", st.InFlight)
		}
	})
}

// TestListWithoutSizes: its bytes are guessed by the objects that are done, until all are looked at.
func TestListWithoutSizes(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 1)
		scan := scanning(r, p)
		cut := fsm.NewCut{Segment: protocol.StateSegment(&transfer.Segment{Name: [32]byte{7}, Lines: 10}), Objects: 10}
		if err := p.do(fsm.AdvanceTask{Task: scan.ID, Epoch: scan.Epoch, Done: true, Cuts: []fsm.NewCut{cut}, Counts: fsm.Counts{Listed: 10}}); err != nil {
			t.Fatal(err)
		}
		p.work()
		h := &p.running[0]
		h.Progress = fsm.Counts{Copied: 2, BytesListed: 200, BytesFound: 200}
		p.poll()
		if st, _ := r.leader.Status("a"); !st.Guessed || st.All != (Work{10, 1000}) {
			t.Errorf("with two objects done: %+v in all, guessed: %v", st.All, st.Guessed)
		}
		h.InFlight = transfer.InFlight{Worked: 50, Unsized: 8, UnsizedBytes: 5000}
		p.poll()
		if st, _ := r.leader.Status("a"); st.Guessed || st.All != (Work{10, 5200}) || st.Done != (Work{2, 250}) {
			t.Errorf("with the others in flight: %+v of %+v, guessed: %v", st.Done, st.All, st.Guessed)
		}
	})
}

// TestRetryIsNotDone, though its objects are counted.
func TestRetryIsNotDone(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 1)
		failed := failure(scanning(r, p), "permanent")
		failed.Counts.BytesListed, failed.Counts.BytesFound = 10, 10
		if err := p.do(failed); err != nil {
			t.Fatal(err)
		}
		r.eventually("the pass failed", func() bool { return r.job("a").State == fsm.Failed })
		r.must(fsm.RetryJob{Job: "a", Nonce: nonceOf("a"), At: time.Now().UnixNano()})
		waiting, _ := r.leader.Status("a")
		if waiting.All.minus(waiting.Done) != (Work{1, 10}) {
			t.Errorf("before it begins: %+v of %+v", waiting.Done, waiting.All)
		}
		p.work()
		p.running[0].InFlight = transfer.InFlight{Worked: 4, Redo: 1, RedoBytes: 10}
		p.poll()
		if st, _ := r.leader.Status("a"); st.All.minus(st.Done) != (Work{1, 6}) {
			t.Errorf("under way: %+v of %+v", st.Done, st.All)
		}
	})
}

// TestHeld: a task that works through a list shows what is done and what it comes to, before and after an advance.
func TestHeld(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 1)
		scan := scanning(r, p)
		list := fsm.NewCut{Segment: &fsm.Segment{Name: bytes.Repeat([]byte{1}, 32), Lines: 10}, Objects: 10, Bytes: 1000}
		counts := fsm.Counts{Listed: 10, BytesListed: 1000}
		if err := p.do(fsm.AdvanceTask{Task: scan.ID, Epoch: scan.Epoch, Done: true, Counts: counts, Cuts: []fsm.NewCut{list}}); err != nil {
			t.Fatal(err)
		}
		p.work()
		task := r.task(p.running[0].Task)
		if task.Kind != fsm.ListTask {
			t.Fatalf("task = %+v, want a list task", task)
		}
		shows := func(when string, objects, size int64) {
			t.Helper()
			want := map[uint64]HeldWork{task.ID: {Done: Work{objects, size}, All: Work{10, 1000}}}
			if d := cmp.Diff(want, r.leader.Held("n")); d != "" {
				t.Errorf("%s: Held() mismatch (-want +got):\n%s", when, d)
			}
		}
		shows("at first", 0, 0)
		moved := fsm.Counts{Copied: 3, BytesFound: 300, BytesCopied: 300, BytesMoved: 300}
		p.running[0].Progress = moved
		p.poll()
		shows("while it runs", 3, 300)
		if err := p.do(fsm.AdvanceTask{Task: task.ID, Epoch: task.Epoch, ToLine: 3, Counts: moved}); err != nil {
			t.Fatal(err)
		}
		shows("after an advance", 3, 300)
		p.running[0].Line, p.running[0].Progress = 3, fsm.Counts{Skipped: 1, BytesFound: 100}
		p.poll()
		shows("and on", 4, 400)
		if other := r.leader.Held("m"); len(other) != 0 {
			t.Errorf("another node holds %v", other)
		}
	})
}

// TestFailingNodesAreNoProgress has first one of two limited nodes fail all objects, then both.
func TestFailingNodesAreNoProgress(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c := newCapRig(r, 4000, everyDay(capRate))
		defer c.end()
		limited := Bottleneck{Cause: request.ByLimit, Limit: "bandwidth", LimitOf: "job"}
		report := func(n *node, failing map[string]transfer.Failing) {
			n.wire.set(func(w *wire) {
				w.tap = func(req *protocol.SyncRequest) {
					req.Failing, req.Bottlenecks = failing, map[string]Bottleneck{"a": limited}
					if req.Seq > 0 {
						req.Flows = map[string]protocol.Flow{"a": {Sent: mib, Read: mib}}
					}
				}
			})
		}
		status := func() Status {
			after(rateSpan + 2*protocol.MaxWait)
			st, _ := r.leader.Status("a")
			return st
		}
		n0, n1 := c.join("n0"), c.join("n1")
		report(n0, nil)
		report(n1, nil)
		healthy := status()
		if healthy.ETA == nil || healthy.Bottleneck != limited || healthy.Failing != nil {
			t.Fatalf("without failures: Status() = %+v, want an ETA and the limit as bottleneck", healthy)
		}

		denied := map[string]transfer.Failing{"a": {Side: "source", Class: "auth", Reason: "403", Since: time.Now(), Objects: 4}}
		report(n1, denied)
		st := status()
		if len(st.Failing) != 1 || !slices.Equal(st.Failing[0].Nodes, []string{"n1"}) || st.FailingEverywhere {
			t.Errorf("one node fails: Failing = %+v, everywhere %v, want only n1", st.Failing, st.FailingEverywhere)
		}
		if st.ETA != nil || st.Bottleneck != (Bottleneck{}) || st.Rate.Bytes == 0 {
			t.Errorf("one node fails: ETA %v, bottleneck %+v, rate %+v, want only the other node's rate", st.ETA, st.Bottleneck, st.Rate)
		}

		report(n0, denied)
		st = status()
		if len(st.Failing) != 1 || st.Failing[0].Objects != 8 || st.Rate != (Rate{}) || st.ETA != nil {
			t.Errorf("both nodes fail: Failing = %+v, rate %+v, ETA %v, want 8 objects, no rate and no ETA", st.Failing, st.Rate, st.ETA)
		}

		report(n0, nil)
		report(n1, nil)
		if st = status(); st.Failing != nil || st.ETA == nil {
			t.Errorf("after the failures: Failing = %+v, ETA %v, want only an ETA", st.Failing, st.ETA)
		}
	})
}

func TestBottleneckNeedsAMajority(t *testing.T) {
	cpu, source, capped := Bottleneck{Cause: "cpu"}, Bottleneck{Cause: "source"}, Bottleneck{Cause: "source", Capped: true}
	for want, votes := range map[Bottleneck]map[Bottleneck]int{
		{}: {cpu: 2, source: 1}, cpu: {cpu: 3, source: 1}, source: {source: 1, capped: 2, cpu: 1}, capped: {source: 1, capped: 3},
	} {
		if got := majority(votes, 4); got != want {
			t.Errorf("%v: %v, want %v", votes, got, want)
		}
	}
}
