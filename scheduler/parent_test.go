package scheduler

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// submitParent submits the parent job a, and returns the IDs of its children. The rig's nodes list
// the given number of buckets for it.
func (r *rig) submitParent(buckets int, limits fsm.JobLimits) (children []string) {
	r.t.Helper()
	for i := range buckets {
		name := fmt.Sprintf("bucket-with-a-rather-long-name-%05d", i)
		r.buckets = append(r.buckets, fsm.BucketPair{Source: name, Destination: name})
		children = append(children, fsm.ChildID("a", name))
	}
	spec := []byte(`{"version":1,"buckets":{"all":true}}`)
	r.must(fsm.SubmitJob{ID: "a", Nonce: nonceOf("a"), Kind: fsm.TypeCopy, Spec: spec, Limits: limits})
	return children
}

func (n *node) listBuckets(context.Context, *fsm.Job) (protocol.BucketListing, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return protocol.BucketListing{Buckets: n.buckets}, n.refuses
}

// awaitParent waits until the job a meets a condition, for at most an hour of the bubble's time.
func (r *rig) awaitParent(until func(*fsm.Job) bool) *fsm.Job {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Hour)
	defer cancel()
	job, err := r.leader.Wait(ctx, "a", until)
	if err != nil {
		r.t.Fatalf("Wait() error = %v; the job is %+v with %+v", err, r.job("a"), r.job("a").Buckets)
	}
	return job
}

func TestParentSurvivesLeaderChanges(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.log.set(func(l *fakeLog) { l.slow = 10 * time.Millisecond })
		children, e := r.submitParent(400, fsm.JobLimits{}), &engine{keys: 2, pause: 10 * time.Millisecond}
		for _, reached := range []func(*fsm.Job) bool{
			func(j *fsm.Job) bool { return j.NextBuckets != nil || j.Pass > 0 },
			func(j *fsm.Job) bool { return j.Buckets.Succeeded > 100 },
		} {
			n := r.node("n", 8, e.on("n"))
			r.awaitParent(reached)
			n.end(t)
			r.stop()
			r.start()
			if r.job("a").Pass == 0 { // The new leader gets a different list.
				r.buckets, children = r.buckets[1:], children[1:]
			}
		}
		defer r.node("m", 8, e.on("m")).end(t)
		if job := r.awaitParent((*fsm.Job).Rests); job.State != fsm.Succeeded || job.Counts.Copied != int64(2*len(children)) {
			t.Errorf("job is %s with %d copies, want succeeded with %d", job.State, job.Counts.Copied, 2*len(children))
		}
		e.check(t, children...)
	})
}

func TestChildrenShareOneBandwidthLimit(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		const buckets, keys, rate = 60, 4, mib
		r.submitParent(buckets, everyDay(rate))
		e := &engine{keys: keys, move: func(ctx context.Context, _ string, lease transfer.Lease) error {
			return lease.(limit.LimitedLease).Limiter().Take(ctx, lease, moverAt)
		}}
		began := time.Now()
		for _, name := range []string{"m", "n"} {
			defer r.node(name, 4, e.on(name)).end(t)
		}
		after(30 * time.Second)
		if st, _ := r.leader.Status("a"); st.Tasks.Running == 0 || st.Rate.Objects == 0 || st.Bandwidth != rate {
			t.Errorf("Status(a) has %+v, %+v and limit %d; want the tasks and rate of the children", st.Tasks, st.Rate, st.Bandwidth)
		}
		r.awaitParent((*fsm.Job).Rests)
		want := buckets * keys * moverAt / rate * time.Second
		if took := time.Since(began); took < want*95/100 || took > want*3/2 {
			t.Errorf("the job took %v, want about %v", took, want)
		}
	})
}

func TestParentKeepsToItsWindow(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		children := r.submitParent(20, fsm.JobLimits{Window: "00:00-00:01, 00:05-01:00 UTC"})
		e := &engine{keys: 8, pause: time.Second}
		defer r.node("n", 2, e.on("n")).end(t)
		if job := r.awaitParent((*fsm.Job).Suspended); job.Buckets.Running+job.Buckets.Failed != 0 {
			t.Errorf("outside the window the buckets are %+v, want none running or failed", job.Buckets)
		}
		if job := r.awaitParent((*fsm.Job).Rests); job.State != fsm.Succeeded {
			t.Errorf("job is %s (%s), want succeeded", job.State, job.Reason)
		}
		e.check(t, children...)
		for _, w := range e.writes {
			if at := w.at.Sub(midnight); at > time.Minute+stopGrace && at < 5*time.Minute {
				t.Errorf("%s wrote at %v, outside the window", w.job, at)
			}
		}
	})
}

func TestParentRetriesBucketsAndFollowsItsSchedule(t *testing.T) {
	var aborts atomic.Int64
	bubble(t, func(t *testing.T, r *rig) {
		children := r.submitParent(3, fsm.JobLimits{Retries: new(1), Schedule: fsm.Schedule{Every: int64(10 * time.Minute)}})
		var broken atomic.Bool
		broken.Store(true)
		works := (&engine{keys: 2}).on("n")
		defer r.node("n", 2, runFunc(func(ctx context.Context, job *transfer.Job, task transfer.Task, l transfer.Lease, c transfer.Committer) error {
			if job.ID == children[1] && broken.Load() {
				return &store.Error{Op: "list", Class: store.Transient, Err: errors.New("timeout")}
			}
			return works.Run(ctx, job, task, l, c)
		})).end(t)
		job := r.awaitParent(func(j *fsm.Job) bool { return j.Rests() && j.RetryAt == 0 })
		if job.State != fsm.Failed || job.Retries != 1 || job.Buckets.Succeeded != 2 {
			t.Errorf("job is %s after %d retries with %+v, want failed after 1 with 2 buckets copied", job.State, job.Retries, job.Buckets)
		}
		broken.Store(false)
		job = r.awaitParent(func(j *fsm.Job) bool { return j.Pass == 2 && j.Rests() })
		if job.State != fsm.Waiting || job.Counts.Copied != 6 || aborts.Load() != 1 {
			t.Errorf("pass 2 is %s with %d copies after %d calls of AbortUploads, want waiting, 6 and 1", job.State, job.Counts.Copied, aborts.Load())
		}
	}, func(cfg *LeaderConfig) {
		cfg.AbortUploads = func(context.Context, *fsm.Job) error {
			aborts.Add(1)
			return nil
		}
	})
}

func TestOnlyTheSubmitterListsASourceDirectory(t *testing.T) {
	withFleet(t, fsm.MinLevel, func(f *fleet) {
		e := &engine{keys: 1}
		f.buckets = []fsm.BucketPair{{Source: "stale", Destination: "stale"}}
		defer f.node("another", 8, e.on("another")).end(t)
		f.buckets = []fsm.BucketPair{{Source: "b", Destination: "b"}, {Source: "c", Destination: "c"}}
		defer f.node("own", 8, e.on("own")).end(t)
		after(time.Second)
		f.must(fsm.SubmitJob{
			ID: "a", Nonce: nonceOf("a"), Kind: fsm.TypeCopy, Origin: f.originOn(&host{id: "own", paths: place.Paths{onDisk("a")}}),
			Spec: []byte(`{"version":1,"buckets":{"all":true},"source":{"url":"file:///data","subdirs":true}}`),
		})
		job := f.awaitParent((*fsm.Job).Rests)
		if job.State != fsm.Succeeded || job.Buckets.Succeeded != 2 || job.Origin == nil {
			t.Errorf("job is %s with %+v and the origin %v, want the 2 buckets of its origin", job.State, job.Buckets, job.Origin)
		}
	})
}
