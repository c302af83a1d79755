package fsm

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/test/seeds"
)

// parentSpec returns the spec of the parent p, whose source has a secret sealed with keyA.
func parentSpec(change func(*Spec)) []byte {
	spec := Spec{
		Version: 1, ID: "p", Type: TypeCopy, Buckets: BucketsSpec{All: true, Create: true},
		Source:      Side{URL: "s3://?endpoint=old", Sealed: map[string][]byte{"secret_key": sealedBy(keyA, "first")}},
		Destination: &Side{URL: "s3://?endpoint=new"},
	}
	if change != nil {
		change(&spec)
	}
	text, err := json.Marshal(spec)
	if err != nil {
		panic(err)
	}
	return text
}

// newParent returns a bench with the pending parent p.
func newParent(tb testing.TB) *bench {
	b := newBench(tb)
	b.must(RaiseLevel{Level: 2}, SubmitJob{ID: "p", Nonce: testNonce, Kind: TypeCopy, Spec: parentSpec(nil), At: 1})
	return b
}

func (b *bench) now() int64 { return 1000 + int64(b.index) }

// startBuckets starts the next pass of p. Each bucket is written as NAME or SOURCE=DESTINATION.
func (b *bench) startBuckets(parallel int, buckets ...string) {
	b.tb.Helper()
	p, offset := b.job("p"), 0
	for part := range slices.Chunk(buckets, 1000) {
		list := ListBuckets{Job: "p", Nonce: testNonce, Revision: p.Revision, Offset: offset}
		for _, name := range part {
			list.Buckets = append(list.Buckets, BucketPair{Source: strings.Split(name, "=")[0], Destination: name[strings.Index(name, "=")+1:]})
		}
		b.must(list)
		offset += len(part)
	}
	b.must(StartPass{Job: "p", Nonce: testNonce, Pass: p.Pass + 1, At: b.now(), Buckets: &StartBuckets{Count: offset, Parallel: parallel}})
}

func (b *bench) child(bucket string) *Job { return b.job(ChildID("p", bucket)) }

// beginChild starts the pass of a running child, unless it has begun.
func (b *bench) beginChild(bucket string) {
	b.tb.Helper()
	if c := b.child(bucket); c.State == Pending {
		b.must(StartPass{Job: c.ID, Nonce: testNonce, Pass: c.Pass + 1, At: b.now(), Clock: b.now()})
	}
}

// finishChild runs a child to its end. Its scan skips the given number of objects, and fails if
// that is negative.
func (b *bench) finishChild(bucket string, objects int64) {
	b.tb.Helper()
	b.beginChild(bucket)
	c := b.child(bucket)
	for _, t := range slices.Collect(b.m.state.TasksOf(c.ID)) {
		if !t.Leased() {
			b.lease(t.ID)
		}
		epoch := b.task(t.ID).Epoch
		if objects < 0 {
			b.must(FailTask{Task: t.ID, Epoch: epoch, Class: "transient", Reason: "timeout", GiveUp: true})
		} else {
			b.must(AdvanceTask{Task: t.ID, Epoch: epoch, Done: true, Counts: Counts{Listed: objects, Skipped: objects}})
		}
	}
	b.must(FinishPass{Job: c.ID, Nonce: testNonce, Pass: c.Pass, At: b.now()})
}

func (b *bench) finishParent() *Job {
	b.tb.Helper()
	b.must(FinishPass{Job: "p", Nonce: testNonce, Pass: b.job("p").Pass, At: b.now()})
	return b.job("p")
}

func (b *bench) editParent(scope EditScope, change func(*Spec)) Command {
	base := b.job("p").SpecHash()
	return EditJob{Job: "p", Nonce: testNonce, Base: base[:], Spec: parentSpec(change), Kind: TypeCopy, Scope: scope, At: b.now()}
}

func (b *bench) checkBuckets(want string) {
	b.tb.Helper()
	var got []string
	for _, c := range b.m.state.Children("p") {
		got = append(got, c.Child.Bucket.Source+":"+string(c.Child.State))
	}
	if strings.Join(got, " ") != want {
		b.tb.Fatalf("Children(p) = %q, want %q", got, want)
	}
}

func specOfJob(tb testing.TB, j *Job) (spec Spec) {
	tb.Helper()
	if err := json.Unmarshal(j.Spec, &spec); err != nil {
		tb.Fatal(err)
	}
	return spec
}

func TestParentRunsChildrenInTurn(t *testing.T) {
	b := newParent(t)
	b.startBuckets(2, "a=x", "b", "c")
	b.checkBuckets("a:running b:running c:queued")
	want := Spec{
		Version: 1, ID: "p~a", Type: TypeCopy, Buckets: BucketsSpec{Create: true},
		Source:      Side{URL: "s3://a/?endpoint=old", Sealed: map[string][]byte{"secret_key": sealedBy(keyA, "first")}},
		Destination: &Side{URL: "s3://x/?endpoint=new"},
	}
	if diff := cmp.Diff(want, specOfJob(t, b.child("a"))); diff != "" {
		t.Errorf("spec of the child (-want +got):\n%s", diff)
	}
	b.refuses(FinishPass{Job: "p", Nonce: testNonce, Pass: 1}, ErrUnfinished)
	b.refuses(StartPass{Job: "p~c", Nonce: testNonce, Pass: 1}, ErrJobState)
	b.finishChild("b", 2)
	b.checkBuckets("a:running b:succeeded c:running")
	b.finishChild("a", 3)
	b.finishChild("c", 0)
	if p := b.finishParent(); p.State != Succeeded || p.Counts.Skipped != 5 {
		t.Errorf("parent is %s with %d skipped objects, want succeeded with 5", p.State, p.Counts.Skipped)
	}
	if n, jobs := b.m.state.Notices(), b.m.state.Jobs(); len(n) != 1 || n[0].Job != "p" || len(jobs) != 1 {
		t.Errorf("state has %d notices and %d jobs, want only the parent's", len(n), len(jobs))
	}

	first := b.child("a").PassClock
	b.startBuckets(2, "a=x", "b=y", "d")
	b.checkBuckets("a:running b:running c:vanished d:queued")
	b.beginChild("a")
	b.beginChild("b")
	if a, renamed := b.child("a"), b.child("b"); a.Pass != 2 || a.PrevStart != first || renamed.Pass != 1 || renamed.PrevStart != 0 {
		t.Errorf("a has pass %d after %d and b has pass %d after %d; want 2 after %d, and 1 after 0",
			a.Pass, a.PrevStart, renamed.Pass, renamed.PrevStart, first)
	}
	for _, bucket := range []string{"a", "b", "d"} {
		b.finishChild(bucket, 1)
	}
	if p := b.finishParent(); p.State != Succeeded || p.Counts.Skipped != 3 {
		t.Errorf("second pass is %s with %d skipped objects, want succeeded with 3", p.State, p.Counts.Skipped)
	}
	b.startBuckets(2, "a=x")
	b.checkBuckets("a:running b:vanished d:vanished")
}

func TestBucketDeletedAfterASwitchIsSkipped(t *testing.T) {
	b := newParent(t)
	b.must(RaiseLevel{Level: 6})
	deleted := func(bucket string) error {
		return b.m.state.setBucket(b.child(bucket), SetBucket{Bucket: Bucket{Revision: b.child(bucket).Revision, Deleted: true}})
	}
	b.startBuckets(1, "a", "b")
	b.finishChild("a", 1)
	b.finishChild("b", 1)
	b.finishParent()
	b.startBuckets(1, "a", "b", "new")
	if err := deleted("a"); !errors.Is(err, ErrJobState) {
		t.Errorf("without a switch, setBucket() = %v, want ErrJobState", err)
	}
	b.job("p").FollowsSwitch = true
	b.finishChild("a", 1)
	b.must(SetBucket{Job: "p~b", Nonce: testNonce, Bucket: Bucket{Revision: b.child("b").Revision, Deleted: true}})
	b.checkBuckets("a:succeeded b:succeeded new:running")
	if err := deleted("new"); !errors.Is(err, ErrJobState) {
		t.Errorf("for a bucket that was never copied, setBucket() = %v, want ErrJobState", err)
	}
	b.finishChild("new", 1)
	if p := b.finishParent(); p.State != Succeeded || p.Counts.Skipped != 2 || len(p.Buckets.Warnings) != 1 {
		t.Errorf("the pass is %s with %d skipped objects and the warnings %q, want succeeded with 2 and one warning",
			p.State, p.Counts.Skipped, p.Buckets.Warnings)
	}
}

func TestFailedBucketsFailTheParentAndAreRetried(t *testing.T) {
	b := newParent(t)
	b.startBuckets(1, "a", "b", "c", "d")
	b.must(PauseJob{Job: "p~a", Nonce: testNonce, Class: "auth", Reason: "denied"})
	b.beginChild("b")
	scan := slices.Collect(b.m.state.TasksOf("p~b"))[0].ID
	b.must(FailTask{Task: scan, Epoch: b.lease(scan), Class: "full", Reason: "no space", Pause: true, At: b.now()})
	b.finishChild("c", -1)
	b.finishChild("d", 4)
	p := b.finishParent()
	if want := "3 of 4 buckets failed (a, b, c); a: denied"; p.State != Failed || p.Reason != want || len(b.m.state.Notices()) != 1 {
		t.Fatalf("parent is %s (%q) with %d notices, want failed (%q) with 1", p.State, p.Reason, len(b.m.state.Notices()), want)
	}
	b.must(RetryJob{Job: "p", Nonce: testNonce, At: b.now()})
	b.checkBuckets("a:running b:queued c:queued d:succeeded")
	for _, bucket := range []string{"a", "b", "c"} {
		b.finishChild(bucket, 1)
	}
	if p := b.finishParent(); p.State != Succeeded || p.Counts.Skipped != 7 || p.TasksLost != 0 {
		t.Errorf("after the retry the parent is %s with %d skipped and %d lost, want succeeded, 7 and 0", p.State, p.Counts.Skipped, p.TasksLost)
	}
}

func TestChildCannotBeChangedDirectly(t *testing.T) {
	b := newParent(t)
	b.startBuckets(1, "a")
	b.finishChild("a", -1)
	id, n := "p~a", testNonce
	for _, c := range []Command{
		RemoveJob{Job: id, Nonce: n}, RedoJob{Job: id, Nonce: n}, CancelJob{Job: id, Nonce: n}, RetryJob{Job: id, Nonce: n},
		ContinueJob{Job: id, Nonce: n}, PauseJob{Job: id, Nonce: n, Class: OperatorClass}, EditJob{Job: id, Nonce: n},
		SetJobLimits{Job: id, Nonce: n}, PlanPass{Job: id, Nonce: n}, AbandonPass{Job: id, Nonce: n}, ResealJob{Job: id, Nonce: n},
	} {
		b.refuses(c, ErrChildJob)
	}
	b.refuses(StartPass{Job: id, Nonce: n, Pass: 2}, ErrJobState)
	b.refuses(submit("p~b"), ErrInvalid)
}

func TestInvalidListsOfBucketsAreRejected(t *testing.T) {
	b := newParent(t)
	list := func(offset int, pairs ...BucketPair) ListBuckets {
		return ListBuckets{Job: "p", Nonce: testNonce, Offset: offset, Buckets: pairs}
	}
	start := func(count int) StartPass {
		return StartPass{Job: "p", Nonce: testNonce, Pass: 1, At: 5, Buckets: &StartBuckets{Count: count, Parallel: 1}}
	}
	b.refuses(start(0), ErrStaleFrom)
	b.refuses(StartPass{Job: "p", Nonce: testNonce, Pass: 1}, ErrInvalid)
	b.refuses(list(0), ErrInvalid)
	b.refuses(list(0, BucketPair{"a/b", "a", "", ""}), ErrInvalid)
	b.must(list(0, BucketPair{"b", "x", "", ""}))
	b.refuses(list(1, BucketPair{"a", "a", "", ""}), ErrInvalid)
	b.refuses(list(2, BucketPair{"c", "c", "", ""}), ErrStaleFrom)
	b.refuses(start(2), ErrStaleFrom)
	b.must(list(1, BucketPair{"c", "x", "", ""}))
	b.refuses(start(2), ErrInvalid)
	b.must(list(0, BucketPair{"b", "b", "", ""}))
	b.must(b.editParent(EditRest, func(s *Spec) { s.Buckets.Exclude = []string{"b"} }))
	b.refuses(start(1), ErrOutdated)
	b.refuses(b.editParent(EditPlaces, func(s *Spec) { s.Buckets.All = false }), ErrInvalid)
}

func TestSecretsReachOnlyRunningChildren(t *testing.T) {
	b := newParent(t)
	b.startBuckets(1, "a", "b", "c")
	b.finishChild("a", 1)
	b.beginChild("b")
	check := func(want []byte) {
		t.Helper()
		for bucket, want := range map[string][]byte{"a": nil, "b": want, "c": nil} {
			if got := specOfJob(t, b.child(bucket)).Source.Sealed["secret_key"]; !bytes.Equal(got, want) {
				t.Errorf("secret of %s = %q, want %q", bucket, got, want)
			}
		}
		if got := b.child("b").Revision; got != b.index {
			t.Errorf("revision of the running child = %d, want %d", got, b.index)
		}
	}
	second := sealedBy(keyA, "second")
	b.must(b.editParent(EditLive, func(s *Spec) { s.Source.Sealed["secret_key"] = second }))
	check(second)
	was, resealed := sha256.Sum256(second), sealedBy(keyB, "second")
	b.must(SwitchKey{From: keyA, To: keyB}, ResealJob{Job: "p", Nonce: testNonce, Values: []Resealed{{Field: "secret_key", Was: was[:], Sealed: resealed}}})
	check(resealed)
	b.must(RetireKey{Key: keyA})
}

func TestEditedSelectionStartsANewPass(t *testing.T) {
	b := newParent(t)
	b.startBuckets(1, "a", "b")
	b.beginChild("a")
	b.must(PauseJob{Job: "p", Nonce: testNonce, Class: OperatorClass, At: b.now()})
	b.must(b.editParent(EditRest, func(s *Spec) { s.Buckets.Exclude = []string{"a"} }), ContinueJob{Job: "p", Nonce: testNonce, At: b.now()})
	b.checkBuckets("a:queued b:queued")
	b.startBuckets(1, "b")
	b.checkBuckets("b:running")
	if n := b.m.state.Outstanding(); n != 0 {
		t.Errorf("Outstanding() = %d, want 0, because the excluded bucket's pass is abandoned", n)
	}
}

func TestRestorePausesTheParentOnly(t *testing.T) {
	b := newParent(t)
	b.startBuckets(1, "a", "b")
	b.beginChild("a")
	b.index += 100
	paused, err := b.m.PrepareRestored(Restoration{
		ClusterID: strings.Repeat("ab", 16), Index: b.index, Saved: b.now(), Event: Event{Actor: "local", Role: Admin, Verb: "restore"},
	})
	if err != nil || !slices.Equal(paused, []string{"p"}) {
		t.Fatalf("PrepareRestored() = %q, %v; want p", paused, err)
	}
	b.checkBuckets("a:queued b:queued")
	b.must(ContinueJob{Job: "p", Nonce: testNonce, At: b.now()})
	b.finishChild("a", 1)
	b.beginChild("b")
	if c := b.child("b"); c.RestoredPass != 1 || len(c.Doubts()) == 0 {
		t.Errorf("the child has RestoredPass %d and %d doubts, want it to distrust its destination", c.RestoredPass, len(c.Doubts()))
	}
}

func TestVanishedBucketsDoNotCountTowardTheLimit(t *testing.T) {
	b := newParent(t)
	for pass := range 3 {
		names := make([]string, MaxBuckets/2)
		for i := range names {
			names[i] = fmt.Sprintf("b%d-%05d", pass, i)
		}
		b.startBuckets(16, names...)
		if active, all := b.m.state.CountActive(), len(b.m.state.jobs)-1; active != 17 || all > MaxBuckets {
			t.Fatalf("pass %d has %d active jobs and %d children, want 17 and at most %d", pass+1, active, all, MaxBuckets)
		}
		b.must(AbandonPass{Job: "p", Nonce: testNonce, At: b.now()})
	}
}

func TestChildIDsAreBoundedAndDistinct(t *testing.T) {
	seen := map[string]bool{}
	for _, parent := range []string{"p", "p-a", strings.Repeat("p", 127), strings.Repeat("p", 128)} {
		for _, bucket := range []string{"a", "a-a", strings.Repeat("b", 254), strings.Repeat("b", 255)} {
			id := ChildID(parent, bucket)
			if seen[id] || len(id) > 128 || validJobID(id) {
				t.Errorf("ChildID(%q, %q) = %q, want a new ID of at most 128 bytes that users cannot choose", parent, bucket, id)
			}
			seen[id] = true
		}
	}
}

// TestRandomCommandsKeepAFamilyConsistent also restores the machine from a snapshot at random points.
func TestRandomCommandsKeepAFamilyConsistent(t *testing.T) {
	seed := seeds.For(t)
	r, b := rand.New(rand.NewPCG(seed, 0)), newParent(t)
	for range 3000 {
		b.randomFamilyStep(r)
		b.checkFamily()
		if r.IntN(30) == 0 {
			var snapshot bytes.Buffer
			if err := b.m.Snapshot()(&snapshot); err != nil {
				t.Fatal(err)
			}
			if err := b.m.Restore(&snapshot); err != nil {
				t.Fatal(err)
			}
		}
	}
	replay := NewMachine()
	for i, entry := range b.log {
		replay.Apply(uint64(i+1), entry)
	}
	if replay.Hash() != b.m.Hash() || b.m.Clone().Hash() != b.m.Hash() {
		t.Error("the replayed or cloned state differs from the one that was restored from snapshots")
	}
}

func (b *bench) randomFamilyStep(r *rand.Rand) {
	p, running, n, at := b.job("p"), b.m.state.RunningChildren("p"), testNonce, b.now()
	switch {
	case r.IntN(4) == 0:
		commands := []Command{
			PauseJob{Job: "p", Nonce: n, Class: OperatorClass, At: at}, ContinueJob{Job: "p", Nonce: n, At: at},
			RetryJob{Job: "p", Nonce: n, At: at}, CancelJob{Job: "p", Nonce: n, At: at}, RedoJob{Job: "p", Nonce: n, At: at},
			AbandonPass{Job: "p", Nonce: n, At: at}, RemoveJob{Job: "p", Nonce: n},
			b.editParent(EditRest, func(s *Spec) { s.Buckets.Exclude = []string{fmt.Sprint(r.IntN(2))} }),
		}
		b.apply(commands[min(r.IntN(len(commands)), r.IntN(len(commands)))])
		b.must(SubmitJob{ID: "p", Nonce: n, Kind: TypeCopy, Spec: parentSpec(nil), At: at})
	case len(running) > 0:
		c := running[r.IntN(len(running))]
		switch r.IntN(6) {
		case 0:
			b.must(PauseJob{Job: c.ID, Nonce: n, Class: "auth", At: at})
		case 1, 2:
			b.beginChild(c.Child.Bucket.Source)
		default:
			b.finishChild(c.Child.Bucket.Source, r.Int64N(5)-1)
		}
	case p.State == Running:
		b.finishParent()
	case p.State == Pending || p.Rests() && r.IntN(3) == 0:
		buckets := slices.DeleteFunc([]string{"a", "b", fmt.Sprint("c=x", r.IntN(2)), "d"}, func(string) bool { return r.IntN(4) == 0 })
		b.startBuckets(2, append(buckets, "e")...)
	}
}

func (b *bench) checkFamily() {
	b.tb.Helper()
	p, states, counts := b.job("p"), map[BucketState]int{}, Counts{}
	for _, c := range b.m.state.jobs {
		if c.Child == nil {
			continue
		}
		states[c.Child.State]++
		if c.Child.Began {
			counts = counts.Add(c.Counts)
		}
		runs, secrets := c.Child.State == BucketRunning, bytes.Contains(c.Spec, []byte("sealed"))
		done := c.Child.Began && c.State == Succeeded
		if runs != c.active() || runs != secrets || runs && p.State != Running || done != (c.Child.State == BucketSucceeded) {
			b.tb.Fatalf("child %s is %s with %+v and secrets %t, while its parent is %s", c.ID, c.State, c.Child, secrets, p.State)
		}
	}
	want := Buckets{
		Queued: states[BucketQueued], Running: states[BucketRunning], Succeeded: states[BucketSucceeded], Failed: states[BucketFailed],
		Canceled: states[BucketCanceled], Vanished: states[BucketVanished], Parallel: p.Buckets.Parallel, Stale: p.Buckets.Stale,
		Gone: p.Buckets.Gone,
	}
	if !cmp.Equal(*p.Buckets, want) || p.Counts != counts || p.Unfinished != want.Queued+want.Running {
		b.tb.Fatalf("parent has %+v, %+v and %d unfinished; want %+v and %+v", p.Buckets, p.Counts, p.Unfinished, want, counts)
	}
	idle := p.State == Running && want.Running != min(p.Unfinished, want.Parallel)
	if idle || p.State == Succeeded && (want.Total() == 0 || want.Succeeded != want.Total()) {
		b.tb.Fatalf("parent is %s with %+v", p.State, p.Buckets)
	}
}

func TestSettledParentLetsItsChildrenApplyLateSettings(t *testing.T) {
	b := newBench(t)
	spec := parentSpec(func(s *Spec) { s.Buckets.Settings = []string{SettingPolicy} })
	limits := JobLimits{Schedule: Schedule{UntilSettled: true}}
	b.must(RaiseLevel{Level: 2}, SubmitJob{ID: "p", Nonce: testNonce, Kind: TypeCopy, Spec: spec, Limits: limits})
	b.startBuckets(2, "created", "existed")
	b.must(SetBucket{Job: "p~created", Nonce: testNonce, Bucket: Bucket{Stage: StageReady, Revision: b.index, Created: true, CreatedBy: 1}})
	b.finishChild("created", 1)
	closed := *b.child("created").Bucket
	closed.Stage = StageClosed
	b.must(SetBucket{Job: "p~created", Nonce: testNonce, Bucket: closed})
	b.finishChild("created", 0)
	b.finishChild("existed", 1)
	b.checkBuckets("created:succeeded existed:succeeded")

	b.must(FinishPass{Job: "p", Nonce: testNonce, Pass: 1, Settled: true, At: b.now()})
	b.checkBuckets("created:running existed:succeeded")
	b.finishChild("created", 0)
	closing := *b.child("created").Bucket
	if closing.Stage != StageClosing || !closing.Final {
		t.Fatalf("bucket of the child = %+v, want it to close for the last time", closing)
	}
	closing.Stage = StageClosed
	b.must(SetBucket{Job: "p~created", Nonce: testNonce, Bucket: closing})
	b.finishChild("created", 0)
	if p := b.finishParent(); !p.Done() || p.State != Succeeded || p.Counts.Skipped != 2 {
		t.Errorf("parent is %s with %d skipped objects and done = %t, want succeeded, 2 and true", p.State, p.Counts.Skipped, p.Done())
	}
}

func TestRetryOfAParentWithAnEmptiedSourceListsAgain(t *testing.T) {
	b := newBench(t)
	limits := JobLimits{Schedule: Schedule{UntilSettled: true}}
	b.must(RaiseLevel{Level: 2}, SubmitJob{ID: "p", Nonce: testNonce, Kind: TypeCopy, Spec: parentSpec(nil), Limits: limits})
	for _, objects := range []int64{1, 0} {
		b.startBuckets(1, "a")
		b.finishChild("a", objects)
		b.finishParent()
	}
	b.must(RetryJob{Job: "p", Nonce: testNonce, At: b.now()})
	b.startBuckets(1, "a")
	b.finishChild("a", 1)
	if p := b.finishParent(); p.State == Failed {
		t.Errorf("the retried parent failed with %q, want it to find the object", p.Reason)
	}
}

func TestParentCopiesAzureSystemContainers(t *testing.T) {
	b := newParent(t)
	b.startBuckets(1, "$web", "web")
	b.finishChild("$web", 1)
	b.checkBuckets("$web:succeeded web:running")
}
