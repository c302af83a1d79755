package report

import (
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// countingSpool is a spool in memory that counts its reads.
type countingSpool struct {
	segments map[[32]byte][]byte
	reads    int
}

func (s *countingSpool) Put(_ context.Context, data []byte) ([32]byte, error) {
	name := sha256.Sum256(data)
	s.segments[name] = data
	return name, nil
}

func (s *countingSpool) Get(_ context.Context, name [32]byte) ([]byte, error) {
	s.reads++
	return s.segments[name], nil
}

// randomKind returns a record without a key and size.
func randomKind(rng *rand.Rand) record.Record {
	maybe := func() bool { return rng.IntN(3) == 0 }
	pick := func(from ...string) string { return from[rng.IntN(len(from))] }
	sent := func() string {
		return pick("", "md5", "size", "headers", "content", "link target", record.CheckReadBack.With("md5"))
	}
	r := record.Record{
		Outcome: record.Outcome(pick("copied", "copied", "skipped", "skipped", "filtered", "vanished", "changed", "failed",
			"extra", "deleted", "kept", "moved", "unmoved", "version", "incomplete")),
		Reason: pick("", "", "", "other", record.ReasonKeptNewer, record.ReasonToDelete, record.ReasonUnlisted,
			record.ETagMismatchReason(true), record.WithSaved("", "brigade-20270101T000000Z-0123abcd/")),
		Sent: sent(), Source: pick("", "md5"), How: pick("", "put", "reread"), Grew: maybe(),
	}
	if r.Outcome == record.Filtered && maybe() {
		r.Reason = record.ReasonConflict
	}
	if maybe() {
		r.Sums = map[string]string{"md5": "00"}
	}
	if maybe() {
		r.Lost = []string{`tag "a": refused`, "storage class: unknown", "and 3 more"}
	}
	if maybe() {
		r.Listed, r.CheckedAt = true, time.Unix(1, 0).UTC()
	}
	if maybe() {
		r.History = &record.History{Versions: 3}
	}
	if maybe() {
		r.Evidence = &record.Evidence{Sent: sent(), Sums: r.Sums, Lost: r.Lost, ETagMismatch: maybe()}
	}
	return r
}

// randomPass returns a job with 20 segments of three kinds of records.
func randomPass(t *testing.T, rng *rand.Rand, spool record.Spool) *fsm.Job {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	j := &fsm.Job{ID: "j", Pass: 1, Type: fsm.TypeCopy, State: fsm.Succeeded}
	kinds := []record.Record{randomKind(rng), randomKind(rng), randomKind(rng)}
	sizes := []int64{0, 4095, 4096, 1<<20 - 1, 1 << 20, 4<<30 - 1, 4 << 30, 1 << 40}
	at := rng.IntN(len(sizes) - 1)
	for i := range 20 {
		var b record.Buffer
		for n := range 100 {
			r := kinds[rng.IntN(len(kinds))]
			r.Key, r.Size = fmt.Sprintf("%02d/%02d", i, n), sizes[at+rng.IntN(2)]
			must(b.Add(&r))
			if n == 7 {
				must(b.Change(n, func(r *record.Record) { r.Outcome, r.Reason = record.Failed, "lost" }))
			} else if r.Outcome == record.Copied {
				b.MarkListed(n)
			}
		}
		all, err := b.Spool(t.Context(), spool, record.AnyLine)
		must(err)
		failed, err := b.Spool(t.Context(), spool, record.FailedLine)
		must(err)
		if i == 5 {
			all.Totals = "" // as in older releases
		}
		j.Audit = append(j.Audit, fsm.Segment{Name: all.Name[:], Lines: all.Lines, Totals: all.Totals})
		j.Failed = append(j.Failed, fsm.Segment{Name: failed.Name[:], Lines: failed.Lines})
	}
	folded, err := manifest.Append(t.Context(), spool, j.Audit[:15])
	must(err)
	j.Audit = slices.Replace(j.Audit, 0, 15, folded)
	return j
}

func TestTotalsDoNotHideLostSegments(t *testing.T) {
	from := &countingSpool{segments: map[[32]byte][]byte{}}
	j := randomPass(t, rand.New(rand.NewPCG(1, 0)), from)
	for _, lost := range j.Audit[1:] {
		get := func(ctx context.Context, name [32]byte) ([]byte, error) {
			if name == [32]byte(lost.Name) {
				return nil, spool.ErrNoSegment
			}
			return from.Get(ctx, name)
		}
		s := About(j, fsm.Spec{})
		missing, err := Summarize(t.Context(), &s, audit.Pass{Job: j, Get: get}, true, nil)
		if err != nil || missing.Records != lost.Lines {
			t.Errorf("Summarize() = %+v, %v; want %d missing records", missing, err, lost.Lines)
		}
	}
}
