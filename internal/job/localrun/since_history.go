package localrun

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/fsm"
)

// historyName is the name of the file in a job's state directory that holds its history.
const historyName = "history.json"

// maxHistory is the maximum length of each list in a history. Dropping an entry is safe, because it
// only makes a later run select more objects.
const maxHistory = 16

// sinceOverlap is how far a run's time range overlaps the previous one, because some objects appear
// in listings late.
const sinceOverlap = int64(5 * time.Minute)

// history records how far a job's passes have covered its source, so that a relative --since can
// continue from there. All times are in Unix nanoseconds, by this machine's clock.
type history struct {
	Nonce       []byte `json:"nonce"` // identifies the job, together with Incarnation
	Incarnation uint64 `json:"incarnation"`

	First  int64 `json:"first"`   // start time of the first pass; 0 if there has been none
	AnyAge bool  `json:"any_age"` // whether any pass ran without filter.since
	// MinAge is the largest minimum age that any pass had, in nanoseconds.
	MinAge int64 `json:"min_age,omitempty"`
	// Complete holds the latest pass that missed no objects, for each selection (see selectionOf).
	Complete []passRecord `json:"complete"`
	// passes with filter.since that failed or were interrupted
	Incomplete []passRecord `json:"incomplete"`
	Last       passRecord   `json:"last"` // the most recently requested pass

	Unfinished []passRecord `json:"unfinished"` // for each selection, a full copy that did not complete
	Anchors    []anchor     `json:"anchors"`    // the anchors of a file source when the last pass started

	inherited bool // all passes were run by a release that did not keep a history
}

// beginsNow reports whether the old files that are at the source now count as having always been
// there. Besides a new job, that applies to one that an older release has only run with --since,
// because nothing shows whether those files have arrived since or only had a chmod.
func (h *history) beginsNow() bool { return h.First == 0 || h.inherited && !h.AnyAge }

// passRecord describes what one pass selected.
type passRecord struct {
	Pass      uint64 `json:"pass"`
	Began     int64  `json:"began"`
	Selection string `json:"selection"` // see selectionOf
	Since     int64  `json:"since"`     // the pass's filter.since; 0 selects objects of any age
	Relative  bool   `json:"relative"`  // whether Since came from a relative --since
}

// remoteList marks the selection of a job whose key list is at a URL, and so may differ in every
// pass.
const remoteList = "+remote"

// selectionOf returns a string that identifies the options, other than since, that can make a pass
// skip changed objects. It returns "" if there are none.
func selectionOf(spec *fsm.Spec) string {
	s := spec.Selection()
	if spec.Compare == "missing" || spec.Compare == "size" || spec.Compare == "aws" {
		s += "+" + spec.Compare
	}
	if spec.Update {
		s += "+update"
	}
	if spec.Archived == "skip" {
		s += "+unarchived"
	}
	if spec.At != 0 {
		s += fmt.Sprintf("+at%d", spec.At)
	}
	if b := spec.Buckets; len(b.Include)+len(b.Exclude)+len(b.Rename) > 0 {
		s += fmt.Sprintf("+buckets%.12x", sha256.Sum256(fmt.Append(nil, b.Include, b.Exclude, b.Rename)))
	}
	if spec.Filter.KeysFrom != "" && len(spec.List) == 0 {
		s += remoteList
	}
	return s
}

// readHistory returns the history of j, including its latest pass. spec is j's spec. The history is
// empty if j is nil or has been restarted from scratch.
func readHistory(path string, j *fsm.Job, spec *fsm.Spec) (*history, error) {
	if j == nil || j.Pass == 0 {
		return &history{}, nil
	}
	data, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the job's history: %w", err)
	}
	h := &history{}
	if json.Unmarshal(data, h) != nil || !bytes.Equal(h.Nonce, j.Nonce) || h.Incarnation != j.Incarnation {
		h = &history{}
	}
	h.add(j, spec)
	return h, nil
}

// add records the outcome of the job's latest pass. Adding a pass again is harmless.
func (h *history) add(j *fsm.Job, spec *fsm.Spec) {
	if h.Last.Pass > j.Pass {
		return // This pass was already added. The next one was requested but never started.
	}
	if h.Last.Pass != 0 && (h.Last.Pass+uint64(j.Relisted) >= j.Pass || j.Watch != nil) {
		// The passes that the leader starts, after lost segments or while watching, select the same objects.
		h.Last.Pass = j.Pass
	}
	if h.Last.Pass < j.Pass { // The pass was run by a release that did not keep a history.
		since := spec.Filter.Since
		h.inherited = h.Last.Pass == 0
		h.Last = passRecord{Pass: j.Pass, Began: j.Started, Selection: selectionOf(spec), Since: since, Relative: since != 0}
	}
	last := h.Last
	if h.First == 0 {
		h.First = last.Began
		if len(j.Past) > 0 {
			h.First = min(h.First, j.Past[0].Started)
		}
	}
	h.MinAge = max(h.MinAge, spec.Filter.MinAge.Nanos)
	if at := spec.Filter.MinAge.At; at != 0 {
		h.MinAge = max(h.MinAge, h.First-at)
	}
	h.AnyAge = h.AnyAge || last.Since == 0
	if last.Since == 0 && j.Type == fsm.TypeCopy {
		h.addFullCopy(last, copiedAll(j))
	}
	switch ok := fullySucceeded(j); {
	case ok && (last.Since == 0 || last.Relative) && !strings.HasSuffix(last.Selection, remoteList):
		h.Complete = slices.DeleteFunc(h.Complete, func(p passRecord) bool { return p.Selection == last.Selection })
		h.Complete = append(h.Complete[max(0, len(h.Complete)+1-maxHistory):], last)
	case !ok && last.Since != 0:
		h.Incomplete = slices.DeleteFunc(h.Incomplete, func(p passRecord) bool { return p.Since == last.Since })
		h.Incomplete = append(h.Incomplete, last)
		if len(h.Incomplete) > maxHistory {
			h.Incomplete[1].Since = min(h.Incomplete[0].Since, h.Incomplete[1].Since)
			h.Incomplete = h.Incomplete[1:]
		}
	}
}

// addFullCopy records whether a pass without filter.since copied all of its objects.
func (h *history) addFullCopy(pass passRecord, finished bool) {
	h.Unfinished = slices.DeleteFunc(h.Unfinished, func(p passRecord) bool {
		return p.Selection == pass.Selection || finished && pass.Selection == ""
	})
	if !finished {
		h.Unfinished = append(h.Unfinished[max(0, len(h.Unfinished)+1-maxHistory):], pass)
	}
}

// owesOldObjects reports whether old objects may still be missing from the destination. That is the
// case if a full copy that includes the given selection did not finish, and no later pass with that
// selection was complete.
func (h *history) owesOldObjects(selection string) bool {
	wanted := func(p passRecord) bool { return p.Selection == selection || p.Selection == "" }
	madeUp := func(p passRecord) bool {
		return slices.ContainsFunc(h.Complete, func(c passRecord) bool { return c.Selection == selection && c.Pass > p.Pass })
	}
	return slices.ContainsFunc(h.Unfinished, func(p passRecord) bool { return wanted(p) && !madeUp(p) })
}

// passSucceeded reports whether the job's latest pass succeeded. A watching job then waits.
func passSucceeded(j *fsm.Job) bool { return j.State == fsm.Succeeded || j.State == fsm.Waiting }

// copiedAll reports whether a pass finished and copied every object, even if its deletions failed.
func copiedAll(j *fsm.Job) bool {
	ended := passSucceeded(j) || j.State == fsm.Failed && !j.Abandoned && j.Counts.ToDelete > 0
	return ended && j.Counts.Failed+j.Counts.Changed == 0 && j.TasksLost == 0
}

// fullySucceeded reports whether a job succeeded with no failed or changed objects and no abandoned
// key ranges.
func fullySucceeded(j *fsm.Job) bool {
	return passSucceeded(j) && j.Counts.Failed+j.Counts.Changed == 0 && j.TasksLost == 0
}

// reach returns how far back a pass with the given selection must look, by modification time and by
// change time, to include everything that earlier passes did not cover. That includes the objects
// that were younger than minAge nanoseconds. h must not be empty.
func (h *history) reach(selection string, minAge int64) (modified, arrived int64) {
	covered, young := h.First, h.MinAge
	for _, p := range h.Complete {
		if p.Selection == selection || p.Selection == "" {
			covered, young = max(covered, p.Began), minAge
		}
	}
	modified = covered - sinceOverlap - young
	for _, p := range h.Incomplete {
		if p.Began >= covered && !h.completed(p) {
			modified = min(modified, p.Since)
		}
	}
	// Old files that were already present before the first pass do not count as new arrivals,
	// however recently they were added.
	return modified, max(covered-sinceOverlap, h.First)
}

// completed reports whether an interrupted pass was later resumed and succeeded.
func (h *history) completed(p passRecord) bool { return slices.Contains(h.Complete, p) }

func (h *history) write(path string, j *fsm.Job) error {
	h.Nonce, h.Incarnation = j.Nonce, j.Incarnation
	data, err := json.Marshal(h)
	if err != nil {
		return err
	}
	return cluster.WriteFile(path, data)
}
