//go:build integration

package liveness

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

const (
	episodes = 3
	minDays  = 3
)

var anyKind = []kind{oneOff, oneOff, oneOff, frequent, twiceDaily, nightly, watching, polling}

// play runs the seed's episodes, beside two jobs that last for the whole run. One seed in ten has
// no faults.
func (w *world) play() {
	r := w.random(1)
	w.probeAlone = w.probe(r)
	w.submit("standing", drawPlan(r, nightly))
	w.submit("standing", drawPlan(r, twiceDaily, watching))
	for i := range episodes {
		w.logf("", "episode %d", i+1)
		w.episode(w.random(2+i), w.seed%10 == 0)
		w.changeSources()
		w.pass(between(r, time.Hour, 12*time.Hour))
	}
	w.pass(w.clock.start.Add(minDays * day).Sub(w.clock.Now()))
	w.await((*job).settled)
	if w.seed%10 != 0 {
		w.breakMachines(w.random(-1))
	}
}

// breakMachines causes each of machineProblems for a short or a long time. It removes the jobs first,
// because their ledgers assume a quorum.
func (w *world) breakMachines(r *rand.Rand) {
	for _, j := range slices.Clone(w.jobs) {
		w.remove(j)
	}
	for _, i := range r.Perm(len(machineProblems)) {
		undo := machineProblems[i](w, r)
		duration := pick(r, 10*time.Second, 5*time.Minute, time.Hour, 27*time.Hour)
		w.pass(duration / 2)
		switch r.IntN(3) {
		case 0:
			w.changeLeader(r)
		case 1:
			if len(w.cluster.working()) > 1 { // Some node must remember a no-leader alarm.
				w.run(reactionTime)
				w.restartNode(r)
			}
		}
		w.pass(duration / 2)
		undo()
		w.run(2 * reactionTime)
		w.pass(pick(r, 10*time.Second, 2*time.Hour))
	}
	w.pass(time.Hour)
}

// episode runs new jobs through some faults, waits for their recovery, and removes them.
func (w *world) episode(r *rand.Rand, calm bool) {
	standing := slices.Clone(w.jobs)
	for range 1 + r.IntN(2) {
		p := drawPlan(r, anyKind...)
		if r.IntN(5) == 0 {
			p.use(r, mount)
		}
		w.submit("bystander", p)
	}
	var undo []func()
	if calm || r.IntN(8) == 0 {
		w.run(between(r, time.Second, 5*time.Second))
	} else {
		undo = w.breakThings(r)
	}
	w.probe(r)

	// Jobs do what they still can, and are reported if that is not enough.
	duration := pick(r, time.Minute, 10*time.Minute, 3*time.Hour, 3*time.Hour, 27*time.Hour, 50*time.Hour)
	first := min(duration/2, between(r, time.Minute, 25*time.Minute))
	w.pass(first)
	w.changeSources()
	if !calm && r.IntN(3) == 0 {
		w.changeLeader(r)
	}
	w.pass(duration - first)
	w.await(func(j *job) bool { return !j.owes })
	w.probe(r)

	for _, f := range undo {
		if f != nil {
			f()
		}
	}
	w.await((*job).settled)
	for _, j := range slices.Clone(w.jobs) {
		if !slices.Contains(standing, j) || j.violated[progress] {
			w.remove(j)
		}
	}
}

// breakThings starts an episode's faults, and returns the functions that end them. Some may be nil.
func (w *world) breakThings(r *rand.Rand) (undo []func()) {
	switch r.IntN(12) {
	case 0:
		undo = append(undo, w.strandJobs(r))
	case 1, 2:
		awaitFirstRead(w.jobs[len(w.jobs)-1])
		undo = append(undo, pick(r, disturbances...)(w, r))
	case 3:
		undo = append(undo, w.breakStore(r, 2), w.breakStore(r, 2))
	case 4, 5, 6:
		undo = append(undo, w.breakStore(r, 3), pick(r, disturbances...)(w, r))
	case 7:
		undo = append(undo, w.breakStore(r, 20))
	default:
		undo = append(undo, w.breakStore(r, 4))
	}
	// A probe is not expected to be prompt while the cluster has yet to notice that a node is gone.
	w.run(max(between(r, 2*time.Second, 15*time.Second), w.reactsUntil-w.clock.Monotonic()))
	return undo
}

// breakStore submits between half and all of maxVictims jobs, and gives one of their stores a fault.
func (w *world) breakStore(r *rand.Rand, maxVictims int) (heal func()) {
	t, store := pick(r, troubles...), pick(r, servers...)
	if t.mount {
		store = mount
	}
	var victims []*job
	for range maxVictims - r.IntN(maxVictims/2+1) {
		p := drawPlan(r, anyKind...)
		if len(victims) >= 3 { // Further victims are small, to save time.
			p.bucketCount, p.objectCount, p.limited = min(p.bucketCount, 2), min(p.objectCount, 6), false
		}
		if len(victims) == 0 && t.lasts > 0 { // Some buckets start during even a short fault.
			p.allBuckets, p.bucketCount, p.objectCount, p.limited = true, 40, 1, false
		}
		p.use(r, store)
		victims = append(victims, w.submit("victim", p))
	}

	// The fault begins before the jobs have reached the store, as their first pass starts, while they
	// copy, or before a later pass.
	timing := pick(r, "before", "starting", "starting", "during", "during", "later", "later")
	switch timing {
	case "starting":
		awaitBriefly(func() bool { return w.stored(victims[0]).Pass > 0 })
	case "during":
		awaitFirstRead(victims[0])
	case "later":
		w.await(func(j *job) bool { return !j.owes })
		i := slices.IndexFunc(victims, func(j *job) bool { return j.state.NextAt != 0 })
		if i >= 0 {
			w.pass(time.Unix(0, victims[i].state.NextAt).Sub(w.clock.Now()) - 5*time.Second)
		}
		p := plan{kind: oneOff, bucketCount: 1, objectCount: 30} // This job is copying when the fault begins.
		p.source, p.destination = victims[0].source, victims[0].destination
		victims = append(victims, w.submit("victim", p))
		awaitFirstRead(victims[len(victims)-1])
	}
	heal = w.inject(r, t, store, victims)
	for _, j := range w.jobs {
		if timing == "later" && slices.Contains(victims, j) {
			w.changeSource(j, 1)
		}
	}
	if t.lasts == 0 {
		return heal
	}
	w.run(t.lasts)
	heal()
	return nil
}

// strandJobs submits jobs that only one node may run, and crashes that node.
func (w *world) strandJobs(r *rand.Rand) (restart func()) {
	n := w.spareNode(r)
	var last *job
	for range 1 + r.IntN(3) {
		p := drawPlan(r, anyKind...)
		p.placement = n.id
		last = w.submit("placed", p)
	}
	switch r.IntN(3) {
	case 0:
		awaitFirstRead(last)
	case 1:
		w.await(func(j *job) bool { return !j.owes })
	}
	return w.crash(n)
}

// awaitBriefly waits up to 5 s for a condition, and notices it sooner than a request can complete.
func awaitBriefly(done func() bool) {
	for i := 0; i < 200 && !done(); i++ {
		time.Sleep(25 * time.Millisecond)
	}
}

func awaitFirstRead(j *job) { awaitBriefly(func() bool { return j.firstRead.Load() != 0 }) }

func (w *world) changeSources() {
	for _, j := range w.jobs {
		w.changeSource(j, 0.2)
	}
}

// probe runs a small job between two healthy servers, checks its isolation, and returns its duration.
// The servers may have faults in other buckets.
func (w *world) probe(r *rand.Rand) time.Duration {
	healthy := slices.DeleteFunc(slices.Clone(servers), func(name string) bool {
		return slices.ContainsFunc(w.stores.faults(), func(f *fault) bool {
			return f.store == name && f.bucket == ""
		})
	})
	r.Shuffle(len(healthy), func(a, b int) { healthy[a], healthy[b] = healthy[b], healthy[a] })
	j := w.submit("probe", plan{
		kind: oneOff, source: healthy[0], destination: healthy[1], bucketCount: 1, objectCount: 8,
		priority: pick(r, 0, 0, 10, 1000),
	})
	defer w.remove(j)
	w.checkIsolation(j)
	if j.state.State != fsm.Succeeded {
		return 0
	}
	return time.Duration(j.state.Finished - j.state.Submitted)
}
