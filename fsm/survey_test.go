package fsm

import (
	"strings"
	"testing"
)

func TestSurveyProtectsHistories(t *testing.T) {
	b := newBench(t)
	b.must(RaiseLevel{Level: 3}, submit("j"))
	start := func(pass uint64, s *Survey) StartPass {
		return StartPass{Job: "j", Nonce: testNonce, Pass: pass, At: int64(200 * pass), Survey: s}
	}
	edit := func(spec string) EditJob {
		base := b.job("j").SpecHash()
		return EditJob{Job: "j", Nonce: testNonce, Base: base[:], Spec: []byte(spec), Kind: TypeCopy, Scope: EditRest}
	}
	abandon := AbandonPass{Job: "j", Nonce: testNonce, At: 500}
	b.refuses(start(1, &Survey{Source: BucketFacts{Encryption: strings.Repeat("x", maxFactText+1)}}), ErrInvalid)
	b.must(start(1, &Survey{Mode: ModeHistories}), abandon, start(2, &Survey{Mode: ModeHistories}), abandon)
	if s := b.job("j").Survey; s == nil || s.Previous != ModeHistories {
		t.Fatalf("after two passes, the survey is %+v, want the previous mode %s", s, ModeHistories)
	}
	b.must(edit(`{"versions":"all","update":true}`))
	b.refuses(edit(`{"update":true}`), ErrHasHistories)
	b.must(RedoJob{Job: "j", Nonce: testNonce, At: 600})
	b.must(edit(`{"update":true}`))
}
