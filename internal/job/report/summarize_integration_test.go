//go:build integration

package report

import (
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
)

func TestTotalsGiveTheSameSummariesAsRecords(t *testing.T) {
	const seeds, segments = 25, 21
	var statementReads, summaryReads int
	for seed := range uint64(seeds) {
		spool := &countingSpool{segments: map[[32]byte][]byte{}}
		j := randomPass(t, rand.New(rand.NewPCG(seed, 0)), spool)
		j.Counts.Skipped += 1e9 // too many for a check of the segments
		statement := func(brief bool) Statement {
			s := About(j, fsm.Spec{})
			spool.reads = -len(j.Failed)
			if _, err := Summarize(t.Context(), &s, audit.Pass{Job: j, Get: spool.Get}, brief, nil); err != nil {
				t.Fatal(err)
			}
			s.Root, s.Blocks = "", Blocks{}
			return s
		}
		if want, got := statement(false), statement(true); !reflect.DeepEqual(got, want) {
			t.Errorf("seed %d: the statement from totals is\n%+v, want\n%+v", seed, got, want)
		}
		statementReads += spool.reads

		want, got := audit.NewSummary(fsm.FilterSpec{}), audit.NewSummary(fsm.FilterSpec{})
		for i, e := range []*audit.Summary{want, got} {
			r := audit.Reader{Get: spool.Get}
			if i == 1 {
				r.Skip, spool.reads = e.AddTotals, 0
			}
			if err := r.Lines(t.Context(), audit.LinesFrom(j.Audit, 0), e.AddLine); err != nil {
				t.Fatal(err)
			}
		}
		if !reflect.DeepEqual(got.Sum(), want.Sum()) {
			t.Errorf("seed %d: the summary from totals is\n%+v, want\n%+v", seed, got.Sum(), want.Sum())
		}
		summaryReads += spool.reads
	}
	if limit := seeds * segments / 4; statementReads > limit || summaryReads > limit {
		t.Errorf("statements read %d segments and summaries %d, want at most %d each", statementReads, summaryReads, limit)
	}
}
