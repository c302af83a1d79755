// Package oracle checks whether a pass kept Brigade's guarantees, which this package calls
// promises. It treats the program as a black box. Its inputs are the history of the source, the
// contents of the destination and the program's own report.
//
// A test that injects faults describes them to the oracle, which allows for them in its checks.
package oracle

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Promise is a guarantee that Brigade gives for every pass.
type Promise string

// The promises.
const (
	Arrives  Promise = "every copied or skipped object is at the destination, in a version that the source had during the pass"
	Current  Promise = "a local run that exits with 0 leaves each object in a version that the source had during that run"
	Names    Promise = "every source object has exactly one outcome"
	Vanishes Promise = "only objects that were deleted from the source count as vanished"
	Ends     Promise = "the exit code is 0 if and only if no object failed or changed"
	AddsUp   Promise = "the object counts, byte counts and records agree"
	Shows    Promise = "the checksums and checks in each record are accurate"
	Spares   Promise = "an object fails only if a fault affected it"
	Cleans   Promise = "nothing else is written, deleted or left behind at the destination"
	Clears   Promise = "a job with deletion enabled deletes all destination-only objects, and nothing else"
	Saves    Promise = "a job with a backup directory loses no destination object"
	Reads    Promise = "nothing is written at the source"

	Preserves Promise = "no key is worse than before the pass, unless its deletion was requested and correct"
	Predicts  Promise = "a dry run changes nothing, and lists what the real run copies and deletes"
	Rejects   Promise = "conflicting options are rejected, and nothing changes"
	Keeps     Promise = "hard links and directory times are the same as at the source, if the job preserves them"
	Stops     Promise = "a run copies at most as many objects as stop_after allows"
	Follows   Promise = "a watching job gets in sync, and the destination then matches the selected part of the source"

	Survives Promise = "every source version that was there exists, whole, on at least one side"
	Empties  Promise = "a move deletes all selected objects at the source, and nothing else"

	Hides Promise = "no user can read a copy who could not read its source, if that has a restriction of its own"
)

// Breach is a violation of a promise.
type Breach struct {
	Promise Promise
	Key     string // "" if the breach concerns the whole pass
	What    string
}

// String returns the promise, followed by how it was violated.
func (b Breach) String() string {
	if b.Key == "" {
		return fmt.Sprintf("%s\n    but %s", b.Promise, b.What)
	}
	return fmt.Sprintf("%s\n    but %q %s", b.Promise, b.Key, b.What)
}

// Object is an object or file in a store.
type Object struct {
	Data     []byte
	ETag     string    // without quotes; "" if the store has no ETags
	Modified time.Time // the modification time that the store reports
	Arrived  time.Time // when the object appeared at this key, as far as the store shows
	Locked   bool      // it is listed, but cannot be read
	Recorded time.Time // the modification time in the object's metadata; zero if it has none

	// Header, if set, replaces the first bytes of Data. It lets the thousands of versions of a file
	// that is rewritten in place share one array. Only past versions of a source object may have it.
	Header []byte
}

// mtime returns the time at which the object's content was last modified, as far as it is known.
func (o *Object) mtime() time.Time {
	if o.Recorded.IsZero() {
		return o.Modified
	}
	return o.Recorded
}

// hasContent reports whether the object consists of data.
func (o *Object) hasContent(data []byte) bool {
	n := len(o.Header)
	return len(data) == len(o.Data) && bytes.HasPrefix(data, o.Header) && bytes.Equal(data[n:], o.Data[n:])
}

// Shelf is a snapshot of a store's contents.
type Shelf struct {
	Objects map[string]Object
	Uploads []string // open multipart uploads
	Dirs    []string // the directories of a file system, each ending in "/"; the root is omitted
}

// Job describes a job's options and the faults that affect it.
type Job struct {
	Type   string // "copy" or "verify"
	Verify string // the job's verify option; "" means "checksum"
	// Chosen reports whether the job's key list names a key. It is nil for a job without a list.
	Chosen func(key string) bool
	// Filter holds the job's other rules for selecting keys.
	Filter Filter
	// Update is set if the job keeps objects that are newer at the destination.
	Update bool
	// IsLog reports whether a file may replace any copy while it grows. If it is nil, every file may.
	IsLog func(key string) bool
	// Hurt reports whether a fault affected a key, which allows the key to fail. If it is nil, any
	// key may fail.
	Hurt func(key string) bool
	// Deletes is set if the job deletes objects that exist only at the destination.
	Deletes *Deletes
	// Aside is set if the job has a trash or backup folder.
	Aside *Aside
	// SourceSums and DestinationSums name the checksums that each store reports.
	SourceSums, DestinationSums []string
}

// Pass is one pass of a job. If the pass was interrupted, it spans all the runs of the program that
// worked on it.
type Pass struct {
	Job
	Source       *History
	Began, Ended time.Time
	SourceAfter  Shelf
	Before       Shelf // the destination when the pass began
	After        Shelf // the destination when it ended
	Interrupted  bool  // the program was killed at least once in this pass
	Outcome      *Outcome

	// LastRun is when the last local run of the pass started. It is zero if a node ran the pass.
	LastRun time.Time
	// Tampered holds the destination keys that a fault or another writer changed during the pass.
	Tampered map[string]bool
	// DryRun is nil if no dry run came before the pass.
	DryRun *DryRun
}

// Outcome is the program's report on a pass. Pass.Outcome is nil if the program was killed.
type Outcome struct {
	Exit    int
	State   string
	Objects map[string]int64
	Bytes   map[string]int64
	Lost    int64 // number of failed tasks
	Records []Record
	Missing int64 // how many records the program reports as lost; they are not in Records
	// Rederived is set if tasks may have listed their keys again, and so have seen later sizes than the scan.
	Rederived bool
}

// Done reports whether the program exited successfully.
func (o *Outcome) Done() bool { return o.Exit == 0 }

// Judge returns the promises that a pass broke, in a fixed order.
func Judge(p *Pass) []Breach {
	j := &judge{Pass: p}
	j.aside()
	j.source()
	j.destination()
	if p.Outcome != nil {
		j.last = lastRecords(p.Outcome.Records)
		j.findDisowned()
		j.named()
		j.outcomes()
		j.end()
		j.sums()
		j.carried()
		j.unrecorded()
		j.current()
	}
	j.deletions()
	j.pruned()
	j.preserved()
	j.predicted()
	slices.SortStableFunc(j.found, func(a, b Breach) int {
		return cmp.Or(cmp.Compare(rank(a.Promise), rank(b.Promise)), cmp.Compare(a.Key, b.Key))
	})
	return j.found
}

// rank orders promises by the severity of a breach, most severe first.
func rank(p Promise) int {
	return slices.Index([]Promise{
		Survives, Arrives, Current, Vanishes, Names, Ends, Clears, Saves, Reads, Cleans, Preserves, Rejects, Predicts, Stops, Keeps,
		Spares, Follows, Empties, AddsUp, Shows,
	}, p)
}

// Worst reports whether a breach of p means that objects were lost, damaged or misclassified,
// rather than only reported inaccurately.
func (p Promise) Worst() bool { return rank(p) < rank(AddsUp) }

// judge checks a pass and collects the breaches.
type judge struct {
	*Pass
	last  map[string]Record // the final record of each key
	found []Breach

	disowned map[string]Record // see findDisowned
}

func (j *judge) breach(p Promise, key, format string, args ...any) {
	j.found = append(j.found, Breach{p, key, fmt.Sprintf(format, args...)})
}

// listed reports whether the job has no key list, or one that names the key.
func (j *judge) listed(key string) bool { return j.Chosen == nil || j.Chosen(key) }

// chosen reports whether the job's list and patterns select a key.
func (j *judge) chosen(key string) bool { return j.listed(key) && j.Filter.selectsKey(key) }
