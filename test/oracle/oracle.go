// Package oracle judges whether a job that says it is done has kept what Brigade promises. It knows nothing of how the program works:
// it is given what stood at the source and when, what stands at the destination, and what the program reported.
//
// Tests that break something on purpose tell it what they broke, and it holds the rest against the promises.
package oracle

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Promise is one thing that Brigade promises of every pass.
type Promise string

// The promises.
const (
	Arrives  Promise = "what counts as copied or skipped is at the destination, as it was at some moment of the pass"
	Names    Promise = "every object of the source has exactly one outcome"
	Vanishes Promise = "only what is gone from the source counts as vanished"
	Ends     Promise = "exit 0 means that nothing failed or changed, and nothing else ends otherwise"
	AddsUp   Promise = "counts, bytes and records agree"
	Shows    Promise = "what a record says of sums and checks is true"
	Spares   Promise = "an object fails only when something was in its way"
	Cleans   Promise = "nothing else is written, deleted or left behind at the destination"
	Clears   Promise = "a job that is to delete what only the destination has deletes all of that, and nothing else"
	Saves    Promise = "a job with a backup folder loses nothing that stood at the destination"
	Reads    Promise = "nothing is written at the source"

	Preserves Promise = "no key is worse than before the pass, unless its deletion was requested and correct"
	Predicts  Promise = "a dry run changes nothing, and lists what the real run copies and deletes"
	Rejects   Promise = "options that exclude each other are rejected, and nothing changes"
	Stops     Promise = "a run copies at most as many objects as stop_after allows"
)

// Breach is one promise that was broken.
type Breach struct {
	Promise Promise
	Key     string // "" where it is about the whole
	What    string
}

// String says it in one line.
func (b Breach) String() string {
	if b.Key == "" {
		return fmt.Sprintf("%s\n    but %s", b.Promise, b.What)
	}
	return fmt.Sprintf("%s\n    but %q %s", b.Promise, b.Key, b.What)
}

// Object is one object or file as it stands somewhere.
type Object struct {
	Data     []byte
	ETag     string    // without quotes; "" where there is none
	Modified time.Time // as the store or the file system tells it
	Arrived  time.Time // when it came to its place, as far as the store or the file system tells it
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

// Shelf is all that stands at one side, by key.
type Shelf struct {
	Objects map[string]Object
	Uploads []string // multipart uploads that are open
}

// Job is what is known of a job besides what it did.
type Job struct {
	Type   string // "copy" or "verify"
	Verify string // the rule of that name; "" is "checksum"
	// Chosen reports whether the job's key list names a key. It is nil for a job without a list.
	Chosen func(key string) bool
	// Filter holds the job's other rules for selecting keys.
	Filter Filter
	// Update is set if the job keeps objects that are newer at the destination.
	Update bool
	// Hurt reports whether something was in the way of a key, so that it may fail; nil means that nobody knows.
	Hurt func(key string) bool
	// Deletes is set of a job that deletes what only the destination has.
	Deletes *Deletes
	// Aside is set if the job has a trash or backup folder.
	Aside *Aside
	// SourceSums and DestinationSums name the sums that each side reports of its objects.
	SourceSums, DestinationSums []string
}

// Pass is one pass of a job, from the first start of the program to the end of the last, however often it was interrupted.
type Pass struct {
	Job
	Source       *History
	Began, Ended time.Time
	SourceAfter  Shelf
	Before       Shelf // the destination when the pass began
	After        Shelf // the destination when it ended
	Interrupted  bool  // the program was killed at least once in this pass
	Outcome      *Outcome

	// Tampered holds the destination keys that a fault or another writer changed during the pass.
	Tampered map[string]bool
	// DryRun is nil if no dry run came before the pass.
	DryRun *DryRun
}

// Outcome is what the program told. It is nil for a program that was killed.
type Outcome struct {
	Exit    int
	State   string
	Objects map[string]int64
	Bytes   map[string]int64
	Lost    int64 // tasks that were given up
	Records []Record
	Missing int64 // how many records the program reports as lost; they are not in Records
	// Rederived is set if tasks may have listed their keys again, and so have seen later sizes than the scan.
	Rederived bool
}

// Done reports whether the program called the pass a success.
func (o *Outcome) Done() bool { return o.Exit == 0 }

// Judge returns the promises that a pass broke, in a fixed order.
func Judge(p *Pass) []Breach {
	j := &judge{Pass: p}
	j.aside()
	j.source()
	j.destination()
	if p.Outcome != nil {
		j.last = lastRecords(p.Outcome.Records)
		j.named()
		j.outcomes()
		j.end()
		j.sums()
		j.unrecorded()
	}
	j.deletions()
	j.preserved()
	j.predicted()
	slices.SortStableFunc(j.found, func(a, b Breach) int {
		return cmp.Or(cmp.Compare(rank(a.Promise), rank(b.Promise)), cmp.Compare(a.Key, b.Key))
	})
	return j.found
}

// rank orders promises by how much it hurts when they are broken.
func rank(p Promise) int {
	return slices.Index([]Promise{
		Arrives, Vanishes, Names, Ends, Clears, Saves, Reads, Cleans, Preserves, Rejects, Predicts, Stops, Spares,
		AddsUp, Shows,
	}, p)
}

// Worst reports whether objects are lost, harmed or misjudged, rather than wrongly told of.
func (p Promise) Worst() bool { return rank(p) < rank(AddsUp) }

// judge collects what is found.
type judge struct {
	*Pass
	last  map[string]Record // by key: what became of it in the end
	found []Breach
}

func (j *judge) breach(p Promise, key, format string, args ...any) {
	j.found = append(j.found, Breach{p, key, fmt.Sprintf(format, args...)})
}

// listed reports whether the job has no key list, or one that names the key.
func (j *judge) listed(key string) bool { return j.Chosen == nil || j.Chosen(key) }

// chosen reports whether the job's list and patterns select a key.
func (j *judge) chosen(key string) bool { return j.listed(key) && j.Filter.selectsKey(key) }
