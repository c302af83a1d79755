package scheduler

import (
	"bytes"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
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
			t.Error(d)
		}
		if st.Tasks != (TaskNumbers{Pending: 1, Running: 2, Done: 1}) || !st.ListingDone {
			t.Errorf("status %+v", st)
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

// TestRateOfOneLargeObject: nothing is done yet, and yet it goes on, at the pace at which bytes flow.
func TestRateOfOneLargeObject(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 1)
		copying(r, p, 1)
		for range 20 {
			p.running[0].Moved += 2 * 2000 // read and written, in 2 s
			p.poll()
		}
		if st, _ := r.leader.Status("a"); st.Rate.Bytes < 800 || st.Rate.Bytes > 1200 {
			t.Errorf("recent rate %v, want about 1000", st.Rate.Bytes)
		}
	})
}

func TestETA(t *testing.T) {
	const mb = 1_000_000
	for name, test := range map[string]struct {
		first, now            fsm.Counts
		flow, inFlight, limit int64
		want                  time.Duration // about; -1: nobody can tell
	}{
		"nothing known": {now: fsm.Counts{Listed: 5, BytesListed: 50}, want: -1},
		"done":          {now: fsm.Counts{Listed: 5, Copied: 5, BytesListed: 50, BytesFound: 50}, want: 0},
		"objects take longer": {
			now: fsm.Counts{Listed: 40, Copied: 10, BytesListed: 200, BytesFound: 100}, want: 30 * time.Second,
		},
		"bytes take longer": {
			now: fsm.Counts{Listed: 20, Copied: 10, BytesListed: 500 * mb, BytesFound: 100 * mb}, want: 40 * time.Second,
		},
		"a large object moves long before it is found": {
			now: fsm.Counts{Listed: 10, Copied: 10, BytesListed: 500 * mb, BytesMoved: 100 * mb}, want: 50 * time.Second,
		},
		"nothing but one large object": {
			now: fsm.Counts{Listed: 1, BytesListed: 500 * mb}, flow: 100 * mb, want: 50 * time.Second,
		},
		"most of a large object has arrived": {
			now: fsm.Counts{Listed: 1, BytesListed: 500 * mb}, flow: 100 * mb, inFlight: 400 * mb, want: 10 * time.Second,
		},
		"a large object is left under a limit": {
			now: fsm.Counts{Listed: 301, Copied: 300, BytesListed: 15 * mb, BytesFound: mb}, flow: mb, limit: mb, want: 14 * time.Second,
		},
		"small objects follow a large one under a limit": {
			now: fsm.Counts{Listed: 501, BytesListed: 40 * mb}, flow: 10 * mb, inFlight: 10 * mb, limit: mb, want: 30 * time.Second,
		},
		"a great many empty objects follow a large one under a limit": {
			now: fsm.Counts{Listed: 100_001, BytesListed: 40 * mb}, flow: 10 * mb, inFlight: 10 * mb, limit: mb, want: 100 * time.Second,
		},
		"objects are slower than the limit": {
			now: fsm.Counts{Listed: 1010, Copied: 10, BytesListed: mb, BytesFound: 1000}, flow: 1000, limit: mb, want: 1000 * time.Second,
		},
		"most is skipped under a limit": {
			now: fsm.Counts{Listed: 20, Skipped: 10, BytesListed: 2000 * mb, BytesFound: 1000 * mb}, flow: mb, limit: mb, want: 10 * time.Second,
		},
		"the store copies by itself under a limit": {
			now: fsm.Counts{Listed: 20, Copied: 10, BytesListed: 200 * mb, BytesFound: 100 * mb}, limit: mb, want: 10 * time.Second,
		},
		"all is counted, and the pass does not end": {first: fsm.Counts{Copied: 10}, now: fsm.Counts{Listed: 10, Copied: 10}, want: -1},
		"nothing moves": {
			first: fsm.Counts{Copied: 10}, now: fsm.Counts{Listed: 20, Copied: 10}, want: -1,
		},
	} {
		t.Run(name, func(t *testing.T) {
			got := eta(test.first, test.now, test.flow, test.inFlight, test.limit, 10*time.Second)
			if known := got != nil; known != (test.want >= 0) || known && (*got-test.want).Abs() > test.want/50 {
				t.Errorf("%v, want about %v", got, test.want)
			}
		})
	}
}

// TestRatesOfANewLeader: what was done before it led is not counted as done since.
func TestRatesOfANewLeader(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		const mb = 1_000_000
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
			p.running[0].Progress, p.running[0].Moved = fsm.Counts{BytesMoved: moved}, 2*moved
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

// TestBytesInFlight count from the first poll on, and no more once their object is done.
func TestBytesInFlight(t *testing.T) {
	run := &taskRun{}
	run.Moved(2 * 700)
	run.Progress(fsm.Counts{Copied: 1, BytesFound: 200})
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 1)
		copying(r, p, 1)
		p.running[0].InFlight = run.holding().InFlight
		p.poll()
		if st, _ := r.leader.Status("a"); st.InFlight != 500 || st.Rate.Bytes == 0 {
			t.Errorf("%d bytes in flight at %v", st.InFlight, st.Rate)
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

// TestKeptBytes: parts of an earlier owner shorten the time left, are no part of the rate, and count no more once they may be settled.
func TestKeptBytes(t *testing.T) {
	run := &taskRun{}
	transfer.KeptLedger(run).Kept(6)
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 1)
		copying(r, p, 1)
		h := &p.running[0]
		h.InFlight = 2
		p.poll()
		before, _ := r.leader.Status("a")
		h.Kept = run.holding().Kept
		if _, err := r.leader.Sync(t.Context(), SyncRequest{Node: p.node, Instance: p.instance, News: []Holding{*h}}); err != nil {
			t.Fatal(err)
		}
		if st, _ := r.leader.Status("a"); st.Kept != 6 || st.Rate != before.Rate || st.ETA == nil || *st.ETA >= *before.ETA {
			t.Errorf("%d bytes kept at %v, %v left; before %v, %v", st.Kept, st.Rate, st.ETA, before.Rate, before.ETA)
		}
		task := r.task(h.Task)
		c := fsm.Counts{Copied: 1, BytesFound: 10}
		if err := p.do(fsm.AdvanceTask{Task: task.ID, Epoch: task.Epoch, From: task.From, To: append(bytes.Clone(task.From), '/'), Counts: c}); err != nil {
			t.Fatal(err)
		}
		if st, _ := r.leader.Status("a"); st.Kept != 0 {
			t.Errorf("%d bytes kept of an object that is settled", st.Kept)
		}
	})
}
