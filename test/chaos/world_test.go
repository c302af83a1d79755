//go:build integration && linux

package chaos_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/netlab"
	"github.com/bucketbrigade/brigade/test/s3op"
	"github.com/bucketbrigade/brigade/test/servers"
)

// side is one of the two stores that all jobs use, as nodes see it.
type side struct {
	proxy *faults.Proxy
	echo  *echo
	url   string
	rules map[int]faults.Rule // by event
	usual []faults.Rule
}

// world is where a plan happens.
type world struct {
	*plan
	lab                 *netlab.Lab
	nodes               []*node // the nodes that should run; only for the goroutine that plays the plan
	spare               *node   // an empty machine that does not run
	worker              *node   // a temporary worker; it does not run if the plan starts with the release
	shared              *sharedDisk
	storeHost           *netlab.Host
	cloneHost           *netlab.Host
	gateway             *servers.S3Server
	source, destination *side
	faultless           *side
	cut                 map[int]bool  // events that the network has now
	direct              *faults.Proxy // to the gateway, without faults
	empty               *bucket
	sample              *bucket // a few objects under from/, for the jobs that the test adds as probes
	mail                *post
	jobs                []*job
	wiped               string // ID of the node that was replaced last
	began               time.Time
	calm                chan struct{} // closed when everything is healed
	upgraded            chan struct{} // closed when no node runs the released program
	limitChanges        chan map[string]string
	performed           map[fault]int // how often each fault and operation took place
	singleCopies        bool          // an operation since the last wipe may have left records on one node only

	// requests is held for reading during each request of an operator. An operation that rolls the
	// state back holds it for writing, so that no acknowledged request is rolled back.
	requests    sync.RWMutex
	reachable   atomic.Pointer[[]*node] // the nodes that operators call
	destroyed   sync.Map                // has the IDs of the machines that are gone for good as keys
	recoveries  atomic.Int64            // how often raft recover has run
	fingerprint atomic.Pointer[string]  // of the key that signed the first report

	wipes, mailOutages atomic.Int64 // so far
	mailDown           atomic.Int64 // outages that last

	lateBegun, lateEnded atomic.Int64 // count the faults that may cause late writes
}

// usualLatency keeps objects in flight for a while, so that faults find some.
const usualLatency = time.Second

func newWorld(t *testing.T, p *plan) *world {
	t.Helper()
	w := &world{plan: p, lab: netlab.New(t, p.nodes+4), gateway: servers.StartVersityGW(t), cut: map[int]bool{},
		calm: make(chan struct{}), upgraded: make(chan struct{}), performed: map[fault]int{},
		limitChanges: make(chan map[string]string, 3*len(p.events))}
	w.shared = newSharedDisk(t)
	machines := newNodes(t, w.lab.Hosts[:p.nodes+1], p.old)
	w.setNodes(machines[:p.nodes])
	w.spare, w.storeHost, w.cloneHost = machines[p.nodes], w.lab.Hosts[p.nodes+1], w.lab.Hosts[p.nodes+2]
	w.worker = newWorker(t, w.lab.Hosts[p.nodes+3], machines[0])
	if !p.old {
		close(w.upgraded)
		w.worker.start(t)
	}
	w.sample, w.mail = newSample(t, w.gateway), newPost(t, w)
	w.direct, w.empty, w.began = w.proxy(t), newBucket(t, w.gateway), time.Now()
	w.source = w.serve(t, faults.Rule{Ops: []s3op.Operation{s3op.GetObject}, Fault: faults.Fault{Latency: usualLatency}})
	w.faultless = w.serve(t)
	w.destination = w.serve(t,
		faults.Rule{Ops: []s3op.Operation{s3op.PutObject, s3op.UploadPart}, Fault: faults.Fault{Latency: usualLatency}})
	for _, n := range w.nodes {
		n.start(t)
	}
	return w
}

// setNodes sets the nodes that should run, and that operators call.
func (w *world) setNodes(nodes []*node) {
	nodes = slices.Clone(nodes)
	w.nodes = nodes
	w.reachable.Store(&nodes)
}

// anyNode returns a random node for an operator to call.
func (w *world) anyNode(r *rand.Rand) *node { return pick(r, *w.reachable.Load()...) }

func (w *world) proxy(t *testing.T) *faults.Proxy {
	gw := w.gateway
	return faults.Start(t, faults.Target{URL: gw.URL, Region: gw.Region, AccessKey: gw.AccessKey, SecretKey: gw.SecretKey})
}

// serve has a proxy before the server answer on the host behind those of the nodes.
func (w *world) serve(t *testing.T, usual ...faults.Rule) *side {
	t.Helper()
	s := &side{proxy: w.proxy(t), rules: map[int]faults.Rule{}, usual: usual}
	s.echo = &echo{next: s.proxy}
	s.renew()
	listener := w.storeHost.Listen(t, 0)
	server := &http.Server{Handler: s.echo}
	var running sync.WaitGroup
	running.Go(func() { _ = server.Serve(listener) }) // it ends when it is closed
	t.Cleanup(func() {
		server.Close()
		running.Wait()
	})
	s.url = "http://" + listener.Addr().String()
	return s
}

// renew has the faults of now befall the requests.
func (s *side) renew() {
	rules := []faults.Rule{refuseOneKey} // The first matching rule applies, and some faults let the write through.
	for _, r := range s.rules {
		rules = append(rules, r)
	}
	s.proxy.Replace(append(rules, s.usual...)...)
}

// play has the plan happen, and then heals everything. The plan's clock stands while a fault is being made, so that each lasts as long as it
// should; a slow machine gets through fewer of them in its time.
func (w *world) play(t *testing.T) {
	heal, end := map[int]func(){}, time.Now().Add(w.lasts)
	var now time.Duration
	for _, m := range w.moments() {
		if !tick.Sleep(t.Context(), min(m.at-now, time.Until(end))) || t.Failed() {
			t.FailNow()
		}
		now = max(now, m.at)
		switch e := w.events[m.event]; {
		case m.ends && heal[m.event] != nil:
			heal[m.event]()
		case m.ends, time.Now().After(end) && !e.do.isRequired():
		case e.do.isOperation():
			ended := w.trackLateWrites(e.do)
			w.perform(t, e)
			ended()
			now = e.until
		default:
			ended := w.trackLateWrites(e.do)
			undo := w.cause(t, m.event)
			heal[m.event] = func() {
				undo()
				ended()
			}
			w.performed[e.do]++
			t.Logf("%s %v", time.Now().Format(time.TimeOnly), e)
		}
	}
	tick.Sleep(t.Context(), time.Until(end))
	close(w.limitChanges)
	close(w.calm)
}

func (w *world) healed() bool {
	select {
	case <-w.calm:
		return true
	default:
		return false
	}
}

// cause makes the fault of an event, and returns what ends it.
func (w *world) cause(t *testing.T, i int) (heal func()) {
	t.Helper()
	e := w.events[i]
	if e.share > 0 {
		return w.disturbStore(i, e)
	}
	n := w.nodes[e.node]
	switch e.do {
	case kill:
		n.kill(t)
	case unplug:
		cutPower(t, n)
	case replace:
		w.wipe(t, n)
	case twin:
		w.clone(t, n)
	case upgrade:
		n.upgrade(t)
		if w.performed[upgrade] == len(w.nodes)-1 {
			close(w.upgraded)
		}
	case limited:
		return w.limit(e)
	case reclaimed, terminated:
		return w.reclaimWorker(t, e.do)
	case outage:
		w.destroyWorker(t) // It may have the shared disk open.
		cutPower(t, w.nodes...)
		w.shared.losePower(t, w.performed[outage]%2 == 1)
		return func() { w.supervise(t) }
	case tamper:
		stop := n.inject(t, e.injection)
		return func() {
			stop()
			n.start(t)
		}
	case suspend:
		n.signal(t, syscall.SIGSTOP)
		return func() { n.signal(t, syscall.SIGCONT) }
	case fill:
		n.disk.Fill(t)
		return func() { n.disk.Free(t) }
	case narrow:
		n.host.Limit(t, narrowLine)
		return func() { n.host.Limit(t, wideLine) }
	case noMail:
		w.mailDown.Add(1)
		w.mailOutages.Add(1)
		return func() { w.mailDown.Add(-1) }
	default:
		return w.disturbNetwork(t, i)
	}
	return func() { n.start(t) }
}

// supervise starts the nodes that do not run, as a service manager does, and ends the test if something was found.
func (w *world) supervise(t *testing.T) {
	t.Helper()
	for _, n := range w.nodes {
		n.start(t)
	}
	if t.Failed() {
		t.FailNow()
	}
}

func (w *world) disturbNetwork(t *testing.T, i int) (heal func()) {
	w.cut[i] = true
	w.cutLines(t, w.events[i])
	return func() {
		delete(w.cut, i)
		w.lab.Heal(t)
		for i := range w.cut {
			w.cutLines(t, w.events[i])
		}
	}
}

func (w *world) cutLines(t *testing.T, e event) {
	t.Helper()
	at := w.nodes[e.node].host
	switch e.do {
	case isolate:
		w.lab.Isolate(t, at)
	case mute:
		w.lab.Mute(t, at)
	case deafen:
		w.lab.Deafen(t, at)
	case split:
		w.lab.Split(t, hostsOf(w.nodes[:e.node+1]), hostsOf(w.nodes[e.node+1:]))
	case oneWay:
		w.lab.CutOneWay(t, at, w.nodes[(e.node+1)%w.plan.nodes].host)
	}
}

// disturbStore has a fault befall some of the requests.
func (w *world) disturbStore(i int, e event) (heal func()) {
	s := w.destination
	if e.source {
		s = w.source
	}
	r, over := w.random(e.String()), make(chan struct{})
	rule := faults.Rule{Fault: faultOf(e, over), Match: func(string) bool { return r.IntN(100) < e.share }} // called under the proxy's lock
	if e.do == unsorted {
		rule.Ops = []s3op.Operation{s3op.ListObjects}
	}
	s.rules[i] = rule
	s.renew()
	return func() {
		delete(s.rules, i)
		s.renew()
		close(over)
	}
}

func faultOf(e event, over <-chan struct{}) faults.Fault {
	switch e.do {
	case throttle:
		return faults.Fault{Status: http.StatusTooManyRequests, Code: "TooManyRequests"}
	case busy:
		return faults.Fault{Status: http.StatusServiceUnavailable, Code: "SlowDown"}
	case hang:
		return faults.Fault{Until: over}
	case unsorted:
		return faults.Fault{Lie: func(l *faults.Listing) { slices.Reverse(l.Entries) }}
	case reset:
		return faults.Fault{Reset: true}
	case cutAsked:
		return faults.Fault{CutRequest: 40}
	case cutGiven:
		return faults.Fault{CutResponse: 40}
	case unsaid:
		return faults.Fault{DropAnswer: true}
	case okay:
		return faults.Fault{Status: http.StatusOK, Code: "InternalError"}
	}
	return faults.Fault{Latency: 3 * time.Second}
}

// place describes a side of a job. It sets list_order=bytes because the oracle judges one pass at a
// time, and the fault unsorted would otherwise replace a pass with a new one.
func (w *world) place(at *side, b *bucket, prefix string) map[string]any {
	return map[string]any{"url": fmt.Sprintf("s3://%s/%s?endpoint=%s&list_order=bytes&region=%s", b.name, prefix, at.url, w.gateway.Region),
		"access_key": w.gateway.AccessKey, "secret_key": w.gateway.SecretKey}
}

// emptyJob describes a job that has nothing to copy, with one more key.
func (w *world) emptyJob(id, key string, value any) []byte {
	return encode(map[string]any{"id": id, "source": w.place(w.source, w.empty, "from/"), "destination": w.place(w.destination, w.empty, id+"/"), key: value})
}

func encode(description map[string]any) []byte {
	text, _ := json.Marshal(description) // maps of texts and numbers always can be
	return text
}
