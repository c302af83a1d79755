package transfer

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/backlog"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// TestLostSegmentDoubtsAllKeys: where nobody can tell any more which keys an earlier pass left undone, the next one compares all by
// their content, and copies what is wrong.
func TestLostSegmentDoubtsAllKeys(t *testing.T) {
	for _, pair := range trustPairs {
		t.Run(pair.name, func(t *testing.T) {
			b, src, dst := trustBench(t, pair.make)
			b.pass()
			dst.Alter("key")
			var lost []error
			gone := backlog.Entry{Segment: &Segment{Name: [32]byte{1}}, EndLine: 1, Failed: true, Since: dst.Clock().Add(time.Hour), Window: dst.Clock()}
			carried, err := LoadBacklog(t.Context(), b.n.Spool, b.job, []backlog.Entry{gone}, func(err error) { lost = append(lost, err) })
			if err != nil || len(lost) != 1 {
				t.Fatalf("LoadBacklog() error = %v, reported losses %v; want nil and 1 loss", err, lost)
			}
			b.job.Carried, b.job.PrevStart, b.job.PassStart = carried, b.job.PassStart, dst.Clock()
			b.again()
			b.pass()
			b.equal(src, dst)
			if b.totals.Copied != 1 || b.totals.Skipped != 2 {
				t.Errorf("totals = %+v, want 1 copied and 2 skipped", b.totals)
			}
		})
	}
}

// TestUnreadableSegments: a segment with fewer lines than there were is as good as lost; the end of the task is no loss.
func TestUnreadableSegments(t *testing.T) {
	b := newBench(t, memstore.New(), memstore.New())
	data, err := record.Encode([]record.Record{{Key: "f", Class: "auth"}})
	if err != nil {
		t.Fatal(err)
	}
	name, err := b.n.Spool.Put(t.Context(), data)
	if err != nil {
		t.Fatal(err)
	}
	since := time.Unix(100, 0)
	short := []backlog.Entry{{Segment: &Segment{Name: name}, EndLine: 2, Since: since, Window: since}}
	lost := 0
	c, err := LoadBacklog(t.Context(), b.n.Spool, b.job, short, func(error) { lost++ })
	if err != nil || lost != 1 {
		t.Fatalf("LoadBacklog() error = %v, reported %v losses; want nil and 1", err, lost)
	}
	if at, doubted := c.Since("any"); !doubted || !at.Equal(since) || !windowStart(c, "any", time.Unix(200, 0)).Equal(since) {
		t.Errorf("another key of the list is doubted %v, since %v", doubted, at)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := LoadBacklog(ctx, b.n.Spool, b.job, short, b.unread); !errors.Is(err, context.Canceled) {
		t.Error("the end of the task is", err)
	}
}

func windowStart(c *backlog.Backlog, key string, before time.Time) time.Time {
	start, _ := c.Window(key, before, before)
	return start
}
