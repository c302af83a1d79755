package move

import (
	"fmt"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// lateWrite adds an unanswered write of an earlier version.
func lateWrite(s *scene) {
	s.nominee.unanswered = append(s.nominee.unanswered, &record.Record{Version: "old", ModTime: copiedAt, At: s.now.Add(time.Minute)})
}

func TestLateWriteKeepsTheSource(t *testing.T) {
	const waits = "got no response"
	late := func(change func(*record.Record)) step { return func(s *scene) { change(s.nominee.unanswered[0]) } }
	conditional := all(fact("amazon"), func(s *scene) { s.to.able.Conditional = true })
	checkMoves(t, lateWrite, []moveCase{
		{"of another version", ordinary, waits, ""},
		{"of the same version", late(func(r *record.Record) { r.Version = "source" }), moved, ""},
		{"of an unknown version", late(func(r *record.Record) { r.Version = "" }), moved, ""},
		{"of an older object", late(func(r *record.Record) { r.Version, r.ModTime = "", modified.Add(-time.Second) }), waits, ""},
		{"that has expired", func(s *scene) { s.now = s.now.Add(time.Minute) }, moved, ""},
		{"of a folder", all(folder, func(s *scene) { s.to.able.Conditional = true }), moved, "putTemp=0"},
		{"that would be rejected", conditional, moved, ""},
		{"that deletes", all(conditional, late(func(r *record.Record) { r.Class = string(store.Mismatch) })), waits, ""},
		{"the latest of two", all(lateWrite, late(func(r *record.Record) { r.At = r.At.Add(time.Hour) })), "after 14:03", ""},
	})
	setAside := all(before("src.setAside#1", func(s *scene) { s.src.Written = s.now }), failing("dst.stat#1", errTransient))
	checkMoves(t, all(fromDisk, lateWrite, late(func(r *record.Record) { r.Version = "" })), []moveCase{
		{"the move has changed the ctime", setAside, moved, ""},
		{"and the copy is another", all(setAside, func(s *scene) { s.dst.ETag = "other" }), waits, ""},
		{"a program has changed the ctime", func(s *scene) { s.src.Written = s.now }, waits, ""},
	})
}

func TestNoteUnanswered(t *testing.T) {
	mismatch, later := string(store.Mismatch), copiedAt.Add(time.Second)
	listed := store.Object{ETag: "listed", ModTime: modified}
	for name, c := range map[string]struct {
		takeover, unanswered bool
		class                string
		listed               store.Object
		want                 record.Record
	}{
		"unanswered":            {false, true, "", listed, record.Record{Version: "listed", ModTime: copiedAt}},
		"taken over":            {true, false, mismatch, listed, record.Record{Version: "listed", ModTime: copiedAt}},
		"a corrupt copy":        {false, true, mismatch, listed, record.Record{Class: mismatch}},
		"newer than the pass":   {false, true, "", store.Object{ETag: "listed", ModTime: later}, record.Record{Version: "listed", ModTime: later}},
		"listed without a time": {false, true, "", store.Object{ETag: "listed"}, record.Record{Version: "read", ModTime: copiedAt}},
		"listed without ETag":   {false, true, "", store.Object{ModTime: later}, record.Record{Version: "read", ModTime: copiedAt}},
	} {
		s := newScene(func(s *scene) { s.Takeover = c.takeover })
		result := &handler.Result{Class: c.class, Record: record.Record{Version: "read"}}
		Copies{Rules: s.Rules, WritesLate: true}.noteUnanswered(result, &c.listed, c.unanswered)
		c.want.At = s.now.Add(15 * time.Minute)
		if fmt.Sprint(result.Unanswered) != fmt.Sprint(&c.want) {
			t.Errorf("%s: noteUnanswered() recorded %+v, want %+v", name, result.Unanswered, c.want)
		}
	}
	var result handler.Result
	toBucket, toFiles := Copies{Rules: newScene().Rules, WritesLate: true}, Copies{Rules: newScene().Rules}
	toBucket.noteUnanswered(nil, &listed, true)
	toBucket.noteUnanswered(&result, &listed, false)
	toFiles.noteUnanswered(&result, &listed, true)
	if result.Unanswered != nil {
		t.Errorf("noteUnanswered() recorded %+v for a write that cannot be late, want nothing", result.Unanswered)
	}
}
