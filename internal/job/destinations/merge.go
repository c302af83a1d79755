package destinations

import (
	"encoding/json"
	"hash/fnv"
	"maps"
	"reflect"
	"slices"

	"github.com/bucketbrigade/brigade/fsm"
)

// A job's state and the record can both change an entry: the job begins a move while an operator releases
// its cutover. An exchange is therefore a three-way merge of each entry. It publishes the fields that the
// state has changed since the base, and loads all others from the record. See DESIGN.md.

// recordKey is the key in fsm.State.SeenEntries under which a state keeps the ID of the record that its
// bases come from.
const recordKey = ""

// exchange is one merge of a job's state with the record. The keys of its maps are the IDs of entries.
type exchange struct {
	state map[string]entry       // the result of entriesOf
	seen  map[string]fsm.Digests // the bases that the state has stored
	// unchanged holds the state's entries as of the last exchange, or is nil if the record may have changed
	// since. An entry that is still the same needs no merge.
	unchanged map[string]entry
	// killed holds the entries of the moves whose processes have died.
	killed map[string]bool
	// wants reports whether the state needs an entry of another job.
	wants func(*entry) bool
	// publishing is called with a merged entry before the record gets it. It may replace the entry's segments.
	publishing func(*fsm.Writer) error
}

// versions holds the three inputs of the merge of one entry.
type versions struct {
	state, record entry       // blank if that side lacks the entry
	base          fsm.Digests // nil if the state has never seen the entry in this record
	inState       bool
	inRecord      bool
}

// run publishes the state's changes in c, and returns the changes that the state must load.
func (x *exchange) run(c *contents) (loads []fsm.LoadedEntry, err error) {
	record := entriesIn(c.Destinations)
	for _, id := range x.idsToMerge(record, c) {
		v := x.versionsOf(id, record, c)
		if v.stateHasChanges() {
			v.record.Writer = mergeFields(&v.record.Writer, &v.state.Writer, v.base)
			if err := x.publishing(&v.record.Writer); err != nil {
				return nil, err
			}
			c.put(&v.record)
		}
		load := x.loadFor(id, v)
		if load.Writer != nil || !maps.Equal(load.Seen, x.seen[id]) {
			loads = append(loads, load)
		}
	}
	// The ID comes last, so that a crash between two loads does not leave old bases under the new ID.
	if x.hasOutdatedBases(c) || len(loads) > 0 && !x.hasSeen(c) {
		loads = append(loads, fsm.LoadedEntry{ID: recordKey, Seen: fsm.Digests{"id": c.ID}})
	}
	return loads, nil
}

// hasSeen reports whether the state's bases come from the record c, and not from one that was deleted.
func (x *exchange) hasSeen(c *contents) bool { return x.seen[recordKey]["id"] == c.ID }

// hasOutdatedBases reports whether the record has been rebuilt since the state stored its bases.
func (x *exchange) hasOutdatedBases(c *contents) bool { return len(x.seen) > 0 && !x.hasSeen(c) }

// idsToMerge returns the sorted IDs of the entries that may have changed on either side.
func (x *exchange) idsToMerge(record map[string]entry, c *contents) []string {
	maySkip := x.unchanged != nil && !x.hasOutdatedBases(c)
	ids := slices.Collect(maps.Keys(record))
	ids = slices.AppendSeq(ids, maps.Keys(x.state))
	ids = slices.AppendSeq(ids, maps.Keys(x.seen))
	slices.Sort(ids)
	return slices.DeleteFunc(slices.Compact(ids), func(id string) bool {
		unchanged := maySkip && reflect.DeepEqual(x.unchanged[id], x.state[id])
		return unchanged || id == recordKey
	})
}

// versionsOf returns the versions of an entry. record holds the entries of c before the exchange.
func (x *exchange) versionsOf(id string, record map[string]entry, c *contents) *versions {
	var v versions
	v.state, v.inState = x.state[id]
	v.record, v.inRecord = record[id]
	if !v.inRecord {
		v.record = entry{Writer: blank(&v.state.Writer), at: v.state.at}
	}
	if !v.inState {
		v.state.Writer = blank(&v.record.Writer)
	}
	switch {
	case x.hasSeen(c):
		v.base = x.seen[id]
	case v.isOwn(): // A rebuilt record may have taken the entry from this state.
		v.base = c.Rebuilt[id]
	}
	return &v
}

// isOwn reports whether the entry comes from the state's own job.
func (v *versions) isOwn() bool { return v.inState && v.state.isOwn() }

// stateHasChanges reports whether the state has something to publish.
func (v *versions) stateHasChanges() bool {
	switch {
	case !v.inState && !v.inRecord: // Both sides have removed the entry, and only its base is left.
		return false
	case v.base == nil: // The entry of an ordinary job is never published.
		return v.state.Matters()
	}
	return !maps.Equal(v.base, digestsOf(&v.state.Writer))
}

// loadFor returns the change that gives the state the record's version of an entry, and makes that version
// the base. Its Writer is nil if the state's entry stays as it is, and its Seen if the entry needs no base.
func (x *exchange) loadFor(id string, v *versions) fsm.LoadedEntry {
	load, next := fsm.LoadedEntry{ID: id}, v.record.Writer
	if v.isOwn() {
		next = withSegmentsOf(next, &v.state.Writer)
	} else if x.killed[id] {
		next.Activity, next.BusySince = "", 0
	}
	switch {
	case !next.Matters() && !v.state.Matters(): // There is nothing to load or to remove.
		return load
	case !v.inState && !x.wants(&v.record):
		return load
	}
	digests := digestsOf(&next)
	if next.Matters() { // Otherwise the record has dropped the entry.
		load.Seen = digests
	}
	if maps.Equal(digests, digestsOf(&v.state.Writer)) {
		return load
	}
	if v.isOwn() {
		next = storedForm(next, &v.state.stored)
	}
	load.Writer, load.At = &next, v.record.at
	return load
}

// withSegmentsOf returns the record's version of an own entry with the segments of the state's version. The
// record has the same lines in other manifests, which must not look like a change.
func withSegmentsOf(record fsm.Writer, state *fsm.Writer) fsm.Writer {
	record.Filled, record.Sightings = state.Filled, state.Sightings
	record.Moved, record.Unsettled = nil, nil
	if record.Moves { // Otherwise an operator has released the moved objects.
		record.Moved, record.Unsettled = state.Moved, state.Unsettled
	}
	if record.Found != nil { // Otherwise another job has settled the finding.
		record.Found = state.Found
	}
	return record
}

// mergeFields returns the record's version of an entry with the fields that the state has set, changed or
// cleared since the base.
func mergeFields(record, state *fsm.Writer, base fsm.Digests) (merged fsm.Writer) {
	fields, stateFields, stateDigests := fieldsOf(record), fieldsOf(state), digestsOf(state)
	for _, names := range []fsm.Digests{base, stateDigests} { // A cleared field is only in the base.
		for name := range names {
			if base[name] != stateDigests[name] {
				fields[name] = stateFields[name]
			}
		}
	}
	text, _ := json.Marshal(fields) // A cleared field becomes null, which decodes as zero.
	_ = json.Unmarshal(text, &merged)
	return merged
}

// fieldsOf returns the fields of an entry that are not zero, by their names in JSON.
func fieldsOf(w *fsm.Writer) (fields map[string]json.RawMessage) {
	text, _ := json.Marshal(w) // always encodes
	_ = json.Unmarshal(text, &fields)
	return fields
}

// digestsOf returns a digest of each field in fieldsOf.
func digestsOf(w *fsm.Writer) fsm.Digests {
	digests := fsm.Digests{}
	for name, text := range fieldsOf(w) {
		h := fnv.New64a()
		h.Write(text)
		digests[name] = h.Sum64()
	}
	return digests
}
