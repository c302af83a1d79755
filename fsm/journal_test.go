package fsm

import "testing"

func TestJournalExplainsARepeatedPass(t *testing.T) {
	finish := FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 400}
	for reason, replace := range map[string]func(*bench){
		replacedForEdit: func(b *bench) {
			b.must(PauseJob{Job: "j", Nonce: testNonce, Class: OperatorClass})
			b.must(b.editSpec("j", `{"verify":"none"}`, EditRest), ContinueJob{Job: "j", Nonce: testNonce})
			b.endTask(1, Counts{})
			b.must(finish)
		},
		replacedForDirectory: func(b *bench) {
			epoch := b.lease(1)
			b.must(AdvanceTask{Task: 1, Epoch: epoch, To: []byte("m"), Directory: "first"},
				AdvanceTask{Task: 1, Epoch: epoch, From: []byte("m"), Done: true, Directory: "second"}, finish)
		},
		replacedForRetry: func(b *bench) {
			b.endTask(1, Counts{Listed: 1, Vanished: 1, RetryMissed: 1})
			b.must(finish)
		},
	} {
		b := located(t)
		b.must(RaiseLevel{Level: journalLevel}, StartPass{Job: "j", Nonce: testNonce, Pass: 1, At: 100})
		replace(b)
		b.wantRepeated(reason)
	}

	b := listed(t)
	b.must(RaiseLevel{Level: journalLevel})
	b.loseAll()
	b.loseAll()
	b.wantRepeated(replacedForLostKeys)

	b = scanningUnordered(t)
	b.must(RaiseLevel{Level: journalLevel})
	b.disorder(1, SourceOrderClass)
	b.must(finish)
	b.wantRepeated(replacedForOrder)
}

// wantRepeated checks that pass 2 has replaced pass 1, and that only the journal keeps the reason.
func (b *bench) wantRepeated(reason string) {
	b.tb.Helper()
	job := b.job("j")
	all := job.JournalRecord().Milestones
	if len(all) != 3 {
		b.tb.Fatalf("%s: JournalRecord() = %+v, want 3 milestones", reason, all)
	}
	if m := all[1]; m.Kind != MilestonePassRepeated || m.Reason != reason || m.Final {
		b.tb.Errorf("the end of pass 1 is %+v, want a repetition because %s", m, reason)
	}
	if job.Pass != 2 || job.Reason != "" || job.Class != "" {
		b.tb.Errorf("pass %d has the reason %q and the class %q, want pass 2 with neither", job.Pass, job.Reason, job.Class)
	}
}
