package ledger

import (
	"errors"
	"io"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestRecordsOfMoves(t *testing.T) {
	b := newBench(t)
	onlyCopy := seen("e", record.Failed, 0)
	onlyCopy.How = record.HowOnlyCopy
	b.pass(seen("a", record.Copied, 0), seen("b", record.Skipped, 0), seen("c", record.Moved, 0), seen("d", record.Failed, 0), onlyCopy)
	var keys string
	visit := func(r *record.Record) error {
		keys += r.Key
		return nil
	}
	if err := EachMoved(t.Context(), b.spool, b.job.Audit, visit); err != nil || keys != "c" {
		t.Errorf("EachMoved() = %v and visited %q, want c", err, keys)
	}
	keys = ""
	if err := EachUnsettled(t.Context(), b.spool, b.job.Audit, visit); err != nil || keys != "abce" {
		t.Errorf("EachUnsettled() = %v and visited %q, want abce", err, keys)
	}
	failFirst := func(r *record.Record) error { return map[string]error{"a": io.ErrShortWrite}[r.Key] }
	if err := EachUnsettled(t.Context(), b.spool, b.job.Audit, failFirst); !errors.Is(err, io.ErrShortWrite) {
		t.Errorf("EachUnsettled() = %v, want the error of its first visit", err)
	}
	clear(b.spool.data)
	if EachMoved(t.Context(), b.spool, b.job.Audit, visit) == nil {
		t.Error("EachMoved() with a lost segment = nil, want an error")
	}
}
