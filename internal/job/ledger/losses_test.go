package ledger

import (
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestLossesOutlastPassesAndEvidence(t *testing.T) {
	const tagA, tagB, lock = `tag "a": rejected`, `tag "b": rejected`, "retention: not copied"
	all := []string{tagA, tagB, lock}
	for name, c := range map[string]struct {
		outcome record.Outcome
		edit    func(*record.Record)
		want    []string
	}{
		"skipped":          {record.Skipped, func(*record.Record) {}, all},
		"filtered":         {record.Filtered, func(*record.Record) {}, all},
		"failed":           {record.Failed, func(*record.Record) {}, all},
		"without evidence": {record.Skipped, func(r *record.Record) { r.ModTime = r.ModTime.Add(1) }, all},
		"recovered":        {record.Copied, func(r *record.Record) { r.Recovered, r.Sent = true, "md5" }, all},
		"history extended": {record.Copied, func(r *record.Record) { r.History = &record.History{Versions: 2, Written: 1} }, all},
		"history replaced": {record.Copied, func(r *record.Record) { r.History = &record.History{Versions: 2, Written: 2} }, nil},
		"copied again":     {record.Copied, func(*record.Record) {}, nil},
		"deleted":          {record.Extra, func(*record.Record) {}, nil},
		"refreshed":        {record.Skipped, func(r *record.Record) { r.Refreshed = []string{"tag"} }, []string{lock}},
		"partly refreshed": {record.Skipped, func(r *record.Record) { r.Refreshed, r.Lost = []string{"tag"}, all[1:2] }, []string{lock, tagB}},
	} {
		t.Run(name, func(t *testing.T) {
			const key = "k\x00\xff"
			b := newBench(t)
			first, second := seen(key, record.Copied, 0), seen(key, c.outcome, 0)
			first.Lost = all
			c.edit(&second)
			b.pass(first)
			before := all
			for _, r := range []record.Record{second, seen(key, record.Skipped, 0), seen(key, record.Skipped, 0)} {
				b.pass(r)
				if !slices.Equal(b.replaced, before) {
					t.Errorf("pass %d replaced the losses %q, want %q", b.job.Pass, b.replaced, before)
				}
				before = c.want
				if got := b.records[0].Lost; !slices.Equal(got, c.want) {
					t.Errorf("the record of pass %d has the losses %q, want %q", b.job.Pass, got, c.want)
				}
			}
		})
	}
}
