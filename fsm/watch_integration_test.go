//go:build integration

package fsm

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
)

// randomWatchCommand returns a command for p or one of its children or followers.
func (b *bench) randomWatchCommand(rnd *rand.Rand) Command {
	s, p := b.m.state, b.job("p")
	jobs := append(s.AllJobs(""), s.Followers(p)...)
	j := jobs[rnd.IntN(len(jobs))]
	if tasks := slices.Collect(s.TasksOf(j.ID)); len(tasks) > 0 && rnd.IntN(2) == 0 {
		if t := tasks[0]; t.Leased() {
			return AdvanceTask{Task: t.ID, Epoch: t.Epoch, ToLine: t.EndLine, Done: true}
		}
		return AssignTasks{Grants: []Grant{{tasks[0].ID, "n"}}}
	}
	edit := b.editParent(EditLive, func(s *Spec) {
		s.Buckets, s.Priority = BucketsSpec{All: p.IsParent()}, rnd.IntN(100)
		s.Migration.Users = p.IsParent() && b.m.state.level >= 4 && rnd.IntN(4) > 0
	}).(EditJob)
	if rnd.IntN(4) > 0 {
		edit.Limits = watchLimits
	}
	if len(p.Watch.Batches) > 0 && rnd.IntN(3) == 0 {
		return TrimChanges{Job: "p", Nonce: testNonce, Remove: []uint64{p.Watch.Batches[0].ID}}
	}
	if p.awaitsUsers() && rnd.IntN(6) == 0 {
		users := Users{Attempt: p.Attempt.Began, Installed: rnd.IntN(2) == 0}
		return SetUsers{Job: "p", Nonce: testNonce, Revision: p.Revision, Users: users}
	}
	if a := p.OpenAttempt(); a != nil && rnd.IntN(6) == 0 {
		if p.FailedCheck() != nil {
			return StepCutover{Job: "p", Nonce: testNonce, Step: StepStopped, Again: true}
		}
		return RecordCheck{Job: "p", Nonce: testNonce, Check: Check{Attempt: a.Began, Pass: p.Pass, Passed: rnd.IntN(2) == 0}}
	}
	if s.level >= 5 && rnd.IntN(6) == 0 {
		steps := []GateStep{GateCompare, GatePrepare, GateHeld, GateDecide, GateSwitched, GateAbort, GateLapsed}
		return StepGate{Job: "p", Nonce: testNonce, Step: steps[rnd.IntN(len(steps))], Gate: Gate{Attempt: "a"}}
	}
	bucket := []string{"a", "a", "b"}[rnd.IntN(3)]
	start := StartPass{Job: j.ID, Nonce: testNonce, Pass: j.Pass + 1, Buckets: &StartBuckets{Count: 1, Parallel: 1}}
	if s.level >= 3 {
		start.Ends, edit.Harmless = endsAt(j.ID+"/", []string{"to/", "to/", "to/below/"}[rnd.IntN(3)]), rnd.IntN(4) > 0
		switch rnd.IntN(20) {
		case 0:
			return LocateJob{Job: j.ID, Nonce: testNonce, Ends: *start.Ends}
		case 1:
			return ReleaseDestination{At: start.Ends.Destination, Moves: s.level >= 4 && rnd.IntN(3) == 0, Nested: s.level >= 4 && rnd.IntN(2) == 0}
		case 2:
			if s.level < 4 {
				break
			}
			other := &Writer{
				ID: bucket, Job: "other", Protected: rnd.Int64N(2), Moves: true,
				MovedRecords: MovedRecords{Moving: rnd.IntN(2) == 0},
			}
			return LoadDestinations{Entries: []LoadedEntry{{ID: bucket, Seen: Digests{"job": 1}, Writer: other, At: start.Ends.Destination}}}
		}
	}
	all := []Command{
		start,
		ListBuckets{Job: "p", Nonce: testNonce, Revision: p.Revision, Buckets: []BucketPair{{Source: bucket, Destination: bucket}}},
		FinishPass{Job: j.ID, Nonce: testNonce, Pass: j.Pass}, b.dispatch(j.ID, "a", "b", 0), ContinueJob{Job: j.ID, Nonce: testNonce},
		CollectChanges{Job: j.ID, Nonce: testNonce, Retire: true}, b.cutover(StepDrained, false), RedoJob{Job: j.ID, Nonce: testNonce},
		edit, b.oneChange()[0], b.feed(FeedLive), PauseJob{Job: j.ID, Nonce: testNonce, Class: "auth"}, b.cutover(StepStopped, false),
		b.cutover(StepSwitched, false), b.cutover(StepAbort, false), AbandonPass{Job: j.ID, Nonce: testNonce}, CancelJob{Job: j.ID, Nonce: testNonce},
	}
	return all[min(rnd.IntN(len(all)), rnd.IntN(len(all)))]
}

func TestFollowersMatchTheirJobAfterAnyCommand(t *testing.T) {
	accepted := map[Type]int{}
	for seed := range uint64(20) {
		rnd, b := rand.New(rand.NewPCG(seed, 0)), watching(t, seed%2 == 0)
		for step := range 400 {
			if step == 100*int(seed%5) { // never for a fifth of the seeds
				b.must(RaiseLevel{Level: 3 + int(seed%6/2)})
			}
			c, before := Stamp(b.randomWatchCommand(rnd), b.now()), b.encoded()
			if b.apply(c).Err == nil {
				accepted[c.Type()]++
			} else if !bytes.Equal(before, b.encoded()) {
				t.Fatalf("seed %d: %#v was rejected and changed the state", seed, c)
			}
			if err := b.m.Restore(bytes.NewReader(b.encoded())); err != nil {
				t.Fatalf("seed %d: after %#v: %v", seed, c, err)
			}
			s, p := b.m.state, b.job("p")
			for _, f := range s.Followers(p) {
				if f.State == Running && !p.AppliesChanges() || !bytes.Equal(f.Spec, s.WithSecrets(b.job(f.Owner)).Spec) {
					t.Fatalf("seed %d: after %#v, the follower is %s with the spec %s", seed, c, f.State, f.Spec)
				}
			}
			if p.Watching() && (p.State == Succeeded || p.Cutover().Switched != 0 && p.Watch.Gap == nil) {
				t.Fatalf("seed %d: after %#v, the job is %s with %+v", seed, c, p.State, p.Watch)
			}
		}
		b.apply(CancelJob{Job: "p", Nonce: testNonce})
		b.must(RemoveJob{Job: "p", Nonce: testNonce})
		if err := b.m.state.checkWriters(); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
		if s := b.m.state; len(s.jobs)+len(s.tasks) > 0 {
			t.Errorf("seed %d: removing the job left %d jobs and %d tasks", seed, len(s.jobs), len(s.tasks))
		}
	}
	for _, n := range watchTypes {
		if accepted[n] < 5 {
			t.Errorf("%d commands of type %d were accepted, want at least 5", accepted[n], n)
		}
	}
}
