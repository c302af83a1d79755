package job

import (
	"bytes"
	"maps"
	"slices"

	"github.com/bucketbrigade/brigade/fsm"
)

// This file finds out from the records of destinations whether a migration of a whole server goes
// back, and which buckets and users both servers have had. It does no I/O.

// reversal describes a migration that goes back.
type reversal struct {
	// Identities holds the fsm.Writer.Identities of the switches, or is nil if they have carried no users.
	Identities []byte

	selection fsm.BucketsSpec
	listed    map[string]bool // the source's buckets in the pass
	switched  map[string]bool // the source's buckets whose applications have yet to return
	copied    map[string]bool // the source's buckets that a job has copied to the destination since
}

// findReversal returns the reversal of a job between the given values of fsm.Location.Server, or nil if the job does
// not go back. listed holds the buckets of its pass.
func findReversal(records []fsm.Destination, from, to string, selection fsm.BucketsSpec, listed []fsm.BucketPair) *reversal {
	r := &reversal{selection: selection}
	r.listed, r.switched, r.copied = map[string]bool{}, map[string]bool{}, map[string]bool{}
	source, destination := byBucket(records, from), byBucket(records, to)
	for name, own := range source {
		target := selection.Target(name)
		back := fsm.Ends{Source: bucketAt(from, name), Destination: bucketAt(to, target)}
		forward := fsm.ReversedSwitch(own, &back)
		if forward == nil {
			continue
		}
		if !bytes.Contains(r.Identities, forward.Identities) { // The buckets of one wave have the same.
			r.Identities = slices.Concat(r.Identities, forward.Identities)
		}
		returned := fsm.ReversedSwitch(destination[target], &fsm.Ends{Source: back.Destination, Destination: back.Source})
		if selection.Selects(name) && (returned == nil || returned.Protected < forward.Protected) {
			r.switched[name] = true
		}
	}
	for _, pair := range listed {
		r.listed[pair.Source] = true
	}
	if !r.goesBack(destination, from) {
		return nil
	}
	r.findCopies(destination, from)
	return r
}

// goesBack reports whether the applications of a switched bucket have yet to return. A deleted bucket never
// returns, so it counts only until any other has.
func (r *reversal) goesBack(destination map[string][]fsm.Destination, from string) bool {
	for name := range r.switched {
		if r.listed[name] {
			return true
		}
	}
	for name := range r.listed {
		for _, w := range writersFrom(destination[r.selection.Target(name)], from) {
			if w.Protected != 0 {
				return false
			}
		}
	}
	return len(r.switched) > 0
}

// findCopies sets copied.
func (r *reversal) findCopies(destination map[string][]fsm.Destination, from string) {
	for target, records := range destination {
		for _, w := range writersFrom(records, from) {
			name := w.Source.BucketName()
			isPair := r.selection.Selects(name) && r.selection.Target(name) == target
			if isPair && w.Protected == 0 {
				r.copied[name] = true
			}
		}
	}
}

// RemovedBuckets returns the buckets that only one server still has, apart from those that spec revives.
// exists reports whether the destination has a bucket.
func (r *reversal) RemovedBuckets(spec fsm.MigrationSpec, exists func(name string) bool) (removed fsm.RemovedBuckets) {
	both := maps.Clone(r.switched)
	maps.Copy(both, r.copied)
	for _, name := range slices.Sorted(maps.Keys(both)) {
		atDestination := exists(r.selection.Target(name))
		switch {
		case spec.Revives(name):
		case atDestination && !r.listed[name]:
			removed.AtSource = appendName(removed.AtSource, name)
		case !atDestination && r.listed[name] && r.switched[name]:
			removed.AtDestination = appendName(removed.AtDestination, name)
		}
	}
	return removed
}

func appendName(names []string, name string) []string {
	if len(names) == fsm.MaxRemovedBuckets {
		return names
	}
	return append(names, name)
}

func bucketAt(server, name string) fsm.Location {
	return fsm.Location{Server: server, Path: []byte(name + "/")}
}

// byBucket returns the records of one server by the names of their buckets.
func byBucket(records []fsm.Destination, server string) map[string][]fsm.Destination {
	buckets := map[string][]fsm.Destination{}
	for _, d := range records {
		if d.At.Server == server {
			buckets[d.At.BucketName()] = append(buckets[d.At.BucketName()], d)
		}
	}
	return buckets
}

// writersFrom returns the entries of the jobs that read the given server.
func writersFrom(records []fsm.Destination, server string) (writers []fsm.Writer) {
	for _, d := range records {
		for _, w := range d.Writers {
			if w.Source.Server == server {
				writers = append(writers, w)
			}
		}
	}
	return writers
}
