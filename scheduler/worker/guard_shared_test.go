package worker

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// lostRecords refers to a segment that no spool has.
var lostRecords = []fsm.Segment{{Name: make([]byte, 32), Lines: 1}}

func TestIsOwn(t *testing.T) {
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	dst := &store.Object{Key: "k", Size: 5, ETag: "e", ModTime: at}
	copied := func(outcome record.Outcome, size int64, stored time.Time) record.Record {
		return record.Record{Outcome: outcome, Size: size, ETag: "e", StoredAt: stored}
	}
	extra := func(former record.Former, change func(*record.Record)) record.Record {
		r := record.Record{Outcome: record.Extra, Size: 5, Version: "e", ModTime: at, Former: former}
		if change != nil {
			change(&r)
		}
		return r
	}
	selected := func(r *record.Record) { r.Reason = record.ReasonToDelete }
	last := &record.Copy{Size: 5, ETag: "e", StoredAt: at}
	filtered := copied(record.Filtered, 9, at) // The source has grown.
	filtered.Former, filtered.LastCopy = record.FormerKey, last
	overwritten := copied(record.Filtered, 5, at) // It describes the source and another client's object.
	overwritten.Former, overwritten.LastCopy = record.FormerKey, &record.Copy{Size: 5, ETag: "d"}
	for name, c := range map[string]struct {
		record record.Record
		want   transfer.Certainty
	}{
		"copied":                  {copied(record.Copied, 5, at), transfer.Yes},
		"found equal":             {copied(record.Skipped, 5, at), transfer.Yes},
		"changed since":           {copied(record.Copied, 6, at), transfer.No},
		"written again":           {copied(record.Copied, 5, at.Add(-time.Hour)), transfer.Maybe},
		"filtered":                {copied(record.Filtered, 5, at), transfer.No},
		"filtered after its copy": {filtered, transfer.Yes},
		"filtered, and replaced":  {overwritten, transfer.No},
		"left without deletion":   {extra(record.FormerKey, func(r *record.Record) { r.LastCopy = last }), transfer.Yes},
		"failed":                  {record.Record{Outcome: record.Failed}, transfer.No},
		"failed after its copy":   {record.Record{Outcome: record.Failed, Former: record.FormerKey}, transfer.Maybe},
		"left by the last pass":   {extra(record.FormerCopy, nil), transfer.Yes},
		"left, then resized":      {extra(record.FormerCopy, func(r *record.Record) { r.Size++ }), transfer.No},
		"left, then replaced":     {extra(record.FormerCopy, func(r *record.Record) { r.Version = "f" }), transfer.No},
		"left, then touched":      {extra(record.FormerCopy, func(r *record.Record) { r.ModTime = at.Add(time.Hour) }), transfer.No},
		"left in doubt":           {extra(record.FormerMaybe, nil), transfer.Maybe},
		"left as another's":       {extra(record.FormerKey, nil), transfer.No},
		"held by a limit":         {extra(record.FormerKey, selected), transfer.Yes},
		"a stranger's, held":      {extra("", selected), transfer.No},
	} {
		p := protectionOf(t, []record.Record{c.record})
		s := newSharing(&fsm.Sharing{Own: []fsm.Filling{{Records: p.filled[0].Records, Own: true}}}, p.spool)
		if got := s.IsOwn(dst, at); got != c.want {
			t.Errorf("%s: IsOwn() = %d, want %d", name, got, c.want)
		}
	}
	s := newSharing(&fsm.Sharing{Own: []fsm.Filling{{Records: lostRecords, Own: true}}}, segmentSpool{})
	if got := s.IsOwn(dst, at); got != transfer.Maybe {
		t.Errorf("without its records, IsOwn() = %d, want %d", got, transfer.Maybe)
	}
}

func TestIsNeeded(t *testing.T) {
	p := protectionOf(t, []record.Record{
		{Key: "copied", Outcome: record.Copied}, {Key: "equal", Outcome: record.Skipped},
		{Key: "extra", Outcome: record.Extra}, {Key: "filtered", Outcome: record.Filtered},
		{Key: "former", Outcome: record.Extra, Former: record.FormerKey},
	})
	below := func(prefix string, records []fsm.Segment, complete bool) fsm.Neighbor {
		copies := fsm.Filling{Prefix: []byte(prefix), Records: records}
		return fsm.Neighbor{Keys: fsm.Spans{{Prefix: copies.Prefix, Job: "o"}}, Copies: copies, Complete: complete}
	}
	single := below("file", nil, false)
	single.Single = true
	records := p.filled[0].Records
	s := newSharing(&fsm.Sharing{Index: 2, Neighbors: []fsm.Neighbor{
		below("done/", records, true), below("runs/", records, false), below("lost/", lostRecords, true), single,
	}}, p.spool)
	s.update(&fsm.Sharing{Index: 1}) // An earlier assignment may start later.
	for key, want := range map[string]transfer.Certainty{
		"done/copied": transfer.Yes, "done/equal": transfer.Yes, "done/former": transfer.Yes,
		"done/extra": transfer.No, "done/filtered": transfer.No, "done/unknown": transfer.No,
		"runs/copied": transfer.Yes, "runs/extra": transfer.Maybe, "lost/a": transfer.Maybe,
		"file": transfer.Yes, "file.bak": transfer.No, "copied": transfer.No,
	} {
		if got, job := s.IsNeeded(key); got != want || (job != "") != (key == "runs/extra") {
			t.Errorf("IsNeeded(%q) = %d, %q; want %d, and a name only for the unfinished job", key, got, job, want)
		}
	}
}
