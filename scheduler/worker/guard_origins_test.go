package worker

import (
	"hash/maphash"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestOriginOf(t *testing.T) {
	start := time.Unix(1_700_000_000, 0)
	for name, c := range map[string]struct {
		edit func(owner *record.Record, e *record.Entry)
		want string
	}{
		"only found equal":       {func(*record.Record, *record.Entry) {}, ""},
		"copied":                 {func(_ *record.Record, e *record.Entry) { e.State = record.EntryCopied }, "s"},
		"same ID":                {func(_ *record.Record, e *record.Entry) { e.SourceID = "d" }, "d"},
		"carried":                {func(_ *record.Record, e *record.Entry) { e.CopyOf = "earlier" }, "earlier"},
		"the job wrote the key":  {func(o *record.Record, _ *record.Entry) { o.Evidence = &record.Evidence{} }, "s"},
		"it wrote another key":   {func(o *record.Record, _ *record.Entry) { o.Key, o.Outcome = "other", record.Copied }, ""},
		"beside surplus entries": {func(o *record.Record, _ *record.Entry) { o.Outcome, o.History.Surplus = record.Copied, 1 }, ""},
		"copied during the pass": {func(o *record.Record, e *record.Entry) { o.At, e.State = start.Add(time.Second), record.EntryCopied }, ""},
	} {
		owner := &record.Record{Key: "k", Outcome: record.Skipped, At: start.Add(-time.Second), History: &record.History{}}
		entry := &record.Entry{State: record.EntryPresent, SourceID: "s", DestinationID: "d"}
		c.edit(owner, entry)
		keys := map[uint64]filledKey{}
		p := &protection{
			seed: maphash.MakeSeed(), passStart: start.UnixNano(),
			segments: []filledSegment{{of: &fsm.Filling{Own: true}}}, cache: map[string]map[uint64]filledKey{"": keys},
		}
		p.addOrigin(keys, &record.Record{Key: "k", Entry: entry}, owner)
		if got, err := p.OriginOf(t.Context(), "k", "d"); got.SourceID != c.want || err != nil {
			t.Errorf("%s: OriginOf = %+v, %v; want the source ID %q", name, got, err, c.want)
		}
	}
}
