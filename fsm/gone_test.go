package fsm

import (
	"slices"
	"testing"
)

func TestGoneDirectory(t *testing.T) {
	b := newBench(t)
	b.must(RaiseLevel{Level: 8}, submit("j"), StartPass{Job: "j", Nonce: testNonce, Pass: 1, At: 1})
	scan := func(id uint64, gone ...string) *Job {
		t.Helper()
		dirs := &SourceDirs{Root: "1", Mounts: []string{"vol/"}}
		b.must(AdvanceTask{Task: id, Epoch: b.lease(id), Done: true, SourceDirs: dirs, GoneDirs: gone},
			FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 2})
		return b.job("j")
	}
	if j := scan(1, "vol/"); j.State != Failed || j.Verdict().Proven() || j.ListedAll() {
		t.Errorf("the job is %s after a directory has gone, want it failed, unproven and incomplete", j.State)
	}
	if got := b.job("j").acceptedDirs(); got == nil || !slices.Equal(got.Retired, []string{"vol/"}) {
		t.Errorf("acceptedDirs() = %v, want vol/ retired", got)
	}
	b.must(RetryJob{Job: "j", Nonce: testNonce, At: 3})
	if j := scan(2); j.State != Succeeded {
		t.Errorf("the job is %s after a retry has found the mount, want it succeeded", j.State)
	}
	b.must(RedoJob{Job: "j", Nonce: testNonce, At: 4})
	if got := b.job("j").SourceDirs; got != nil {
		t.Errorf("SourceDirs = %v after a restart without a gone directory, want nil", got)
	}
}

func TestGoneDirectoryHoldsBackDeletions(t *testing.T) {
	j := &Job{Counts: Counts{Skipped: 100, Held: 100, ToDelete: 1}}
	j.Limits.Delete = DeleteLimits{Apply: true, Max: 10, Percent: 100}
	before := j.SparesAll()
	j.GoneDirs = []string{"vol/"}
	if after := j.SparesAll(); before != "" || after == "" {
		t.Errorf("SparesAll() = %q, and %q with a gone directory; want only the second reason", before, after)
	}
}
