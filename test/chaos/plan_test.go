//go:build integration && linux

package chaos_test

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// fault is one kind of trouble.
type fault string

// The faults of nodes and of their network.
const (
	kill    fault = "killed"        // kill -9, and started again
	unplug  fault = "without power" // and what it has not synced is lost
	tamper  fault = "under strace"
	noMail  fault = "mail server down"
	outage  fault = "power outage" // all nodes and the shared disk at once
	suspend fault = "suspended"    // SIGSTOP, for longer than a lease or not
	isolate fault = "isolated"     // from all others, and from the stores
	mute    fault = "mute"         // nothing that it sends arrives
	deafen  fault = "deaf"         // nothing that is sent to it arrives
	split   fault = "split off"    // nodes up to this one hear those behind it no more
	oneWay  fault = "unheard"      // by the node after it
	narrow  fault = "behind a narrow line"
	flap    fault = "isolated again and again"
	fill    fault = "out of disk space"
	replace fault = "replaced" // by a machine with an empty folder
	twin    fault = "copied"   // and the copy started elsewhere
	upgrade fault = "given the new program"
)

// limited is a cluster limit that is set, possibly changed, and removed again.
const limited fault = "limited"

// The faults of stores, each of which befalls some of the requests.
const (
	throttle fault = "answers 429"
	busy     fault = "answers 503"
	hang     fault = "hangs"
	reset    fault = "resets connections"
	cutAsked fault = "breaks off requests"
	cutGiven fault = "breaks off answers"
	unsaid   fault = "does it and does not answer"
	okay     fault = "answers 200 with an error"
	unsorted fault = "lists out of order"
	slow     fault = "is slow"
)

var (
	// ofNodes are drawn from, each as often as it stands here; ofOld are those that the released program stands as well.
	ofNodes  = append([]fault{fill, fill, replace, twin, unplug, unplug, tamper, tamper, tamper, tamper, noMail}, ofOld...)
	ofOld    = []fault{kill, kill, kill, outage, suspend, suspend, suspend, isolate, isolate, mute, deafen, split, oneWay, narrow, flap}
	ofStores = []fault{throttle, busy, hang, reset, cutAsked, cutGiven, unsaid, okay, unsorted, slow}
)

// event is a fault that lasts for a while.
type event struct {
	at, until time.Duration
	do        fault
	node      int      // that it befalls
	source    bool     // of a store: it is the one that jobs read
	share     int      // of a store: in a hundred requests
	injection string   // of strace
	setting   string   // the name of the cluster limit, for limited
	values    []string // the values that setting takes in turn
}

func (e event) String() string {
	who := fmt.Sprintf("n%d", e.node+1)
	if e.share > 0 {
		who = map[bool]string{true: "source", false: "destination"}[e.source] + fmt.Sprintf(", %d in 100 requests,", e.share)
	}
	if e.do == noMail || e.do == outage || e.do == limited {
		who = "for all,"
	}
	if e.do == reclaimed || e.do == terminated {
		who = workerName
	}
	detail := e.injection
	if e.setting != "" {
		detail = e.setting + "=" + strings.Join(e.values, ", then ")
	}
	return fmt.Sprintf("%5.1f to %5.1f s: %s %s %s", e.at.Seconds(), e.until.Seconds(), who, e.do, detail)
}

// plan is what goes wrong in a run, and with how many nodes.
type plan struct {
	seed   uint64
	nodes  int
	lasts  time.Duration
	old    bool // the cluster begins with the released program, and is upgraded node by node
	events []event
}

// gap is the mean time between two faults.
const gap = 2500 * time.Millisecond

// draw makes the plan of a seed. If only has operations, they replace the set of cluster operations, and
// likewise for the faults of nodes.
func draw(seed uint64, lasts time.Duration, only ...fault) *plan {
	r := rand.New(rand.NewPCG(seed, 0xc4a05))
	p := &plan{seed: seed, nodes: pick(r, 3, 3, 3, 5), lasts: lasts, old: r.IntN(5) == 0}
	able, upgraded := ofNodes, time.Duration(0)
	if p.old {
		able = ofOld
		for i := range p.nodes {
			at := time.Duration(r.Int64N(int64(lasts * 2 / 3))) // The rest is left for operations.
			p.schedule(upgrade, i, at, 0)
			upgraded = max(upgraded, at)
		}
	}
	if chosen := slices.DeleteFunc(slices.Clone(only), fault.isOperation); len(chosen) > 0 {
		able = chosen
	}
	operations := newOperationPlanner(p, upgraded, slices.DeleteFunc(slices.Clone(only), func(f fault) bool { return !f.isOperation() }))
	defer operations.finish()
	for at := gap; at < lasts; at += time.Duration(r.Int64N(int64(2 * gap))) {
		at = operations.insert(at)
		if at >= lasts {
			break
		}
		do, node, long := able[r.IntN(len(able))], r.IntN(p.nodes), time.Second+time.Duration(r.Int64N(int64(8*time.Second)))
		switch {
		case r.IntN(3) == 0:
			e := event{at: at, until: at + long, do: ofStores[r.IntN(len(ofStores))], source: r.IntN(3) == 0, share: 5 + r.IntN(96)}
			p.events = append(p.events, e)
		case do == tamper:
			p.events = append(p.events, event{at: at, until: at + long, do: do, node: node, injection: drawInjection(r)})
		case do == replace, do == twin: // beside other faults they may cost a majority or make two, which no program survives
			for _, e := range p.events {
				at = max(at, e.until)
			}
			if at < lasts {
				p.schedule(do, node, at, long)
			}
		case do == flap:
			for n := range time.Duration(3 + r.IntN(8)) {
				p.schedule(isolate, node, at+n*flapping, flapping/2)
			}
		case do == suspend && r.IntN(2) == 0: // work is given to others once a lease has ended, and that takes 15 s
			p.schedule(do, node, at, long+15*time.Second)
		default:
			p.schedule(do, node, at, long)
		}
	}
	return p
}

func pick[T any](r *rand.Rand, of ...T) T { return of[r.IntN(len(of))] }

// random returns the seed's generator for one purpose.
func (p *plan) random(purpose string) *rand.Rand {
	return rand.New(rand.NewPCG(p.seed, uint64(crc32.ChecksumIEEE([]byte(purpose)))))
}

// flapping is how often a line that flaps is lost.
const flapping = 700 * time.Millisecond

func (p *plan) schedule(do fault, node int, at, long time.Duration) {
	p.events = append(p.events, event{at: at, until: at + long, do: do, node: node})
}

// String gives the plan as a script.
func (p *plan) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "seed %d: %d nodes, %v", p.seed, p.nodes, p.lasts)
	if p.old {
		b.WriteString(", upgraded from the release")
	}
	for _, e := range p.events {
		fmt.Fprintf(&b, "\n  %s", e)
	}
	return b.String()
}

// moment is the begin or the end of an event.
type moment struct {
	at    time.Duration
	event int
	ends  bool
}

// moments are those of the plan in their order. What would last beyond the plan ends with it.
func (p *plan) moments() (all []moment) {
	for i, e := range p.events {
		all = append(all, moment{min(e.at, p.lasts), i, false}, moment{min(e.until, p.lasts), i, true})
	}
	slices.SortStableFunc(all, func(a, b moment) int { return cmp.Compare(a.at, b.at) })
	return all
}
