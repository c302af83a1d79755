package transfer

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// journalBench is a job with KeepNewer that copies the key "k" to a bucket. All clocks stay at
// hour 0. The job has no Authors, so only the journal can identify its copies.
type journalBench struct {
	*bench
	src testStore
	dst *memstore.Store
	dir string // the directory of the journal
}

func newJournalBench(t *testing.T, src testStore) *journalBench {
	j := &journalBench{src: src, dst: memstore.New(), dir: t.TempDir()}
	j.dst.Now = func() time.Time { return hour(0) }
	src.Mem().Set("k", []byte("first"), modifiedAtHour(-2))
	j.start(t)
	return j
}

func modifiedAtHour(n float64) func(*store.Object) {
	return func(o *store.Object) { o.ModTime = hour(n) }
}

// start replaces the engine and the job, as a new process does.
func (j *journalBench) start(t *testing.T) {
	j.bench = newBench(t, j.src, j.dst)
	j.n.Now = func() time.Time { return hour(0) }
	j.n.SetJournalDir(j.dir)
	j.job.KeepNewer = true
}

// passWithoutResponse runs a pass whose writes time out, and have not taken effect when it ends.
func (j *journalBench) passWithoutResponse() {
	j.t.Helper()
	j.dst.Fail(memstore.Fault{Op: "put", Times: -1, Err: memstore.Error("put", "k", store.Transient, "timeout")})
	j.pass()
	j.wantOutcome(record.Failed, store.Transient, "k")
	j.dst.Faults = nil
}

// passAfterRestart changes the source, and runs a pass in a new process. The destination's object
// is still the newer one, so the pass may replace it only if it is the job's own.
func (j *journalBench) passAfterRestart() {
	j.t.Helper()
	j.src.Mem().Set("k", []byte("second"), modifiedAtHour(-1))
	j.start(j.t)
	j.pass()
}

func (j *journalBench) wantContent(want string) {
	j.t.Helper()
	if got := string(j.dst.Data("k")); got != want {
		j.t.Errorf("the destination has %q, want %q", got, want)
	}
}

func TestJournalKnowsAnUnansweredWriteAfterARestart(t *testing.T) {
	for _, c := range []struct {
		name    string
		src     testStore
		arrives string        // the content that appears at the destination
		delay   time.Duration // from the request to that moment
		own     bool
	}{
		{"from a bucket", memstore.New(), "first", maxWriteDelay, true},
		{"from a disk", memstore.NewDisk(), "first", maxWriteDelay, true},
		{"an application writes other content", memstore.New(), "other", time.Minute, false},
		{"an application writes the same content later", memstore.New(), "first", maxWriteDelay + time.Minute, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			j := newJournalBench(t, c.src)
			j.passWithoutResponse()
			j.dst.Set("k", []byte(c.arrives), func(o *store.Object) { o.ModTime = hour(0).Add(c.delay) })
			j.passAfterRestart()
			if c.own {
				j.wantConflicts()
				j.wantContent("second")
			} else {
				j.wantConflicts("k")
				j.wantContent(c.arrives)
			}
		})
	}
}

func TestJournalKnowsAnUncommittedWriteAfterARestart(t *testing.T) {
	j := newJournalBench(t, memstore.New())
	j.refuse = 1
	if _, err := j.one(&Task{Kind: Range}); !errors.Is(err, errRefused) {
		t.Fatalf("Run() = %v, want %v", err, errRefused)
	}
	j.wantContent("first")
	j.passAfterRestart()
	j.wantConflicts()
	j.wantContent("second")
}

func TestJournalKeepsNoFileForACommittedWrite(t *testing.T) {
	j := newJournalBench(t, memstore.New())
	j.pass()
	j.wantContent("first")
	if files, err := os.ReadDir(j.dir); err != nil || len(files) != 0 {
		t.Errorf("ReadDir(journal) = %v, %v, want no files", files, err)
	}
}
