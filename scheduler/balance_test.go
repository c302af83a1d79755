package scheduler

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"sort"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/request"
)

// scenario is a job and the nodes that copy it, with the real leader, workers and engine.
type scenario struct {
	shape     string
	sizes     []int64
	speeds    []simSpeed
	stream    float64           // see simLink
	opening   time.Duration     // how much longer than the first node the others need to open the stores
	calling   time.Duration     // how much later than the first node the others call the new leader
	bandwidth int64             // the job's limit; 0 for none
	writeOnly bool              // see transfer.Job
	during    func(*simulation) // runs after the job was submitted; may be nil
}

const simPart, topSpeed = 8 << 20, 12e6

func repeated[T any](n int, v T) []T { return slices.Repeat([]T{v}, n) }

func steady(rate float64) simSpeed { return simSpeed{before: rate, after: rate} }

// ideal returns a time that no schedule can beat: the links must carry all bytes, and the k largest
// objects or parts must each fit on one link.
func (s *scenario) ideal() time.Duration {
	var units []float64
	total := 0.0
	for _, size := range s.sizes {
		total += float64(size)
		if size < limit.DefaultTuning().MultipartMin {
			units = append(units, float64(size))
		} else {
			units = append(units, repeated(int(size/simPart), float64(simPart))...)
		}
	}
	slices.SortFunc(units, func(a, b float64) int { return cmp.Compare(b, a) })
	fit := func(unit float64, d time.Duration) (n float64) {
		for _, speed := range s.speeds {
			n += math.Floor(speed.bytesUntil(d) / unit)
		}
		return n
	}
	return 10 * time.Millisecond * time.Duration(sort.Search(1e6, func(i int) bool {
		d := 10 * time.Millisecond * time.Duration(i)
		for k, unit := range units[:min(len(units), 1000)] {
			if fit(unit, d) <= float64(k) {
				return false
			}
		}
		return fit(1, d) >= total
	}))
}

// simulation is a scenario that is running.
type simulation struct {
	*rig
	*scenario
	began    time.Time
	src, dst *simBucket
	nodes    []*node
	down     []*simLink
}

func (s *simulation) join(speed simSpeed) {
	name := fmt.Sprint("n", len(s.nodes))
	down, up := &simLink{simSpeed: speed, began: s.began, stream: s.stream}, &simLink{simSpeed: speed, began: s.began, stream: s.stream}
	n := &node{wire: &wire{to: s.leaderNow, slow: 10 * time.Millisecond}, spool: s.spool, result: make(chan error, 1)}
	n.side = func() *transfer.Job {
		if name != "n0" {
			time.Sleep(s.opening)
		}
		return &transfer.Job{
			ID: "a", Type: transfer.TypeCopy,
			Options: transfer.Options{Compare: "size", Verify: "size", CutObjects: 10_000, CutBytes: 1e9, PartSize: simPart},
			Stores: transfer.Stores{
				WriteOnly: s.writeOnly, Source: simStore{simBucket: s.src, down: down},
				Destination: simStore{simBucket: s.dst, down: down, up: up},
			},
		}
	}
	n.launch(name, 8, transfer.NewEngine(name, s.spool, slog.New(slog.DiscardHandler), 512, 256<<20))
	s.nodes, s.down = append(s.nodes, n), append(s.down, down)
}

func (s *simulation) leaderNow() protocol.Syncer { return s.leader }

// simResult is what a run took. wasted is the part of the job that was read more than once.
type simResult struct {
	took, ideal time.Duration
	wasted      float64
}

// run copies the job, and checks that each object was written once and in full.
func (s scenario) run(t *testing.T) (o simResult) {
	t.Helper()
	bubble(t, func(t *testing.T, r *rig) {
		sim, total := &simulation{rig: r, scenario: &s, began: time.Now(), src: newSimBucket(), dst: newSimBucket()}, int64(0)
		r.log.set(func(l *fakeLog) { l.slow = 10 * time.Millisecond })
		for i, size := range s.sizes {
			sim.src.write(fmt.Sprintf("k%06d", i), size)
			total += size
		}
		early := len(s.speeds)
		if s.calling > 0 {
			early = 1
		}
		for _, speed := range s.speeds[:early] {
			sim.join(speed)
		}
		var limits fsm.JobLimits
		if s.bandwidth > 0 {
			limits.Bandwidth = []fsm.RateSlot{{Rate: s.bandwidth}}
		}
		r.submitWithin(limits)
		time.Sleep(s.calling)
		for _, speed := range s.speeds[early:] {
			sim.join(speed)
		}
		if s.during != nil {
			s.during(sim)
		}
		for !r.job("a").Rests() && time.Since(sim.began) < 5*time.Minute {
			after(time.Second)
		}
		j := r.job("a")
		o = simResult{took: time.Unix(0, j.Finished).Sub(sim.began), ideal: s.ideal(), wasted: -1}
		for i, n := range sim.nodes {
			n.end(t)
			o.wasted += float64(sim.down[i].bytes.Load()) / float64(total)
		}
		if n := int64(len(s.sizes)); j.State != fsm.Succeeded || j.Counts.Copied+j.Counts.Skipped != n || len(sim.dst.objects) != len(s.sizes) {
			t.Fatalf("the job ended as %s (%+v) with %d objects, want %d copied", j.State, j.LostRanges, len(sim.dst.objects), n)
		}
		for i, got := range sim.dst.objects {
			if got.Size != s.sizes[i] || sim.dst.writes[got.Key] != 1 {
				t.Errorf("%s was written %d times with %d bytes, want once with %d", got.Key, sim.dst.writes[got.Key], got.Size, s.sizes[i])
			}
		}
	}, func(cfg *LeaderConfig) { cfg.Node = "leader" })
	t.Logf("%d nodes, %d objects %s: %.1f s, ideal %.1f s, %.1f%% wasted", len(s.speeds), len(s.sizes), s.shape, o.took.Seconds(), o.ideal.Seconds(), 100*o.wasted)
	return o
}

func TestNodeThatJoinsLateGetsWork(t *testing.T) {
	t.Parallel()
	for _, sizes := range [][]int64{repeated[int64](200, 2<<20), {480e6}} {
		s := scenario{shape: "with a late node", sizes: sizes, speeds: repeated(2, steady(topSpeed))}
		s.during = func(sim *simulation) {
			after(s.ideal() * 6 / 10)
			sim.join(steady(topSpeed))
			if after(2 * time.Second); sim.down[2].bytes.Load() == 0 {
				t.Errorf("with %d objects, the new node has read nothing after 2 s", len(sizes))
			}
		}
		s.run(t)
	}
}

// A write-only destination rules out a takeover, so the others must wait.
func TestStatusNamesTheNodeThatOthersWaitFor(t *testing.T) {
	t.Parallel()
	s := scenario{shape: "that cannot move", sizes: repeated[int64](5, 20e6), writeOnly: true}
	s.speeds = append(repeated(4, steady(topSpeed)), steady(topSpeed/20))
	s.during = func(sim *simulation) {
		after(15 * time.Second)
		if st, _ := sim.leader.Status("a"); st.Bottleneck != (Bottleneck{Cause: request.ByNode, Node: "n4"}) {
			t.Errorf("the bottleneck is %+v, want the node n4", st.Bottleneck)
		}
	}
	s.run(t)
}
