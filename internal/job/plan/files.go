package plan

import (
	"path"
	"strings"
	"time"
)

// The calls that a small file takes on a network file system. A plan writes nothing, so it multiplies them
// by the time of a lookup, and cannot see a server whose flushes are slower than that.
const (
	callsPerRead  = 6
	callsPerWrite = 9
	lockedCalls   = 4 // the calls of a write that hold the lock of its directory
)

// requestSeconds returns the time that one request takes at each store. On a file system, a request
// consists of several calls.
func (f *forecaster) requestSeconds() (source, destination float64) {
	m := f.Measured
	source, destination = m.SourceLatency, m.DestinationLatency
	if m.SourceCall > 0 {
		source = callsPerRead * m.SourceCall
	}
	if requests := f.load.Looks + f.load.Writes; m.DestinationCall > 0 && requests > 0 {
		calls := f.load.Looks + callsPerWrite*f.load.Writes
		destination = float64(calls) / float64(requests) * m.DestinationCall
	}
	return source, destination
}

// directorySeconds returns the time that the writes to the busiest directory take, one after the other.
func (f *forecaster) directorySeconds() float64 {
	return float64(f.busiest.files) * lockedCalls * f.Measured.DestinationCall
}

// noteListing records how long the plan's listing took, if that is what a file system will need in a pass
// too. It is not if the pages of a bucket explain half of it, because a pass lists those concurrently.
func (f *forecaster) noteListing(took time.Duration) {
	m, listsDestination := &f.Measured, f.toFiles && f.atDestination > 0
	paging := 0.0
	if !f.ofFiles {
		paging = float64(1+f.Objects/listPageSize) * m.SourceLatency
	}
	if !f.toFiles {
		paging = max(paging, float64(1+f.atDestination/listPageSize)*m.DestinationLatency)
	}
	if !f.ofFiles && !listsDestination {
		return
	}
	if took.Seconds() > 2*paging {
		m.Listing = took.Seconds()
	}
}

// busiestDirectory finds the largest number of keys in one directory.
type busiestDirectory struct {
	files int64
	open  []directoryCount // the directory of the latest key and its ancestors, if they have keys
}

type directoryCount struct {
	prefix string
	files  int64
}

// add counts a key. In key order, the keys of a directory are interrupted only by those below it.
func (b *busiestDirectory) add(key string) {
	prefix, _ := path.Split(key)
	for len(b.open) > 0 && !strings.HasPrefix(prefix, b.open[len(b.open)-1].prefix) {
		b.open = b.open[:len(b.open)-1]
	}
	if len(b.open) == 0 || b.open[len(b.open)-1].prefix != prefix {
		b.open = append(b.open, directoryCount{prefix: prefix})
	}
	dir := &b.open[len(b.open)-1]
	dir.files++
	b.files = max(b.files, dir.files)
}
