package destinations

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"maps"
	"reflect"
	"slices"

	"github.com/bucketbrigade/brigade/fsm"
)

// A job's state and the record can both change an entry: the job begins a move while an operator releases
// its cutover. The state therefore keeps a digest of each field as the job last saw it. The fields that
// the job has changed since then go to the record, and all others come from it.

// recordKey is the key in fsm.State.SeenEntries of the ID of the record in which the others were seen.
const recordKey = ""

// entry is an entry in the form that the record has.
type entry struct {
	fsm.Writer
	at fsm.Location
	// stored is the entry as a job's state has it. It is zero for an entry of the record.
	stored fsm.Writer
}

// entriesIn returns the entries of the record, by ID.
func entriesIn(records []*fsm.Destination) map[string]entry {
	all := map[string]entry{}
	for _, d := range records {
		for _, w := range d.Writers {
			all[w.ID] = entry{Writer: w, at: d.At}
		}
	}
	return all
}

// entriesOf returns the entries of a job's state, by ID. ended is set if the job's process is not working
// on it.
func entriesOf(s *fsm.State, ended bool) map[string]entry {
	var nonce []byte
	if jobs := s.AllJobs(""); len(jobs) > 0 {
		nonce = jobs[0].Nonce // Its children have the same.
	}
	all := map[string]entry{}
	for _, d := range s.Destinations() {
		for _, stored := range d.Writers {
			w := s.Complete(stored)
			if w.ID == "" {
				sum := sha256.Sum256(fmt.Appendf(nonce[:len(nonce):len(nonce)], "%q %s %d", w.Job, d.ID(), w.Left))
				w.ID = fmt.Sprintf("%x", sum[:8])
			}
			if j := s.Job(w.Job); w.Left == 0 && ended {
				w.Brought, w.Filter = j.PendingBaseline()
				w.Moving = w.Moving && !j.Rests()
			} else if w.Left == 0 && w.Brought == 0 { // The job may have taken over another one's baseline.
				w.Brought, w.Filter = j.Limits.Delete.Brought, j.Limits.Delete.PendingFilter
			}
			if stored.ID == "" && ended || w.Activity == fsm.MoveStopped {
				w.Activity, w.BusySince = "", 0
			}
			w.Left, w.Disowned, w.ActivityIndex = 1, true, 0
			if !w.Restricts() {
				w.Filled = nil
			}
			all[w.ID] = entry{w, d.At, stored}
		}
	}
	return all
}

// put stores an entry in the record, or removes it if it does not matter.
func (c *contents) put(e *entry) {
	var writers []fsm.Writer
	for d := range fsm.Overlapping(c.Destinations, &e.at) {
		if d.At.Is(&e.at) {
			writers = slices.DeleteFunc(slices.Clone(d.Writers), func(w fsm.Writer) bool { return w.ID == e.ID })
		}
	}
	c.Destinations = fsm.WithWriters(c.Destinations, &e.at, append(writers, e.Writer))
}

func fieldsOf(w *fsm.Writer) (fields map[string]json.RawMessage) {
	text, _ := json.Marshal(w) // always encodes
	_ = json.Unmarshal(text, &fields)
	return fields
}

func digestsOf(w *fsm.Writer) fsm.Digests {
	digests := fsm.Digests{}
	for name, text := range fieldsOf(w) {
		h := fnv.New64a()
		h.Write(text)
		digests[name] = h.Sum64()
	}
	return digests
}

// withChanges returns theirs with the fields of ours that differ from seen.
func withChanges(theirs, ours *fsm.Writer, seen fsm.Digests) (merged fsm.Writer) {
	fields, own, now := fieldsOf(theirs), fieldsOf(ours), digestsOf(ours)
	for _, names := range []fsm.Digests{seen, now} {
		for name := range names {
			if seen[name] != now[name] {
				fields[name] = own[name]
			}
		}
	}
	text, _ := json.Marshal(fields)
	_ = json.Unmarshal(text, &merged)
	return merged
}

// bare returns the part of an entry that identifies it.
func bare(w *fsm.Writer) fsm.Writer {
	return fsm.Writer{ID: w.ID, Job: w.Job, Source: w.Source, Inode: w.Inode, Left: 1, Disowned: true}
}

// withLists returns theirs with the segments of ours, which the record has in other manifests.
func withLists(theirs fsm.Writer, ours *fsm.Writer) fsm.Writer {
	theirs.Filled, theirs.Moved, theirs.Unsettled = ours.Filled, nil, nil
	theirs.Sightings = ours.Sightings
	if theirs.Moves {
		theirs.Moved, theirs.Unsettled = ours.Moved, ours.Unsettled
	}
	if theirs.Found != nil {
		theirs.Found = ours.Found
	}
	return theirs
}

// exchange is one comparison of a job's state with the record.
type exchange struct {
	own  map[string]entry       // the result of entriesOf
	seen map[string]fsm.Digests // the state's fsm.State.SeenEntries
	// wants reports whether the state needs an entry of another job.
	wants func(*entry) bool
	// settled, if not nil, holds own as it was after the last exchange. Nothing else has changed since.
	settled map[string]entry
	// killed holds the result of Record.killedMoves.
	killed map[string]bool
	// keep is called with an entry of the job before the record gets it.
	keep func(*fsm.Writer) error
}

// run changes c, and returns the changes for the state.
func (x *exchange) run(c *contents) (loads []fsm.LoadedEntry, err error) {
	record, sameRecord := entriesIn(c.Destinations), x.seen[recordKey]["id"] == c.ID
	ids := slices.Concat(slices.Collect(maps.Keys(x.own)), slices.Collect(maps.Keys(x.seen)), slices.Collect(maps.Keys(record)))
	slices.Sort(ids)
	for _, id := range slices.Compact(ids) {
		ours, has := x.own[id]
		theirs, exists := record[id]
		seen := x.seen[id]
		switch {
		case id == recordKey, x.settled != nil && reflect.DeepEqual(x.settled[id], ours):
			continue
		case !sameRecord && has && ours.stored.ID == "":
			seen = c.Rebuilt[id]
		case !sameRecord:
			seen = nil
		}
		if !exists {
			theirs = entry{Writer: bare(&ours.Writer), at: ours.at}
		}
		if !has {
			ours.Writer = bare(&theirs.Writer)
		}
		if (has || exists) && (seen != nil || ours.Matters()) && !maps.Equal(seen, digestsOf(&ours.Writer)) {
			theirs.Writer = withChanges(&theirs.Writer, &ours.Writer, seen)
			if err := x.keep(&theirs.Writer); err != nil {
				return nil, err
			}
			c.put(&theirs)
		}
		load := x.load(&ours, &theirs, has)
		load.ID = id
		if load.Writer != nil || !maps.Equal(load.Seen, x.seen[id]) {
			loads = append(loads, load)
		}
	}
	if len(loads) > 0 && !sameRecord {
		loads = append(loads, fsm.LoadedEntry{ID: recordKey, Seen: fsm.Digests{"id": c.ID}})
	}
	return loads, nil
}

// load returns the change that gives the state the record's version of an entry. has is false if the state
// lacks the entry.
func (x *exchange) load(ours, theirs *entry, has bool) (load fsm.LoadedEntry) {
	w, own := theirs.Writer, has && ours.stored.ID == ""
	if own {
		w = withLists(w, &ours.Writer)
	} else if x.killed[w.ID] {
		w.Activity, w.BusySince = "", 0
	}
	if !has && (!w.Matters() || !x.wants(theirs)) || !w.Matters() && !ours.Matters() {
		return load
	}
	now := digestsOf(&w)
	if w.Matters() {
		load.Seen = now
	}
	if has && maps.Equal(now, digestsOf(&ours.Writer)) {
		return load
	}
	if own {
		w.ID, w.Left, w.Disowned, w.Sightings = "", ours.stored.Left, ours.stored.Disowned, nil
		w.Filled, w.Moved, w.Unsettled, w.Moving = nil, nil, nil, w.Moving && w.Left != 0 // See fsm.LoadedEntry.
	}
	load.Writer, load.At = &w, theirs.at
	return load
}
