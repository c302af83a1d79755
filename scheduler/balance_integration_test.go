//go:build integration

package scheduler

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"time"
)

// drawScenario draws 3 to 100 nodes whose speeds differ by up to 20 to 1, and a job of 10 to 30 seconds.
func drawScenario(seed uint64) (s scenario) {
	r := rand.New(rand.NewPCG(seed, 56))
	between := func(low, high float64) float64 { return low * math.Pow(high/low, r.Float64()) }
	lasts, slowest, capacity := time.Duration(between(10e9, 30e9)), topSpeed/(1+19*r.Float64()), 0.0
	for range int(between(3, 101)) {
		speed := steady(between(slowest, topSpeed))
		if r.IntN(3) == 0 {
			speed.after, speed.changes = between(slowest, topSpeed), time.Duration(r.Int64N(int64(lasts)))
		}
		s.speeds, capacity = append(s.speeds, speed), capacity+speed.bytesUntil(lasts)
	}
	least := capacity / 4000 // This limits the number of objects, and with it the CPU time.
	size, top := between(least, max(least, 60e6)), between(20*least, capacity/3)
	draw := func() float64 { return size }
	switch s.shape = []string{"equal", "spread", "mixed", "huge"}[r.IntN(4)]; s.shape {
	case "spread":
		draw = func() float64 { return between(1024, top) }
	case "mixed":
		draw = func() float64 { return min(least/math.Pow(r.Float64(), 0.9), top) } // Pareto
	case "huge":
		draw = func() float64 { return between(capacity/5, capacity) }
	}
	for total := 0.0; total < capacity; {
		s.sizes = append(s.sizes, int64(min(draw(), capacity-total+1024)))
		total += float64(s.sizes[len(s.sizes)-1])
	}
	return s
}

func (o simResult) late() bool { return o.took > o.ideal*5/4+5*time.Second }

// TestBalanceOfRandomJobs runs BALANCE_N scenarios (default 6), with seeds from BALANCE_SEED (default 1).
// A seed fixes the scenario, but not the order in which goroutines run, so the test judges them together.
func TestBalanceOfRandomJobs(t *testing.T) {
	t.Parallel()
	first, _ := strconv.Atoi(cmp.Or(os.Getenv("BALANCE_SEED"), "1"))
	n, _ := strconv.Atoi(cmp.Or(os.Getenv("BALANCE_N"), "6"))
	var late, wasteful []int
	for seed := first; seed < first+n; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			o := drawScenario(uint64(seed)).run(t)
			if o.late() {
				late = append(late, seed)
			}
			if o.wasted > 0.03 {
				wasteful = append(wasteful, seed)
			}
		})
	}
	t.Logf("of %d seeds, %d were late: %v; %d wasted more than 3%%: %v", n, len(late), late, len(wasteful), wasteful)
	if mostLate, mostWasteful := n/4+2, n/50+1; len(late) > mostLate || len(wasteful) > mostWasteful {
		t.Errorf("want at most %d that are late, and %d that waste more than 3%%", mostLate, mostWasteful)
	}
}

func TestBalanceOfTypicalJobs(t *testing.T) {
	t.Parallel()
	equal := repeated(5, steady(topSpeed))
	oneSlow := append(repeated(4, steady(topSpeed)), steady(topSpeed/10))
	for _, s := range []scenario{
		{shape: "that fit into one task", sizes: repeated[int64](20, 50e6), speeds: equal},
		{shape: "with one node ready first", sizes: repeated[int64](20, 50e6), speeds: equal, opening: time.Second},
		{shape: "right after an election", sizes: repeated[int64](20, 50e6), speeds: equal, calling: time.Second},
		{shape: "that must be shared", sizes: []int64{1500e6}, speeds: equal},
		{shape: "with a slow node", sizes: repeated[int64](500, 2<<20), speeds: oneSlow},
		{shape: "too large for the slow node", sizes: repeated[int64](16, 60e6), speeds: oneSlow},
		{shape: "under a distant limit", sizes: repeated[int64](100, 4<<20), speeds: append(equal[:2:2], steady(topSpeed/30)), bandwidth: 1 << 30},
		{shape: "that need many streams", sizes: repeated[int64](400, 8e6), speeds: equal, stream: topSpeed / 8},
	} {
		t.Run(s.shape, func(t *testing.T) {
			if o := s.run(t); o.took > o.ideal*3/2+5*time.Second || o.wasted > 0.03 {
				t.Error("want at most 1.5 times the ideal time plus 5 s, and at most 3% wasted")
			}
		})
	}
}
