package scheduler

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/store"
)

type setUpFunc = func(context.Context, *fsm.Job, protocol.CommitBucket) error

var errBucketDenied = &store.Error{Op: "create bucket", Class: store.Auth, Err: errors.New("access denied")}

// submitBucketJob submits the job a, whose bucket needs work before and after its pass.
func (r *rig) submitBucketJob(limits fsm.JobLimits) {
	spec := []byte(`{"version":1,"buckets":{"create":true,"settings":["policy"]}}`)
	r.must(fsm.SubmitJob{ID: "a", Nonce: nonceOf("a"), Kind: fsm.TypeCopy, Spec: spec, Limits: limits})
}

// bucketNode starts a node that sets up a bucket by calling work, and commits unless work fails.
func (r *rig) bucketNode(name string, work func(context.Context, *fsm.Job) error) *node {
	r.setUp = func(ctx context.Context, j *fsm.Job, commit protocol.CommitBucket) error {
		if err := work(ctx, j); err != nil {
			return err
		}
		b := fsm.Bucket{Stage: fsm.StageReady, Pass: j.Pass + 1, Revision: j.Revision, Created: true}
		if j.BucketClosing() {
			b.Stage, b.Index, b.Pass = fsm.StageClosed, j.Bucket.Index, j.Pass
		}
		_, err := commit(ctx, b)
		return err
	}
	return r.node(name, 2, (&engine{keys: 1}).on(name))
}

func (r *rig) awaitState(want fsm.JobState) *fsm.Job {
	r.t.Helper()
	return r.awaitParent(func(j *fsm.Job) bool { return j.State == want })
}

func TestOneEligibleNodeSetsUpTheBucketWithoutDelay(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		var mu sync.Mutex
		var states []fsm.JobState
		for _, name := range []string{"excluded", "m", "n"} {
			defer r.bucketNode(name, func(_ context.Context, j *fsm.Job) error {
				after(100 * time.Millisecond)
				if name == "excluded" {
					t.Error("a node outside the placement set up the bucket")
				}
				mu.Lock()
				defer mu.Unlock()
				states = append(states, j.State)
				return nil
			}).end(t)
		}
		began := time.Now()
		r.submitBucketJob(fsm.JobLimits{Placement: fsm.Placement{Nodes: []string{"m", "n"}}})
		r.awaitState(fsm.Succeeded)
		want := []fsm.JobState{fsm.Pending, fsm.Running}
		if took := time.Since(began); took > 400*time.Millisecond || !slices.Equal(states, want) {
			t.Errorf("the bucket was set up in the states %v, in %v; want %v within 400ms", states, took, want)
		}
	})
}

func TestJobPausesOnceEveryNodeHasFailedToSetUpItsBucket(t *testing.T) {
	for _, closing := range []bool{false, true} {
		bubble(t, func(t *testing.T, r *rig) {
			var allowed atomic.Bool
			for _, name := range []string{"m", "n"} {
				defer r.bucketNode(name, func(_ context.Context, j *fsm.Job) error {
					if j.BucketClosing() == closing && (name == "m" || !allowed.Load()) {
						return errBucketDenied
					}
					return nil
				}).end(t)
			}
			after(time.Second)
			r.submitBucketJob(fsm.JobLimits{})
			if j := r.awaitState(fsm.Paused); j.Class != string(store.Auth) || j.BucketClosing() != closing {
				t.Errorf("job is paused with class %q and bucket %+v, want auth and closing = %t", j.Class, j.Bucket, closing)
			}
			allowed.Store(true)
			after(time.Second)
			r.must(fsm.ContinueJob{Job: "a", Nonce: nonceOf("a")})
			r.awaitState(fsm.Succeeded)
		})
	}
}

func TestBucketSetupSurvivesTheLossOfItsNodeOrLeader(t *testing.T) {
	for _, c := range []struct{ closing, leader bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
		bubble(t, func(t *testing.T, r *rig) {
			r.submitBucketJob(fsm.JobLimits{})
			first := r.bucketNode("m", func(ctx context.Context, j *fsm.Job) error {
				if j.BucketClosing() == c.closing {
					<-ctx.Done()
				}
				return ctx.Err()
			})
			after(5 * time.Second)
			if opened := first.opened.Load() > 0; opened != c.closing || r.job("a").Rests() {
				t.Errorf("%+v: while the setup hangs, the job is %s and opened = %t; want it to wait", c, r.job("a").State, opened)
			}
			first.end(t)
			if c.leader {
				r.stop()
				r.start()
			}
			defer r.bucketNode("n", func(context.Context, *fsm.Job) error { return nil }).end(t)
			r.awaitState(fsm.Succeeded)
		})
	}
}

func TestDeniedSetupIsTheCauseOfTheWait(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		defer r.bucketNode("m", func(_ context.Context, j *fsm.Job) error {
			if j.Pass > 0 && !j.BucketClosing() {
				return errBucketDenied
			}
			return nil
		}).end(t)
		r.must(fsm.SubmitJob{
			ID: "a", Nonce: nonceOf("a"), Kind: fsm.TypeCopy, Spec: []byte(`{"version":1,"buckets":{"create":true}}`),
			Limits: fsm.JobLimits{Schedule: fsm.Schedule{Every: int64(time.Minute)}},
		})
		rested := r.awaitParent(func(j *fsm.Job) bool { return j.Pass == 1 && j.Rests() && j.NextAt != 0 })
		after(time.Until(time.Unix(0, rested.NextAt)) + stuckGracePeriod/2)
		if h := r.wantHealth("a", fsm.ConditionOK, fsm.CauseCannotOpen); h.Cause.Class != string(store.Auth) {
			t.Errorf("the cause is %+v, want the class auth", h.Cause)
		}
	}, func(cfg *LeaderConfig) { cfg.Node = "m" })
}
