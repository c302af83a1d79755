package fsm

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func endsAt(source, destination string) *Ends {
	return &Ends{Source: Location{Server: "s3", Path: []byte(source)}, Destination: Location{Server: "s3", Path: []byte(destination)}}
}

// submitDeleting returns the submission of a job that may delete half of its destination.
func submitDeleting(id string) SubmitJob {
	c := submit(id)
	c.Limits.Delete = DeleteLimits{Apply: true, Max: 1000, Percent: 50}
	return c
}

// located returns a bench at level 3 with the pending job j, which deletes.
func located(t *testing.T) *bench {
	t.Helper()
	b := newBench(t)
	b.must(RaiseLevel{Level: 3}, submitDeleting("j"))
	return b
}

// copyPass runs the next pass of a job up to its deletions.
func (b *bench) copyPass(id string, ends *Ends, c Counts) *Job {
	b.tb.Helper()
	pass := b.job(id).Pass + 1
	b.must(StartPass{Job: id, Nonce: testNonce, Pass: pass, At: b.now(), Clock: b.now(), Ends: ends})
	scan := b.m.state.LastTask()
	end := AdvanceTask{Task: scan, Epoch: b.lease(scan), Done: true, Counts: c, Audit: segment('a', 1)}
	if c.ToDelete > 0 {
		end.ToDelete = segment('d', c.ToDelete)
	}
	b.must(end, FinishPass{Job: id, Nonce: testNonce, Pass: pass, At: b.now()})
	return b.job(id)
}

// wantGuard checks the jobs that protect and share a key of a job.
func (b *bench) wantGuard(id, key, protector, sharer string) {
	b.tb.Helper()
	var g Guard
	if stored := b.job(id).Guard; stored != nil {
		g = *stored
	}
	if g.Protected.JobOf(key) != protector || g.Shared.JobOf(key) != sharer {
		b.tb.Errorf("the guard of %s is %+v; want %q protected by %q and shared with %q", id, g, key, protector, sharer)
	}
}

func TestCutoverBindsEarlierAndLaterJobs(t *testing.T) {
	b := proving(t)
	b.must(submit("other"), submit("beside"), submit("later"))
	b.copyPass("beside", endsAt("from/", "too/"), Counts{})
	b.must(b.cutover(StepStopped, false))
	b.must(StartPass{Job: "other", Nonce: testNonce, Pass: 1, At: b.now(), Ends: endsAt("elsewhere/", "to/")})
	b.refuses(b.cutover(StepDrained, false), ErrJobState)
	b.must(PauseJob{Job: "other", Nonce: testNonce})
	b.must(b.cutover(StepDrained, false))
	b.wantGuard("other", "key", "p", "p")
	b.wantGuard("beside", "key", "", "")
	if filled := b.m.state.FilledFor(b.job("other")); len(filled) != 1 || len(filled[0].Records) != 1 {
		t.Errorf("FilledFor(other) = %v, want the records of the last pass of p", filled)
	}

	b.must(RemoveJob{Job: "p", Nonce: testNonce}, RemoveJob{Job: "other", Nonce: testNonce})
	if err := b.m.Restore(bytes.NewReader(b.encoded())); err != nil {
		t.Fatal(err)
	}
	b.copyPass("later", endsAt("from/x/", "to/x/"), Counts{})
	b.wantGuard("later", "key", "p", "")
	b.must(ReleaseDestination{At: endsAt("", "to/").Destination})
	b.wantGuard("later", "key", "", "")
}

func TestReleaseOfAPartLeavesTheRestProtected(t *testing.T) {
	b := newBench(t)
	b.must(RaiseLevel{Level: 4}, submit("m"), submit("above"), submit("within"))
	b.copyPass("m", endsAt("old/", "to/m/"), Counts{})
	b.must(StepCutover{Job: "m", Nonce: testNonce, Step: StepFinal, At: b.now()}, RemoveJob{Job: "m", Nonce: testNonce})
	if job := b.copyPass("above", endsAt("elsewhere/", "to/"), Counts{}); job.Guard.Retired {
		t.Errorf("the guard of a job with another source is %+v, want it not retired", job.Guard)
	}
	if job := b.copyPass("within", endsAt("old/x/y/", "to/m/x/y/"), Counts{}); !job.Guard.Retired {
		t.Errorf("the guard of a job that reads the old source is %+v, want it retired", job.Guard)
	}
	for _, path := range []string{"to/m/x/", "to/m/key"} {
		b.must(ReleaseDestination{At: endsAt("", path).Destination, Nested: true})
	}
	for key, protector := range map[string]string{"m/x/a": "", "m/xa": "m", "m/key": "", "m/key2": "m", "key": ""} {
		b.wantGuard("above", key, protector, "")
	}
	b.wantGuard("within", "a", "", "above")
}

func TestExcludedObjectsOfATwinAreKept(t *testing.T) {
	b := newBench(t)
	deleting := submitDeleting("j")
	deleting.Spec = []byte(`{"delete":{"mode":"apply","excluded":true}}`)
	b.must(RaiseLevel{Level: 4}, deleting, submit("twin"))
	b.copyPass("twin", endsAt("from/", "to/"), Counts{})
	if g := b.copyPass("j", endsAt("from/", "to/"), Counts{}).Guard; g == nil || g.Selected.JobOf("key") != "twin" || g.Shared != nil {
		t.Errorf("the guard is %+v, want only the excluded keys left to the twin", g)
	}
}

func TestAbortEndsTheProtection(t *testing.T) {
	b := proving(t)
	b.must(submit("j"))
	b.copyPass("j", endsAt("from/", "to/"), Counts{})
	b.must(b.cutover(StepStopped, false), b.cutover(StepDrained, false))
	b.wantGuard("j", "key", "p", "")
	b.must(b.cutover(StepAbort, false))
	b.wantGuard("j", "key", "", "")
	b.wantDoubts("p", DoubtGap)
}

func TestMovedJobLeavesItsCutoverBehind(t *testing.T) {
	b := proving(t)
	b.must(b.cutover(StepStopped, false), b.cutover(StepDrained, false), b.cutover(StepSwitched, false))
	b.watchedPass(Counts{})
	b.must(RedoJob{Job: "p", Nonce: testNonce, Paused: true, At: b.now()})
	b.must(b.editSpec("p", `{"source":{"url":"a"},"destination":{"url":"b"}}`, EditPlaces), submit("j"))
	if job := b.job("p"); job.Cutover() != (Cutover{}) || job.Verdict().Proven() {
		t.Errorf("the moved job has the cutover %+v and the verdict %+v, want neither", job.Cutover(), job.Verdict())
	}
	b.copyPass("j", endsAt("from/", "to/"), Counts{})
	b.wantGuard("j", "key", "p", "")
}

func TestNewWriterRevokesTheLeasesOfAJobThatDeletes(t *testing.T) {
	b := located(t)
	b.must(StartPass{Job: "j", Nonce: testNonce, Pass: 1, At: b.now(), Ends: endsAt("a/", "to/")}, submit("other"))
	b.lease(1)
	b.copyPass("other", endsAt("b/", "to/sub/"), Counts{})
	if b.task(1).Leased() {
		t.Error("the task still runs under the old guard")
	}
	b.wantGuard("j", "sub/key", "", "other")
	b.wantGuard("j", "key", "", "")
	b.must(RemoveJob{Job: "other", Nonce: testNonce, Automatic: true})
	b.wantGuard("j", "sub/key", "", "other")
	b.must(ReleaseDestination{At: endsAt("", "to/sub/").Destination})
	b.wantGuard("j", "sub/key", "", "")
}

func TestEditWithdrawsTheDeletionsOfAFollower(t *testing.T) {
	b := proving(t)
	b.must(b.dispatch("p", "a", "b", 3))
	id := b.m.state.LastTask()
	b.lease(id)
	b.must(b.editFilter(FilterSpec{MinSize: 1}))
	if task := b.task(id); task.Leased() || task.Changes.MayDelete {
		t.Errorf("after the edit, the task is %+v with %+v; want it pending and not allowed to delete", task, task.Changes)
	}
}

func TestBaselineOutlivesTheJob(t *testing.T) {
	b := located(t)
	b.copyPass("j", endsAt("wrong/", "to/"), Counts{Listed: 100, Copied: 100, Extra: 5, ToDelete: 5})
	b.must(RemoveJob{Job: "j", Nonce: testNonce}, submitDeleting("again"))
	job := b.copyPass("again", endsAt("wrong/", "to/"), Counts{Listed: 100, Skipped: 100, Held: 100, Extra: 5, ToDelete: 5})
	if job.State != Failed {
		t.Errorf("the second job is %s with %+v, want its deletions rejected", job.State, job.Limits.Delete)
	}
}

func TestFollowersCopiesDoNotRaiseTheBaseline(t *testing.T) {
	b := proving(t)
	b.copyPass("p", nil, Counts{Listed: 1, Copied: 1, Extra: 20, ToDelete: 20})
	b.must(b.dispatch("p", "a", "b", 0))
	b.endTask(b.m.state.LastTask(), Counts{Copied: 600})
	b.must(CollectChanges{Job: FollowerID("p"), Nonce: testNonce, At: b.now()})
	if got := b.job("p").HeldUntilNow().Brought; got != 601 {
		t.Errorf("Brought = %d, want 601", got)
	}
}

func TestUpgradeGivesJobsTheirRecords(t *testing.T) {
	b := watching(t, false)
	b.watchedPass(Counts{})
	b.must(b.cutover(StepStopped, false), b.cutover(StepDrained, false), submit("j"), submit("unstarted"))
	b.copyPass("j", nil, Counts{})
	b.must(RaiseLevel{Level: 3})
	for _, job := range b.m.state.Unlocated() {
		b.must(LocateJob{job.ID, job.Nonce, *endsAt("from/", "to/")})
	}
	b.wantGuard("j", "key", "p", "")
	b.wantGuard("unstarted", "key", "", "")
	b.wantDoubts("j")
}

func TestOverlappingFindsExactlyTheRelatedPaths(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		randomLocation := func() *Location {
			path := "/"
			for range r.IntN(4) {
				path += []string{"a/", "a-/", "b/", "a"}[r.IntN(4)]
			}
			return &Location{Server: fmt.Sprint(r.IntN(2)), Path: []byte(path), Machine: []string{"", "m", "n"}[r.IntN(3)]}
		}
		contains := func(outer, inner []byte) bool {
			return bytes.Equal(outer, inner) || strings.HasSuffix(string(outer), "/") && bytes.HasPrefix(inner, outer)
		}
		var list destinations
		for range 40 {
			list = list.with(randomLocation(), []Writer{{Job: "j"}})
		}
		at := randomLocation()
		want := slices.DeleteFunc(slices.Clone(list), func(d *Destination) bool {
			sameMachine := d.At.Machine == at.Machine || d.At.Machine == "" || at.Machine == ""
			return d.At.Server != at.Server || !sameMachine || !contains(d.At.Path, at.Path) && !contains(at.Path, d.At.Path)
		})
		if got := slices.Collect(list.overlapping(at)); !slices.Equal(got, want) {
			t.Errorf("seed %d: overlapping(%s) yields %d records, want %d", seed, at.Path, len(got), len(want))
		}
	}
}

func TestMovedObjectsAreSharedWithJobsOfTheSameSource(t *testing.T) {
	b, ends := located(t), endsAt("src/", "dst/")
	move := submit("m")
	move.Limits.Move = true
	b.must(submit("c"), move)
	b.copyPass("j", ends, Counts{})
	b.copyPass("c", ends, Counts{})
	b.wantGuard("j", "k", "", "")
	b.copyPass("m", ends, Counts{})
	b.wantGuard("j", "k", "", "m")
	if !b.job("c").Guard.Moved || b.job("m").Guard != nil {
		t.Errorf("the guards of the copy and the move = %+v and %+v, want only the first, with Moved", b.job("c").Guard, b.job("m").Guard)
	}
}
