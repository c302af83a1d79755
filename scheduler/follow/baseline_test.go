package follow

import (
	"fmt"
	"maps"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// storeSorted stores records, which must be sorted by key, as one segment with its bounds.
func storeSorted(t *testing.T, spool memorySpool, records ...record.Record) fsm.Segment {
	t.Helper()
	data, err := record.Encode(records)
	if err != nil {
		t.Fatal(err)
	}
	name, _ := spool.Put(t.Context(), data)
	first, last := records[0].Key, records[len(records)-1].Key
	return fsm.Segment{Name: name[:], Lines: int64(len(records)), First: first, Last: last}
}

func TestPresenceInTheBaseline(t *testing.T) {
	spool := memorySpool{{}: []byte("corrupt")}
	records := []fsm.Segment{
		storeSorted(t, spool,
			record.Record{Key: "a", Outcome: record.Copied}, record.Record{Key: "c", Outcome: record.Skipped},
			record.Record{Key: "d", Outcome: record.Extra}, record.Record{Key: "e", Outcome: record.Filtered}),
		storeSorted(t, spool,
			record.Record{Key: "d", Outcome: record.Deleted}, record.Record{Key: "e", Outcome: record.Deleted}),
		{Name: make([]byte, 32), Lines: 2, First: "l", Last: "n"}, // corrupt
	}
	want := map[string]presence{
		"a": mirrored, "b": absent, "c": mirrored, "d": absent, "e": listed, "m": unknown, "z": absent,
	}
	reader := baselineReader{spool: spool}
	got := reader.lookUp(t.Context(), records, []string{"a", "b", "c", "d", "e", "m", "z"})
	if !maps.Equal(got, want) || reader.reads != len(records) {
		t.Errorf("lookUp() = %v after %d reads, want %v after %d", got, reader.reads, want, len(records))
	}

	corruptManifest := []fsm.Segment{{Name: make([]byte, 32), Lines: 2, Manifest: true}}
	if got := reader.lookUp(t.Context(), corruptManifest, []string{"a"}); got["a"] != unknown {
		t.Errorf("lookUp() in a corrupt manifest = %v, want %v", got["a"], unknown)
	}
}

func TestBaselineReadsAreLimited(t *testing.T) {
	spool := memorySpool{}
	var records []fsm.Segment
	var keys []string
	for i := range maxBaselineReads + 1 {
		keys = append(keys, fmt.Sprintf("k%02d", i))
		records = append(records, storeSorted(t, spool, record.Record{Key: keys[i], Outcome: record.Copied}))
	}
	reader := baselineReader{spool: spool}
	got := reader.lookUp(t.Context(), records, keys)
	read, unread := got[keys[maxBaselineReads-1]], got[keys[maxBaselineReads]]
	if read != mirrored || unread != unknown {
		t.Errorf("lookUp() = %v and %v for the last two keys, want %v and %v", read, unread, mirrored, unknown)
	}
}

func TestBaselineAppliesOnlyToTheSameKeys(t *testing.T) {
	for name, c := range map[string]struct {
		before func(owner *fsm.Job)
		after  func(job *fsm.Job)
		want   bool
	}{
		"unchanged":         {want: true},
		"edit":              {after: func(j *fsm.Job) { j.Revision++ }},
		"changed remote":    {after: func(j *fsm.Job) { j.Generation++ }},
		"bucket left out":   {before: func(o *fsm.Job) { o.Started-- }},
		"bucket unfinished": {before: func(o *fsm.Job) { o.State = fsm.Running }},
		"abandoned task":    {before: func(o *fsm.Job) { o.TasksLost = 1 }},
		"new bucket":        {before: func(o *fsm.Job) { o.ID = "other" }},
	} {
		job, owner := &fsm.Job{Started: 10}, &fsm.Job{ID: "bucket", Started: 10, State: fsm.Succeeded}
		if c.before != nil {
			c.before(owner)
		}
		b := newBaseline(job, []*fsm.Job{owner})
		if c.after != nil {
			c.after(job)
		}
		if _, ok := b.recordsFor(job, &fsm.Job{ID: "bucket"}); ok != c.want {
			t.Errorf("%s: recordsFor() = %t, want %t", name, ok, c.want)
		}
	}
}
