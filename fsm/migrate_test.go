package fsm

import "testing"

func TestChildrenOfADirectoryShareItsOrigin(t *testing.T) {
	b := newBench(t)
	spec := parentSpec(func(s *Spec) { s.Destination = &Side{URL: "file:///backup?links=keep", Subdirs: true} })
	b.must(RaiseLevel{Level: 3}, SubmitJob{ID: "p", Nonce: testNonce, Kind: TypeCopy, Spec: spec, Origin: &Origin{Node: "n1"}, At: 1})
	b.startBuckets(1, "a=renamed")
	child := b.child("a")
	if got, want := string(objectOf(child.Spec)["destination"]), `{"url":"file:///backup/renamed?links=keep"}`; got != want {
		t.Errorf("the child's destination = %s, want %s", got, want)
	}
	if child.Origin == nil || child.Origin.Node != "n1" || b.job("p").Origin == nil {
		t.Errorf("the origins of the child and its parent = %+v and %+v, want n1", child.Origin, b.job("p").Origin)
	}
}

func TestDirectoryOfBucketsAsTheSourceNeedsLevel4(t *testing.T) {
	b := newBench(t)
	spec := parentSpec(func(s *Spec) { s.Source = Side{URL: "file:///backup", Subdirs: true} })
	submit := SubmitJob{ID: "p", Nonce: testNonce, Kind: TypeCopy, Spec: spec, At: 1}
	if checkSpecLevel(3, submit) == nil {
		t.Error("checkSpecLevel(3) = nil, want an error")
	}
	b.must(RaiseLevel{Level: 4}, submit)
	b.startBuckets(1, "a=renamed")
	if got, want := string(objectOf(b.child("a").Spec)["source"]), `{"url":"file:///backup/a"}`; got != want {
		t.Errorf("the child's source = %s, want %s", got, want)
	}
}

func TestFinalStepNeedsLevel3AndAnEndedPass(t *testing.T) {
	b := newParent(t)
	final := StepCutover{Job: "p", Nonce: testNonce, Step: StepFinal, At: 5000}
	rejected := func(why string) {
		t.Helper()
		if b.apply(final).Err == nil {
			t.Fatalf("StepFinal succeeded %s, want an error", why)
		}
	}
	b.startBuckets(1, "a")
	b.must(AbandonPass{Job: "p", Nonce: testNonce, At: b.now()})
	rejected("at level 2")
	b.must(RaiseLevel{Level: 3})
	b.startBuckets(1, "a")
	rejected("during a pass")
	b.must(AbandonPass{Job: "p", Nonce: testNonce, At: b.now()}, final)
	final.At++
	b.must(final)
	b.startBuckets(1, "a")
	if got := b.job("p").ProtectSince; got != 5000 {
		t.Errorf("ProtectSince = %d, want 5000, the time of the first StepFinal", got)
	}
}
