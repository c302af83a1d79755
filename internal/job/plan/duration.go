package plan

import (
	"math"
	"runtime"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/concurrency"
	"github.com/bucketbrigade/brigade/transfer/limit"
)

// The numbers of sequential round trips that every pass needs, regardless of its size.
const (
	tripsOfPass = 4 // check the stores, read the settings, list the first page and confirm the end
	tripsOfTask = 3 // the first task lists its range and probes a store, and the last lists what it wrote
)

// The cost of splitting a listing among the tasks of one node. The values were fitted to passes
// without changes over 5,000 to 400,000 evenly named objects.
const (
	minPagesToSplit = 12
	tripsOfSplit    = 10 // round trips lost while the tasks ramp up and wind down
	probesOfSplit   = 35 // requests to find the first split points; tasks that finish early add more
	maxProbes       = 90
)

// requestsPerCore is the assumed number of small requests that one CPU core can handle per second,
// including the per-object overhead.
const requestsPerCore = 8000

// doublingRounds models automatic tuning. Unless the user sets the concurrency, a job doubles its
// concurrency and memory about once every doublingRounds rounds. A round is the time it takes to
// copy one object or part.
const doublingRounds = 1.25

// capacity describes the resources that a job runs with.
type capacity struct {
	concurrency     int
	memory          int64
	bytes, requests int64 // rate limits per second; 0 if unknown or unlimited
	shared          int64 // the cluster's limit in bytes per second; 0 if it has none
	grows           bool  // concurrency and memory are maximums that the job ramps up to
}

// load accumulates the cost of all keys.
type load struct {
	transfer.Cost
	keys   int64 // number of keys that need requests
	pieces int64 // number of single-request objects and parts
	// source and destination count the round trips to each store. Each round trip is weighted by
	// the fraction of the node's capacity that it occupies.
	source, destination float64
	chain               int64 // the largest number of sequential round trips for one object
}

func (l *load) add(e transfer.Cost, c capacity) {
	if e == (transfer.Cost{}) {
		return
	}
	l.keys++
	l.Lists += e.Lists
	l.pieces += max(1, e.Parts)
	l.Reads, l.Looks, l.Writes, l.Bytes = l.Reads+e.Reads, l.Looks+e.Looks, l.Writes+e.Writes, l.Bytes+e.Bytes
	slot, memory := 1/float64(c.concurrency), float64(c.memory)
	if e.Parts > 0 {
		memory *= 0.75 // the fraction of memory available to parts
	}
	// Only requests that carry data hold a buffer, and data that does not fit in memory is
	// streamed.
	buffered := 0.0
	if share := float64(e.Buffer) / memory; share <= 1 {
		buffered = max(0, share-slot) * float64(max(1, e.Parts))
	}
	l.source += float64(e.Reads)*slot + buffered
	l.destination += float64(e.Looks-e.Beside+e.Writes)*slot + buffered
	beside := max(0, e.Parts-1)
	l.chain = max(l.chain, max(0, e.Reads-beside)+e.Looks-e.Beside+max(0, e.Writes-beside))
}

func (l *load) merge(more *load) {
	l.Reads, l.Looks, l.Writes, l.Bytes = l.Reads+more.Reads, l.Looks+more.Looks, l.Writes+more.Writes, l.Bytes+more.Bytes
	l.Lists += more.Lists
	// The two loads are phases that run one after the other, so their chains add up too.
	l.keys, l.pieces, l.chain = l.keys+more.keys, l.pieces+more.pieces, l.chain+more.chain
	l.source, l.destination = l.source+more.source, l.destination+more.destination
}

// work holds the load of a set of keys at the job's maximum capacity and at its initial capacity.
type work struct{ load, initial load }

func (w *work) addKey(e transfer.Cost, c capacity) {
	w.load.add(e, c)
	w.initial.add(e, capacity{concurrency: concurrency.Initial, memory: limit.InitialMemory})
}

// listings returns the number of list requests that a pass sends to each store.
func (f *forecaster) listings() (source, destination int64) {
	pages := func(n int64) int64 { return (n + listPageSize - 1) / listPageSize }
	source, destination = 2+pages(f.Objects), 1+max(1, pages(f.atDestination))
	if n := pages(f.Objects); f.splits && n >= minPagesToSplit {
		source += min(maxProbes, probesOfSplit+n/job.TaskSlots)
	}
	if keys := f.load.keys; keys > 0 {
		const early = 4 // each of the first pages becomes a separate task
		tasks := min(early, pages(keys)) + min(keys, max(keys/f.task.Objects, f.load.Bytes/f.task.Bytes))
		if dense := 2*keys >= f.Objects; dense && !f.ofFiles { // range tasks list their range again
			source += pages(f.Objects) + 2*tasks
			destination += pages(f.atDestination) + tasks
		}
		if f.load.Writes > 0 {
			// listings that confirm the writes
			destination += min(2*keys, pages(f.Skip.Objects+f.Extra.Objects+keys))
		}
	}
	return source, destination + f.load.Lists
}

// countRequests sets f.Requests from the given list requests and the per-key requests. Local
// directories do not count, because they need no requests.
func (f *forecaster) countRequests(source, destination int64) {
	if !f.ofFiles {
		f.SourceRequests = Requests{List: source, Read: f.load.Reads + f.settingRequests}
	}
	if !f.toFiles && f.Type != fsm.TypeList {
		f.DestinationRequests = Requests{List: destination, Read: f.load.Looks, Write: f.load.Writes}
	}
	from, to := f.SourceRequests, f.DestinationRequests
	f.Requests = Requests{List: from.List + to.List, Read: from.Read + to.Read, Write: to.Write}
}

// listingTrips returns the number of sequential round trips needed to list a store with the given
// number of objects.
func (f *forecaster) listingTrips(objects int64) float64 {
	pages := float64(objects / listPageSize)
	if !f.splits {
		return pages
	}
	tasks := max(1, min(job.TaskSlots, f.capacity.concurrency/2)) // each task lists both stores
	return min(pages, tripsOfSplit+pages/float64(tasks))
}

// latencySeconds returns the time in seconds that the round trips for all objects take.
func (f *forecaster) latencySeconds() (seconds float64) {
	source, destination := f.requestSeconds()
	atCap := f.load.source*source + f.load.destination*destination
	if !f.capacity.grows || atCap == 0 {
		return atCap
	}
	left := f.initial.source*source + f.initial.destination*destination
	speed, maxSpeed := 1.0, left/atCap
	trips := float64(f.load.Reads+f.load.Looks+f.load.Writes) / float64(f.load.pieces)
	round := doublingRounds * min(trips, float64(f.load.chain)) * (source + destination) / 2
	for ; speed < maxSpeed && left > round*speed; speed *= 2 {
		seconds, left = seconds+round, left-round*speed
	}
	return seconds + left/min(speed, maxSpeed)
}

// estimate sets the duration to the time that the bottleneck needs, plus the fixed round trips at
// the start and end of the pass.
func (f *forecaster) estimate() {
	m, l := f.Measured, &f.load
	if f.Rate = f.capacity.bytes; f.Rate == 0 {
		f.Rate = m.ReadRate
	}
	if shared := f.capacity.shared; shared > 0 && (f.Rate == 0 || shared < f.Rate) {
		f.Rate = shared
	}
	seconds := 0.0
	bound := func(name string, amount, perSecond float64) {
		if perSecond > 0 && amount/perSecond > seconds {
			seconds, f.BoundBy = amount/perSecond, name
		}
	}
	bound("listing", f.listingTrips(f.Objects)*m.SourceLatency, 1)
	bound("listing", f.listingTrips(f.atDestination)*m.DestinationLatency, 1)
	bound("listing", m.Listing, 1)
	bound("latency", f.latencySeconds(), 1)
	bound("processor", float64(l.Reads+l.Looks+l.Writes), float64(requestsPerCore*runtime.GOMAXPROCS(0)))
	bound("bandwidth", float64(l.Bytes), float64(f.Rate))
	bound("limits.requests", float64(f.Requests.List+f.Requests.Read+f.Requests.Write), float64(f.capacity.requests))
	bound("disk", f.directorySeconds(), 1)
	trips := max(f.fixedTrips(), f.bucketTrips/job.TaskSlots)
	f.Seconds = max(1, int64(math.Ceil(seconds+float64(trips)*(m.SourceLatency+m.DestinationLatency)/2)))
}

// fixedTrips returns the number of sequential round trips at the start and end of a pass.
func (f *forecaster) fixedTrips() int64 {
	if f.load.keys == 0 {
		return tripsOfPass
	}
	return tripsOfPass + tripsOfTask + f.load.chain
}

// maxRate returns the highest rate in a timetable, or 0 if any period is unlimited.
func maxRate(slots []fsm.RateSlot) (highest int64) {
	for _, s := range slots {
		if s.Rate == 0 {
			return 0
		}
		highest = max(highest, s.Rate)
	}
	return highest
}
