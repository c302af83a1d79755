package transfer

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// deletedInPass notes that the given pass has deleted the key.
func deletedInPass(pass uint64) sceneFact {
	return func(s *scene) {
		current := s.job.Pass
		s.job.Pass = pass
		s.journaling().noteDeletion("k")
		s.job.Pass = current
	}
}

// journaling returns the environment of a task that runs at hour -9, and has a journal.
func (s *scene) journaling() *taskEnv {
	s.bench.n.Now = func() time.Time { return hour(-9) }
	env := s.bench.n.detachedEnv(s.job, s.task, s.bench)
	env.notes = s.bench.n.journal.NewWriter()
	s.bench.t.Cleanup(func() { env.notes.Close() })
	return env
}

func TestMayHaveDeleted(t *testing.T) {
	shared := given(jobKeepsNewer, inSecondPass)
	sceneRows{
		{"this pass", deletedInPass(2), true},
		{"the previous pass", deletedInPass(1), true},
		{"an earlier pass", deletedInPass(0), false},
		{"follower", given(jobFollows, deletedInPass(2)), false},
		{"no journal", given(jobUpdates, deletedInPass(2)), false},
	}.check(t, shared, func(s *scene) any { return s.mayHaveDeleted("k") })
}

// maxWriteDelay is the time within which the copy of a small object expects its write to take effect.
const maxWriteDelay = 15 * time.Minute

func TestWriterOf(t *testing.T) {
	result := func(attempts int, err error) sceneFact {
		return func(s *scene) {
			s.journaling().noteResult("k", &Result{Attempts: attempts, Err: err, Destination: s.sides[theDst].Object})
		}
	}
	copied := result(1, nil)
	sent := func(s *scene) { s.journaling().copyEnv().NoteWrite(s.sides[theDst].Object, maxWriteDelay) }
	shared := jobKeepsNewer
	sceneRows{
		{"no note", nil, AuthorUnknown},
		{"no note and no time", theDst.hasNoTime, AuthorUnknown},
		{"recorded", given(authorIs(AuthorEqual), copied), AuthorEqual},
		{"noted", copied, AuthorJob},
		{"no journal", given(jobUpdates, copied), AuthorUnknown},
		{"other content", given(copied, theDst.differs), AuthorUnknown},
		{"stored again later", given(copied, theDst.later(time.Minute)), AuthorUnknown},
		{"no ETag", given(theDst.etag(""), copied), AuthorUnknown},
		{"file", given(theDst.isFile, copied), AuthorJob},
		{"file with another time", given(theDst.isFile, copied, theDst.at(-10)), AuthorUnknown},
		{"found without a write", result(0, nil), AuthorUnknown},
		{"failed", result(1, errInScene), AuthorUnknown},
		{"sent without a response", given(theSrc.isFile, sent, theDst.later(maxWriteDelay)), AuthorJob},
		{"too late for that request", given(theSrc.isFile, sent, theDst.later(2*maxWriteDelay)), AuthorUnknown},
	}.check(t, shared, func(s *scene) any { return s.writerOf(s.dst) })
}

func TestMayBeFollowersCopy(t *testing.T) {
	dst := &store.Object{Written: time.Unix(100, 0)}
	for name, c := range map[string]struct {
		job  *Job
		want bool
	}{
		"during a pass": {&Job{Options: Options{Watched: true}}, true},
		"before a pass": {&Job{Options: Options{Watched: true}, PassState: PassState{PassStart: time.Unix(101, 0)}}, false},
		"last pass":     {&Job{Options: Options{Watched: true}, PassState: PassState{LastPass: true}}, false},
		"follower":      {&Job{Options: Options{Watched: true}, PassState: PassState{Follower: true}}, false},
		"not watching":  {&Job{}, false},
	} {
		env := taskEnv{job: c.job, policy: c.job.choosePolicy()}
		if got := env.mayBeFollowersCopy(dst); got != c.want {
			t.Errorf("%s: mayBeFollowersCopy() = %t, want %t", name, got, c.want)
		}
	}
}
