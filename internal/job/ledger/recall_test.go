package ledger

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestRecall(t *testing.T) {
	type pair struct {
		was      record.Record
		src, dst store.Object
		stored   time.Time
	}
	second := epoch.Truncate(time.Second)
	for name, c := range map[string]struct {
		edit func(p *pair)
		want transfer.Change
	}{
		"copied":      {func(*pair) {}, transfer.Unchanged},
		"found equal": {func(p *pair) { p.was.Outcome = record.Skipped }, transfer.Unchanged},
		"filtered":    {func(p *pair) { p.was.Outcome = record.Filtered }, transfer.Unrecorded},
		"extra":       {func(p *pair) { p.was.Outcome = record.Extra }, transfer.Unrecorded},
		"history":     {func(p *pair) { p.was.History = &record.History{} }, transfer.Unrecorded},
		"another key": {func(p *pair) { p.src.Key = "other" }, transfer.Unrecorded},

		"size":                {func(p *pair) { p.src.Size++ }, transfer.Altered},
		"older file":          {func(p *pair) { p.src.ModTime = epoch.Add(-time.Hour) }, transfer.Altered},
		"file in that second": {func(p *pair) { p.src.ModTime = second }, transfer.Altered},
		"ctime and inode":     {func(p *pair) { p.src.Written, p.src.Identity = second, 7 }, transfer.Unchanged},
		"object in that second": {func(p *pair) {
			p.was.Version, p.src.ETag, p.was.ModTime = "a", "a", second
		}, transfer.Unchanged},
		"older object": {func(p *pair) {
			p.was.Version, p.src.ETag, p.src.ModTime = "a", "a", epoch.Add(-time.Hour)
		}, transfer.Altered},
		"source ETag":           {func(p *pair) { p.was.Version, p.src.ETag = "a", "b" }, transfer.SourceReplaced},
		"listing without ETags": {func(p *pair) { p.was.Version = "a" }, transfer.Unchanged},
		"record without ETag":   {func(p *pair) { p.src.ETag = "a" }, transfer.Unchanged},

		"copy ETag": {func(p *pair) { p.was.ETag, p.dst.ETag = "a", "b" }, transfer.Altered},
		"same ETag, another time": {func(p *pair) {
			p.was.ETag, p.dst.ETag, p.stored = "a", "a", second
		}, transfer.Unchanged},
		"no ETag, another time": {func(p *pair) { p.stored = p.stored.Add(time.Hour) }, transfer.Altered},
		"copy not described":    {func(p *pair) { p.was.StoredAt = time.Time{} }, transfer.Unchanged},
		"copy had the source's ETag": {func(p *pair) {
			p.was.Outcome, p.was.Version, p.src.ETag, p.dst.ETag = record.Skipped, "a", "a", "b"
		}, transfer.Altered},
	} {
		t.Run(name, func(t *testing.T) {
			p := pair{was: seen("k", record.Copied, 0), src: store.Object{Key: "k", Size: 5, ModTime: epoch}}
			p.stored = p.was.StoredAt
			c.edit(&p)
			b := newBench(t)
			b.pass(p.was)
			b.pass()
			if got := Open(b.spool, &b.job).Cursor(t.Context()).Recall(&p.src, &p.dst, p.stored); got != c.want {
				t.Errorf("Recall() = %d, want %d", got, c.want)
			}
		})
	}
}

func TestAPassOverAnEmptySourceVouchesForNothing(t *testing.T) {
	if l := Open(nil, &fsm.Job{Type: fsm.TypeCopy}); l != nil {
		t.Errorf("Open() for a first pass = %v, want nil", l)
	}
	l := Open(nil, &fsm.Job{Type: fsm.TypeCopy, PrevStart: 1})
	if l == nil {
		t.Fatal("Open() for a later pass = nil, want an empty ledger")
	}
	o := &store.Object{Key: "k"}
	if got := l.Cursor(t.Context()).Recall(o, o, epoch); got != transfer.Unrecorded {
		t.Errorf("Recall() = %d, want Unrecorded", got)
	}
}
