package follow

import (
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
	"github.com/bucketbrigade/brigade/transfer/record"
)

type memorySpool map[[32]byte][]byte

func (s memorySpool) Put(_ context.Context, data []byte) ([32]byte, error) {
	s[sha256.Sum256(data)] = data
	return sha256.Sum256(data), nil
}

func (s memorySpool) Get(_ context.Context, name [32]byte) ([]byte, error) { return s[name], nil }

func TestHotKeyDoesNotFillTheSample(t *testing.T) {
	const keys = 40
	spool := memorySpool{}
	w := manifest.Writer{Spool: spool}
	for i := range 1000 {
		if err := w.Add(t.Context(), fmt.Appendf(nil, `{"key":"k%d","outcome":"copied"}`, min(i, keys-1))); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	e := jobEnv{Config: &Config{Spool: spool, Clock: &manualClock{}}}
	lines, err := e.sampleOf(t.Context(), rand.New(rand.NewPCG(1, 1)), &fsm.Job{Audit: w.List, ChangeRecords: w.List}, sampleSegments)
	if err != nil || len(lines) != keys {
		t.Errorf("sampleOf() returned %d lines and error %v, want each of the %d keys once", len(lines), err, keys)
	}
}

func TestSampleFindsMissedChanges(t *testing.T) {
	for _, c := range []struct {
		result  record.Record
		differs bool
	}{
		{record.Record{Key: "k", Outcome: record.Copied}, true},
		{record.Record{Key: "k", Outcome: record.Extra, Reason: record.ReasonToDelete}, true},
		{record.Record{Key: "k", Outcome: record.Skipped}, false},
		{record.Record{Key: "k", Outcome: record.Vanished}, false},
	} {
		q := newQueue()
		q.add(1, &batchLine{Key: []byte("k"), Sample: true})
		q.entryOf("", "k").task = "sample"
		q.applyRecord("", &c.result, 0)
		if q.sampleDiffers != c.differs {
			t.Errorf("after %+v: sampleDiffers = %t, want %t", c.result, q.sampleDiffers, c.differs)
		}
	}
}

func TestChangingObjectsAreRevisited(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fsm.Job)
		want   int
	}{
		"an object kept changing": {func(*fsm.Job) {}, 1},
		"none did":                {func(j *fsm.Job) { j.Proof.Changed = 0 }, 0},
		"no pass has succeeded":   {func(j *fsm.Job) { j.Proof = nil }, 0},
		"a later pass has begun":  {func(j *fsm.Job) { j.Pass++ }, 0},
		"another pass follows":    {func(j *fsm.Job) { j.Watch.Gap = &fsm.Gap{} }, 0},
		"ready to switch":         {func(j *fsm.Job) { j.Watch.Cutover.Ready = 1 }, 0},
	} {
		b := newDrainBench(t)
		b.job.Proof = &fsm.Proof{Pass: 1, Changed: 1}
		c.change(b.job)
		if err := b.sv.queueChanged(t.Context(), b.job); err != nil || len(b.proposed) != c.want {
			t.Errorf("%s: queueChanged() = %v and proposed %+v, want %d commands", name, err, b.proposed, c.want)
		} else if c.want > 0 && b.proposed[0].(fsm.QueueChanges).Gap == "" {
			t.Errorf("%s: queueChanged() opened no gap, although no record names the object", name)
		}
	}
}
