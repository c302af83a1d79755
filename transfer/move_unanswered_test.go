package transfer

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const reasonUnanswered = "an earlier request got no response"

// compatible is an S3-compatible server whose next upload of moveKey may get no response.
type compatible struct {
	*memstore.Store
	ignores  bool // it accepts a write whose condition is false
	timesOut bool
}

func (*compatible) MayIgnoreHeaders() bool { return true }
func (*compatible) Workarounds() []string  { return nil }

func (s *compatible) Put(ctx context.Context, key string, body store.Body, opts store.PutOptions) (store.Object, error) {
	if key == moveKey && s.timesOut {
		s.timesOut = false
		store.NoteResponse(ctx, "PUT", nil)
		return store.Object{}, memstore.Error("put", key, store.Transient, "timeout")
	}
	if s.ignores {
		opts.Condition = store.Condition{}
	}
	o, err := s.Store.Put(ctx, key, body, opts)
	if e, ok := errors.AsType[*store.Error](err); ok && e.Class == store.Precondition {
		e.Status = 412
	}
	return o, err
}

// unconditionalParts is a server that honors conditions, except when it completes a multipart upload.
type unconditionalParts struct{ *memstore.Store }

func (unconditionalParts) CompletesUnconditionally() {}

func TestMoveKeepsWhatALateUploadCouldReplace(t *testing.T) {
	// moveOld moves another version whose first upload gets no response, and then copies moveContent.
	moveOld := func(m *moveBench, ignores bool) {
		m.job.Destination = &compatible{Store: m.dst, ignores: ignores, timesOut: true}
		m.src.Set(moveKey, []byte("an older version"))
		m.copy()
		if r := m.move(); m.src.Data(moveKey) != nil {
			m.t.Errorf("the version of the unanswered upload has the record %+v, want it moved", r)
		}
		m.src.Set(moveKey, []byte(moveContent))
		m.copy()
	}
	runMoveTest(t, "until the upload cannot arrive", func(m *moveBench) {
		moveOld(m, true)
		m.wantKept(reasonUnanswered)
		time.Sleep(15 * time.Minute)
		m.copy()
		m.wantMoved()
		m.wantTemporary(0)
	})
	runMoveTest(t, "a server that honors conditions", func(m *moveBench) {
		moveOld(m, false)
		m.wantMoved()
		m.wantTemporary(0)
	})
	runMoveTest(t, "completions without a condition", func(m *moveBench) {
		moveOld(m, false)
		m.job.Destination = unconditionalParts{m.dst}
		m.wantKept(reasonUnanswered)
	})
	for name, changed := range map[string]bool{"unchanged after a kill": false, "changed after a kill": true} {
		runMoveTest(t, name, func(m *moveBench) {
			m.job.Destination = &compatible{Store: m.dst, ignores: true}
			listed := m.src.Listed(moveKey)
			if changed {
				listed = m.src.Set(moveKey, []byte("an older version"))
				m.src.Set(moveKey, []byte(moveContent))
			}
			task := m.listTaskOf(listed)
			task.Takeover = true
			if _, err := m.one(&task); err != nil {
				m.t.Fatal(err)
			}
			m.task = m.taskOver(m.records)
			m.task.Unanswered = m.unanswered
			if changed {
				m.wantKept(reasonUnanswered)
			} else {
				m.wantMoved()
			}
		})
	}
}

// listTaskOf returns a copy task for a source object that the destination lacked in the scan.
func (m *moveBench) listTaskOf(listed store.Object) Task {
	cut := new(openCut)
	cut.addEntry(&scanEntry{src: &listed, verdict: compare.Absent}, true)
	data, err := record.Compress(cut.lines())
	if err != nil {
		m.t.Fatal(err)
	}
	name, _ := m.n.Spool.Put(m.t.Context(), data)
	return Task{ID: 800, Kind: List, Segment: Segment{Name: name, Lines: 1}, EndLine: 1}
}

func TestMoveCleansUpAfterRelease7(t *testing.T) {
	claim := "dir/" + store.ProbePrefix("claim", "key") + "0.0.tmp"
	turn := "dir/" + store.ProbePrefix("claim", "key") + "0.1.tmp"
	sum := sha256.Sum256([]byte("key"))
	intent := fmt.Sprintf("dir/.brigade-00000000%x-7.42.tmp", sum[:12])
	runMoveTest(t, "claims", func(m *moveBench) {
		m.dst.Set(claim, []byte("job"))
		m.dst.Set(turn, []byte("job"))
		m.copy()
		m.wantMoved()
		m.wantTemporary(0)
	})
	runMoveTest(t, "claims of an interrupted task", func(m *moveBench) {
		m.copy()
		m.dst.Set(claim, []byte("job"))
		m.task.Takeover = true
		m.wantMoved()
		m.wantTemporary(0)
	})
	runMoveTest(t, "an intent", func(m *moveBench) {
		m.job.Destination = &compatible{Store: m.dst, ignores: true}
		m.dst.Set(intent, []byte("job"))
		time.Sleep(time.Minute)
		m.src.Set(moveKey, []byte(moveContent))
		m.copy()
		m.wantKept(reasonUnanswered)
		time.Sleep(20 * time.Minute)
		m.copy()
		m.wantMoved()
		m.wantTemporary(0)
	})
}

func TestMoveRemovesAbandonedFiles(t *testing.T) {
	runMoveTest(t, "of another job", func(m *moveBench) {
		m.dst.Set("dir/"+store.ProbePrefix("another", "job")+"2.77.tmp", []byte("part"))
		time.Sleep(time.Minute)
		named := 0
		m.job.PassStart = time.Now()
		m.job.Move.OnLeftover = func(string) { named++ }
		if m.copy(); named != 1 {
			m.t.Errorf("OnLeftover was called %d times, want 1", named)
		}
		m.wantTemporary(1)
		time.Sleep(21 * time.Minute)
		m.copy()
		m.wantTemporary(0)
	})
}
