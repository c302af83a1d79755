//go:build integration

package liveness

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// effect is what a fault does to a request.
type effect int

const (
	refuses      effect = iota // the connection is refused
	dropsPackets               // the connection times out
	hangs                      // there is no response until the fault ends
	throttles                  // HTTP 503 above a rate
	fails                      // HTTP 500
	denies                     // HTTP 403 for a missing permission
	rejectsKey                 // HTTP 403 for invalid credentials
)

// target is what a request is for. The key is "" for a listing, and the bucket too for one of buckets.
type target struct{ store, bucket, key string }

// fault is a condition of a store. An empty bucket, prefix or node matches all.
type fault struct {
	effect                effect
	store, bucket, prefix string
	node                  string
}

func (f *fault) on(node string) bool { return f.node == "" || f.node == node }

func (f *fault) hits(node string, to target) bool {
	return f.store == to.store && f.on(node) && (f.bucket == "" || f.bucket == to.bucket) &&
		strings.HasPrefix(to.key, f.prefix)
}

// touches reports whether a fault hits any of a job's requests.
func (f *fault) touches(j *job) bool {
	return (f.store == j.source || f.store == j.destination) && (f.bucket == "" || strings.HasPrefix(f.bucket, j.id+"-"))
}

// trouble is a kind of fault of a store.
type trouble struct {
	name      string
	effect    effect
	mount     bool
	oneNode   bool
	oneBucket bool          // of each job that the trouble is aimed at
	prefix    string        // within that bucket
	lasts     time.Duration // 0 means until the episode ends
}

var troubles = []trouble{
	{name: "restarts", effect: refuses, lasts: 15 * time.Second},
	{name: "is down", effect: refuses},
	{name: "hangs", effect: hangs},
	{name: "throttles", effect: throttles},
	{name: "responds 500 for one bucket", effect: fails, oneBucket: true},
	{name: "responds 500 for one object", effect: fails, oneBucket: true, prefix: keyOf(1)},
	{name: "denies a prefix", effect: denies, oneBucket: true, prefix: "p0/"},
	{name: "rejects a job's credentials", effect: rejectsKey, oneBucket: true},
	{name: "refuses one node", effect: refuses, oneNode: true},
	{name: "is unreachable from one node", effect: dropsPackets, oneNode: true},
	{name: "responds 403 to one node", effect: denies, oneNode: true},
	{name: "hangs", effect: hangs, mount: true},
	{name: "hangs on one node", effect: hangs, mount: true, oneNode: true},
}

// inject starts a trouble in a store, and returns the function that ends it.
func (w *world) inject(r *rand.Rand, t trouble, store string, victims []*job) (heal func()) {
	template, text := fault{effect: t.effect, store: store, prefix: t.prefix}, store+" "+t.name
	if t.oneNode {
		template.node = pick(r, w.cluster.working()...).id
		text += " (" + template.node + ")"
	}
	faults := []*fault{&template}
	if t.oneBucket {
		faults = nil
		for _, j := range victims {
			f := template
			f.bucket = pick(r, j.buckets...).name
			faults = append(faults, &f)
			w.logf(j.id, "the fault is in %s/%s", f.bucket, f.prefix)
		}
	}
	w.stores.setFaults(slices.Concat(w.stores.faults(), faults))
	w.announce(0, "FAULT: %s", text)
	return func() {
		active := slices.Clone(w.stores.faults())
		w.stores.setFaults(slices.DeleteFunc(active, func(f *fault) bool { return slices.Contains(faults, f) }))
		w.announce(0, "OVER: %s", text)
	}
}

// disturbances are the events in a cluster. Each returns the function that undoes it, or nil.
var disturbances = []func(*world, *rand.Rand) (undo func()){
	(*world).changeLeader, (*world).restartNode, (*world).crashNode, (*world).joinNode, (*world).leaveNode,
	(*world).drainNode, (*world).pauseJob,
}

func (w *world) changeLeader(*rand.Rand) func() {
	w.cluster.elect()
	w.announce(electionTime, "%s becomes the leader", w.cluster.term.Load().node.id)
	return nil
}

// crash kills a node, and returns the function that starts it again.
func (w *world) crash(n *node) (restart func()) {
	w.cluster.crash(n)
	w.announce(protocol.LeaseTTL, "FAULT: %s crashes", n.id)
	return func() { w.start(n) }
}

func (w *world) start(n *node) {
	w.cluster.start(n)
	w.announce(electionTime, "%s starts", n.id)
}

func (w *world) restartNode(r *rand.Rand) func() {
	restart := w.crash(pick(r, w.cluster.working()...))
	w.run(between(r, time.Second, 25*time.Second))
	restart()
	return nil
}

func (w *world) joinNode(*rand.Rand) func() {
	if len(w.cluster.nodes) < maxNodes {
		w.start(w.cluster.add())
	}
	return nil
}

// spareNode returns a working node that is not the only one. Another node joins if necessary.
func (w *world) spareNode(r *rand.Rand) *node {
	n := pick(r, w.cluster.working()...)
	if len(w.cluster.working()) == 1 {
		w.start(w.cluster.add())
	}
	return n
}

func (w *world) crashNode(r *rand.Rand) func() { return w.crash(w.spareNode(r)) }

func (w *world) leaveNode(r *rand.Rand) func() {
	n := w.spareNode(r)
	w.cluster.stop(n, client.Left)
	w.departures[n.id]++
	w.announce(drainTimeout, "%s leaves", n.id)
	return func() { w.start(n) }
}

func (w *world) drainNode(r *rand.Rand) func() {
	n := w.spareNode(r)
	w.must(fsm.SetNode{Node: n.id, Draining: true})
	w.cluster.stop(n, client.Alive)
	w.announce(drainTimeout, "%s drains", n.id)
	return func() {
		w.must(fsm.SetNode{Node: n.id})
		w.start(n)
	}
}

func (w *world) pauseJob(r *rand.Rand) func() {
	j := pick(r, w.jobs...)
	pause := fsm.PauseJob{Job: j.id, Nonce: j.nonce, Class: fsm.OperatorClass}
	if j.alerted || w.cluster.propose(pause) != nil || w.stored(j).Class != fsm.OperatorClass {
		return nil // The job has ended, or has already stopped by itself.
	}
	j.pausedAt = w.clock.Now()
	w.logf(j.id, "the operator pauses the job")
	return func() {
		w.must(fsm.ContinueJob{Job: j.id, Nonce: j.nonce})
		w.logf(j.id, "the operator resumes the job")
		j.pausedAt = time.Time{}
		j.sick = j.sick || j.kind == watching || j.kind == polling // It really lags now.
	}
}

// machineProblems are the problems of nodes and the quorum. Each returns the function that ends it.
var machineProblems = []func(*world, *rand.Rand) (undo func()){
	(*world).crashNode, (*world).loseNode, (*world).stopNode, (*world).fillDisk, (*world).loseQuorum,
	(*world).stopAllButOne,
}

func (w *world) loseNode(r *rand.Rand) func() {
	n := w.spareNode(r)
	w.crash(n)
	return func() {
		w.cluster.setState(n, client.Left, false)
		w.announce(0, "the operator removes %s", n.id)
	}
}

func (w *world) stopNode(r *rand.Rand) func() {
	n := w.spareNode(r)
	w.cluster.stop(n, client.Dead)
	w.announce(electionTime, "%s stops cleanly", n.id)
	return func() { w.start(n) }
}

func (w *world) stopAllButOne(r *rand.Rand) func() {
	for len(w.cluster.working()) < 3 {
		w.start(w.cluster.add())
	}
	var stopped []*node
	for len(w.cluster.working()) > 1 {
		w.run(between(r, time.Second, time.Minute))
		n := pick(r, w.cluster.working()...)
		w.cluster.stop(n, client.Dead)
		w.announce(electionTime, "%s stops cleanly", n.id)
		stopped = append(stopped, n)
	}
	return func() {
		for _, n := range stopped {
			w.start(n)
		}
	}
}

func (w *world) fillDisk(r *rand.Rand) func() {
	n := pick(r, w.cluster.working()...)
	set := func(low bool) {
		w.cluster.change(func() { n.diskLow = low })
		w.announce(0, "the disk of %s is full: %v", n.id, low)
	}
	set(true)
	return func() { set(false) }
}

func (w *world) loseQuorum(*rand.Rand) func() {
	set := func(lost bool) {
		w.cluster.noQuorum = lost
		w.cluster.elect()
		w.announce(electionTime, "the quorum is lost: %v", lost)
	}
	set(true)
	return func() { set(false) }
}
