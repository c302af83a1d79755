//go:build integration

package liveness

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	appjob "github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
)

// kind says when a job's passes run.
type kind string

const (
	oneOff     kind = "one-off"
	frequent   kind = "every 10 minutes"
	twiceDaily kind = "every 12 hours"
	nightly    kind = "nightly"
	watching   kind = "watching events"
	polling    kind = "watching by polling"
)

var schedules = map[kind]fsm.Schedule{
	frequent: {Every: int64(10 * time.Minute)}, twiceDaily: {Every: int64(12 * time.Hour)}, nightly: {Cron: "30 2 * * *"},
}

const (
	pollInterval = 10 * time.Second
	// maxPollGap is how much may be skipped between two passes of a healthy job that polls. Its
	// interval is a timer, which skips do not shorten, and a longer gap would justify an alert.
	maxPollGap = 20 * time.Minute
	// shortLife is the age at which a healthy job with frequent passes is removed, to allow long skips.
	shortLife = 40 * time.Minute
	// limitedTime is how long a job with a bandwidth limit needs to copy all of its objects.
	limitedTime = 40 * time.Second

	objectSize = 64 << 10
	fileSize   = 1 << 20 // of the objects of a job with a mount; eight fill a node's buffers
)

var taskSize = fsm.TaskSpec{Objects: 10_000, Bytes: 1e9}

// plan describes a job.
type plan struct {
	kind                kind
	source, destination string // names of stores
	allBuckets          bool
	bucketCount         int
	objectCount         int // in each bucket
	priority            int
	limited             bool   // the job has a bandwidth limit
	placement           string // the only node that may run the job; "" for any
}

// job is a job with its buckets. No two jobs share a bucket.
type job struct {
	plan
	id      string
	nonce   []byte
	buckets []*bucket
	created time.Time
	random  *rand.Rand
	version int // counts the changes of the source

	// The stores use these fields from other goroutines.
	writes    atomic.Int64
	served    atomic.Bool  // a request has succeeded since the last tick
	firstRead atomic.Int64 // in Unix nanoseconds; 0 before the job has opened an object
	read      sync.Map     // the objects that the job has read, by bucket and key
	readNew   atomic.Bool  // one of them was first read since the last tick
	sinks     sync.Map     // the context of each subscription, by change.Sink

	ledger
}

// bucket is a pair of buckets with the same name.
type bucket struct {
	name                string
	source, destination *memory.Bucket
}

func (j *job) bucket(name string) *bucket {
	return j.buckets[slices.IndexFunc(j.buckets, func(b *bucket) bool { return b.name == name })]
}

// keyOf returns the key of object i. The keys are spread over three prefixes.
func keyOf(i int) string { return fmt.Sprintf("p%d/k%03d", i%3, i) }

// drawPlan returns a job of one of the given kinds between two servers.
func drawPlan(r *rand.Rand, kinds ...kind) plan {
	order := r.Perm(len(servers))
	p := plan{
		kind: pick(r, kinds...), source: servers[order[0]], destination: servers[order[1]],
		bucketCount: 1, objectCount: 9 + r.IntN(32), priority: pick(r, 0, 0, 10, 100),
	}
	if r.IntN(4) == 0 {
		p.allBuckets, p.bucketCount, p.objectCount = true, pick(r, 3, 6, 20), 3
	}
	p.limited = p.kind == oneOff && r.IntN(3) == 0
	return p
}

// use makes a store the job's source or destination.
func (p *plan) use(r *rand.Rand, name string) {
	toDestination := r.IntN(2) == 0
	switch {
	case p.source == name || p.destination == name:
	case name == mount && (p.kind == watching || p.kind == polling):
		p.kind, p.destination = oneOff, name // Watching depends on the identities of directories.
	case toDestination || name == mount && p.allBuckets:
		p.destination = name
	default:
		p.source = name
	}
}

func (j *job) size() int {
	if j.source == mount || j.destination == mount {
		return fileSize
	}
	return objectSize
}

func (j *job) spec() fsm.Spec {
	side := func(name string) *fsm.Side {
		bucket := j.buckets[0].name + "/"
		if j.allBuckets {
			bucket = ""
		}
		if name == mount {
			return &fsm.Side{URL: "file:///mount/" + bucket, Subdirs: j.allBuckets}
		}
		return &fsm.Side{URL: "s3://" + bucket + "?endpoint=http://" + name + ".invalid"}
	}
	spec := fsm.Spec{
		Version: fsm.SpecVersion, ID: j.id, Type: fsm.TypeCopy, Source: *side(j.source), Destination: side(j.destination),
		Compare: "size", Verify: "size", Task: taskSize, Priority: j.priority, Schedule: schedules[j.kind],
		Buckets: fsm.BucketsSpec{All: j.allBuckets},
	}
	if j.kind == watching || j.kind == polling {
		spec.Watch = fsm.WatchSpec{Source: fsm.WatchAuto, Interval: int64(pollInterval)}
	}
	if j.limited {
		rate := j.bucketCount * j.objectCount * j.size() / int(limitedTime.Seconds())
		spec.Limits.Bandwidth = fmt.Sprintf("%dKiB", max(16, rate>>10))
	}
	if j.placement != "" {
		spec.Placement.Nodes = []string{j.placement}
	}
	return spec
}

// submit creates a job's buckets, fills its source and submits it.
func (w *world) submit(name string, p plan) *job {
	w.submitted++
	j := &job{plan: p, id: fmt.Sprint(name, w.submitted), created: w.clock.Now(), random: w.random(1000 + w.submitted)}
	sum := sha256.Sum256([]byte(j.id))
	j.nonce, j.idleSince = sum[:16], w.clock.Monotonic()
	for i := range p.bucketCount {
		b := &bucket{fmt.Sprintf("%s-b%02d", j.id, i), memory.NewBucket(), memory.NewBucket()}
		j.buckets = append(j.buckets, b)
		for k := range p.objectCount {
			w.write(j, b, keyOf(k), j.created)
		}
	}
	w.stores.jobs.Store(j.id, j)
	spec := j.spec()
	text, err := appjob.EncodeSpec(spec)
	limits := appjob.LimitsOf(spec)
	if err != nil || j.limited && len(limits.Bandwidth) == 0 {
		w.t.Fatalf("invalid spec %s (error: %v)", text, err)
	}
	w.must(fsm.SubmitJob{ID: j.id, Nonce: j.nonce, Kind: spec.Type, Spec: text, Limits: limits, Priority: j.priority})
	w.logf(j.id, "submitted")
	w.jobs = append(w.jobs, j)
	w.observe(j)
	return j
}

// must waits for a leader, and commits a command that has to succeed.
func (w *world) must(cmd fsm.Command) {
	for w.cluster.leader() == nil {
		w.tick()
	}
	if err := w.cluster.propose(cmd); err != nil {
		w.t.Fatalf("seed %d: propose %T: %v", w.seed, cmd, err)
	}
}

// remove cancels and removes a job.
func (w *world) remove(j *job) {
	w.jobs = slices.DeleteFunc(w.jobs, func(other *job) bool { return other == j })
	err := w.cluster.propose(fsm.CancelJob{Job: j.id, Nonce: j.nonce})
	if err != nil && !errors.Is(err, fsm.ErrJobState) { // A job that has ended cannot be canceled.
		w.t.Fatalf("seed %d: cancel %s: %v", w.seed, j.id, err)
	}
	w.must(fsm.RemoveJob{Job: j.id, Nonce: j.nonce})
}

// write gives a source object a new version, which the job has to copy from the time due.
func (w *world) write(j *job, b *bucket, key string, due time.Time) {
	o := &memory.Object{Key: key, Data: zeros[:j.size()-j.version], Modified: w.clock.Now()}
	b.source.Put(o, nil)
	if !slices.ContainsFunc(j.missing, func(m missingObject) bool { return m.bucket == b && m.key == key }) {
		j.missing = append(j.missing, missingObject{b, key, due})
	}
	event := change.Change{Key: key}
	if j.allBuckets {
		event.Bucket = b.name
	}
	for sink, ctx := range j.sinks.Range {
		_ = sink.(change.Sink).Add(ctx.(context.Context), event) // It fails only if the subscription has ended.
	}
}

// changeSource adds an object to some of a job's buckets, and overwrites a share of the others. It
// does nothing unless the job is certain to look at its source again.
func (w *world) changeSource(j *job, share float64) {
	due := w.clock.Now()
	if j.kind != watching && j.kind != polling {
		stored := w.stored(j)
		if !stored.Rests() || stored.NextAt <= due.UnixNano() {
			return
		}
		due = time.Unix(0, stored.NextAt)
	}
	j.version++
	w.logf(j.id, "the source changes")
	for i, b := range j.buckets {
		if i%4 == 0 {
			w.write(j, b, keyOf(j.objectCount+j.version), due)
		}
		for k := range j.objectCount {
			if j.random.Float64() < share {
				w.write(j, b, keyOf(k), due)
			}
		}
	}
}

func (w *world) stored(j *job) (stored *fsm.Job) {
	w.cluster.machine.Read(func(s *fsm.State) { stored = s.Job(j.id) })
	return stored
}

// operate does what an operator is expected to do. A job is resumed or retried only after a fault
// that is documented to need that: wrong credentials, objects that keep failing, or a store that
// the job has never reached.
func (w *world) operate(j *job) {
	if j.blocked || j.paused() || w.cluster.leader() == nil {
		return
	}
	var cmd fsm.Command
	expired := (j.kind == frequent || j.kind == polling) && w.clock.Now().Sub(j.created) > shortLife
	switch s := j.state; {
	case expired && j.current && !j.alerted:
		w.remove(j)
	case s.State == fsm.Paused && (j.objectsFailed || j.wasBlocked && s.Pass == 0):
		cmd = fsm.ContinueJob{Job: j.id, Nonce: j.nonce}
	case s.State == fsm.Failed && j.objectsFailed && s.RetryAt == 0 && s.NextAt == 0:
		cmd = fsm.RetryJob{Job: j.id, Nonce: j.nonce}
	}
	if cmd != nil && j.repairs < maxRepairs {
		j.repairs++
		w.logf(j.id, "the operator sends %T (error: %v)", cmd, w.cluster.propose(cmd))
	}
}

// maxRepairs is how often the operator helps a job after a fault. A job may have to be resumed, and
// then retried.
const maxRepairs = 2
