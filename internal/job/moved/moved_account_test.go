package moved

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func located(path string) fsm.Location { return fsm.Location{Path: []byte(path)} }

// past holds the records of a move of the key "k", of one byte, and a later job with the same ends.
type past struct {
	Accounting
	records []*fsm.Destination
	move    *fsm.Writer
	ends    fsm.Ends
	work    transfer.Job
	source  *sourceStore
}

var movedAt = time.Unix(100, 0)

func newPast(changes ...func(*past)) *past {
	h := &past{Accounting: Accounting{Spool: memorySpool{}, Job: &fsm.Job{}}}
	h.source = &sourceStore{order: store.OrderBytes, err: &store.Error{Class: store.NotFound}}
	h.ends = fsm.Ends{Source: located("from/"), Destination: located("to/")}
	h.work.Type, h.work.Source, h.work.Deletes = transfer.TypeCopy, h.source, &transfer.Deletes{}
	h.move = h.addMove("from/", "to/", record.Record{Key: "k", At: movedAt})
	for _, change := range changes {
		change(h)
	}
	return h
}

func (h *past) spool(r record.Record) []fsm.Segment {
	data, _ := record.Encode([]record.Record{r})
	name, _ := h.Spool.Put(context.Background(), data)
	return []fsm.Segment{{Name: name[:], Lines: 1}}
}

func (h *past) add(from, to string, w fsm.Writer) *fsm.Writer {
	w.Source = located(from)
	d := &fsm.Destination{At: located(to), Writers: []fsm.Writer{w}}
	h.records = append(h.records, d)
	return &d.Writers[0]
}

func (h *past) addMove(from, to string, r record.Record) *fsm.Writer {
	r.Outcome = record.Moved
	if !r.IsFolder() {
		r.Size = 1
	}
	return h.add(from, to, fsm.Writer{Moves: true, MovedRecords: fsm.MovedRecords{Moved: h.spool(r)}})
}

// account returns the ways in which the job treats a key as moved.
func (h *past) account(t *testing.T, key string) string {
	t.Helper()
	w, o := &h.work, &store.Object{Key: key, Size: 1}
	slices.SortStableFunc(h.records, func(a, b *fsm.Destination) int {
		return strings.Compare(a.At.Server+" "+string(a.At.Path), b.At.Server+" "+string(b.At.Path))
	})
	movers := Movers(h.records, &h.ends.Destination, func(w fsm.Writer) fsm.Writer { return w })
	if err := h.Account(t.Context(), w, &h.ends, movers); err != nil {
		t.Fatal(err)
	}
	_, err := w.Source.Stat(t.Context(), key)
	facts := map[string]bool{
		"kept":     w.Deletes.Moved != nil && w.Deletes.Moved(key) != "",
		"only":     w.OnlyCopy != nil && w.OnlyCopy(o),
		"left":     w.MovedObjects != nil && w.MovedObjects.HasLeft(key, movedAt.Add(time.Hour)),
		"held":     w.MovedObjects != nil && w.MovedObjects.Held(key),
		"foreign":  w.MovedHere != nil && w.MovedHere(o),
		"resumed":  w.Move != nil && w.Move.MovedEarlier != nil && w.Move.MovedEarlier(key),
		"verified": err == nil,
	}
	maps.DeleteFunc(facts, func(_ string, holds bool) bool { return !holds })
	return strings.Join(slices.Sorted(maps.Keys(facts)), " ")
}

func cameFromSource(h *past) { h.move.Via = []fsm.Location{located("from/")} }

func migrating(h *past) {
	h.Job = &fsm.Job{Type: fsm.TypeCopy, Spec: []byte(`{"migration":{"check":true}}`)}
}

func TestAccount(t *testing.T) {
	type changes = []func(*past)
	const protected = "kept only"
	later := movedAt.Add(time.Minute)
	check := func(h *past) { h.work.Type = transfer.TypeVerify }
	resume := func(h *past) { h.work.Move = &transfer.Move{} }
	unsettled := func(h *past) {
		h.move.Moved, h.move.Unsettled = nil, h.spool(record.Record{Key: "k", Size: 1, At: movedAt, Outcome: record.Copied})
	}
	ends := func(from, to string) func(*past) {
		return func(h *past) { h.ends = fsm.Ends{Source: located(from), Destination: located(to)} }
	}
	moveOf := func(key, from, to string, when time.Time) func(*past) {
		return func(h *past) { h.addMove(from, to, record.Record{Key: key, At: when}) }
	}
	onward, folder := moveOf("k", "to/", "next/", later), moveOf("d/", "from/", "to/", movedAt)
	lastWriter := func(change func(*fsm.Writer)) func(*past) {
		return func(h *past) { change(&h.records[len(h.records)-1].Writers[0]) }
	}
	sighted := func(from string, s record.Sighting, when time.Time) func(*past) {
		r := record.Record{Key: "k", Outcome: record.Copied, Sighting: s, At: when, MovedAt: movedAt}
		return func(h *past) { h.add(from, "to/", fsm.Writer{MoveActivity: fsm.MoveActivity{Sightings: h.spool(r)}}) }
	}
	for name, c := range map[string]struct {
		changes   changes
		key, want string
	}{
		"a sync":                    {nil, "k", protected},
		"a key before it":           {nil, "a", ""},
		"a key after it":            {nil, "z", ""},
		"from another source":       {changes{ends("other/", "to/")}, "k", protected},
		"to a directory below":      {changes{ends("from/", "to/d/")}, "to/k", ""},
		"a move to a directory":     {changes{moveOf("k", "x/", "to/d/", later)}, "d/k", protected},
		"one renamed object":        {changes{moveOf("old", "x/old", "to/new", later)}, "new", protected},
		"a folder":                  {changes{folder}, "d/", "kept"},
		"the root's own folder":     {changes{folder, ends("from/", "to/d/")}, "", ""},
		"released":                  {changes{lastWriter(func(w *fsm.Writer) { w.ReleasedMoves = fsm.Paths{[]byte("k")} })}, "k", ""},
		"outside a copied part":     {changes{lastWriter(func(w *fsm.Writer) { w.Within = []byte("d/") })}, "k", ""},
		"moved onward":              {changes{onward}, "k", "kept left only"},
		"another key's departure":   {changes{onward}, "a", ""},
		"onward, and back":          {changes{onward, moveOf("k", "x/", "to/", later.Add(time.Minute))}, "k", protected},
		"onward, in a copied entry": {changes{onward, lastWriter(func(w *fsm.Writer) { w.Origin = "x" })}, "k", protected},
		"onward, but released":      {changes{onward, lastWriter(func(w *fsm.Writer) { w.Moves = false })}, "k", protected},
		"onward, on another server": {changes{onward, lastWriter(func(w *fsm.Writer) { w.Source.Server = "x" })}, "k", protected},
		"onward, to the same path":  {changes{onward, func(h *past) { h.records[1].At = fsm.Location{Server: "x", Path: []byte("to/")} }}, "k", "kept left only"},
		"onward, but interrupted":   {changes{onward, unsettled}, "k", protected},
		"only departed":             {changes{moveOf("z", "to/", "next/", later)}, "z", ""},
		"a folder may have stayed":  {changes{folder, moveOf("d/", "to/", "next/", later)}, "d/", "kept"},
		"held by the source":        {changes{sighted("from/", record.SightingHeld, later)}, "k", "held " + protected},
		"held, by a slow clock":     {changes{sighted("from/", record.SightingHeld, time.Unix(1, 0))}, "k", "held " + protected},
		"held by another source":    {changes{sighted("other/", record.SightingHeld, later)}, "k", protected},
		"missed by another job":     {changes{sighted("other/", record.SightingGone, later)}, "k", "kept left only"},
		"a sync of the originals":   {changes{cameFromSource}, "k", protected},
		"a migration of them":       {changes{cameFromSource, migrating}, "k", ""},
		"a check of them":           {changes{cameFromSource, check}, "k", ""},
		"a check":                   {changes{check}, "k", "verified"},
		"a check, after a sighting": {changes{check, sighted("from/", record.SightingHeld, later)}, "k", "verified"},
		"a check of another source": {changes{check, ends("other/", "to/")}, "k", "foreign"},
		"a check of another server": {changes{check, func(h *past) { h.ends.Source.Server = "x" }}, "k", "foreign"},
		"a check with other keys":   {changes{check, ends("from/d/", "to/")}, "k", "foreign"},
		"a check, moved onward":     {changes{check, onward}, "k", ""},
		"a check, unsettled":        {changes{check, unsettled}, "k", ""},
		"a check, unordered":        {changes{check, func(h *past) { h.source.order = store.OrderNone }}, "k", ""},
		"the same move":             {changes{resume, onward}, "k", "resumed"},
		"another move":              {changes{resume, ends("other/", "to/")}, "k", ""},
	} {
		if got := newPast(c.changes...).account(t, c.key); got != c.want {
			t.Errorf("%s: the job treats %q as %q, want %q", name, c.key, got, c.want)
		}
	}
}

func TestConcerns(t *testing.T) {
	to := struct{ store.Destination }{}
	for name, c := range map[string]struct {
		work *transfer.Job
		want bool
	}{
		"a listing":  {&transfer.Job{}, false},
		"a copy":     {&transfer.Job{Stores: transfer.Stores{Destination: to}}, true},
		"a deletion": {&transfer.Job{Options: transfer.Options{Deletes: &transfer.Deletes{}}}, true},
		"a move":     {&transfer.Job{Stores: transfer.Stores{Destination: to}, Options: transfer.Options{Move: &transfer.Move{}}}, false},
	} {
		if got := Concerns(c.work); got != c.want {
			t.Errorf("%s: Concerns() = %t, want %t", name, got, c.want)
		}
	}
}

func TestDamagedRecordsOfAMoveStopAJob(t *testing.T) {
	h := newPast()
	h.Spool.(memorySpool)[[32]byte(h.move.Moved[0].Name)] = []byte("damaged")
	if h.Account(t.Context(), &h.work, &h.ends, []Mover{{*h.move, h.records[0]}}) == nil {
		t.Error("Account() = nil, want an error, because the moved objects are unknown")
	}
}

func TestRemedyReleasesOnlyTheKey(t *testing.T) {
	plain, migration := newPast(), newPast(migrating)
	plain.account(t, "k")
	migration.account(t, "k")
	if a, b := plain.work.OnlyCopyRemedy("k"), migration.work.OnlyCopyRemedy("k"); a != "" || !strings.Contains(b, "--path k ") {
		t.Errorf("OnlyCopyRemedy() = %q for a sync and %q for a migration, want none and a release of k", a, b)
	}
	if plain.work.OnlyCopy(&store.Object{Key: "k", Size: 2}) {
		t.Error("OnlyCopy() = true for an object of another size, want false")
	}
}
