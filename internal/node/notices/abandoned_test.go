package notices

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestNoticeHasTheErrorOfAnAbandonedRange(t *testing.T) {
	watching(t, func(t *testing.T, b *watcherBench) {
		const want = "HTTP 500: the listing failed"
		s := b.submitCopy("s3://from/")
		b.must(fsm.StartPass{Job: "j", Nonce: jobNonce, Pass: 1}, fsm.AssignTasks{Grants: []fsm.Grant{{Task: 1, Node: "n"}}})
		b.must(
			fsm.FailTask{Task: 1, Epoch: b.index, Class: "transient", Reason: want, GiveUp: true},
			fsm.FinishPass{Job: "j", Nonce: jobNonce, Pass: 1},
		)
		if got := s.notice(t.Context(), b.mail(0)[0]).Job.Abandoned; got != want {
			t.Errorf("notice() has Abandoned %q, want %q", got, want)
		}
	})
}
