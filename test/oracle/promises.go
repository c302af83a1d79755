package oracle

import (
	"bytes"
	"maps"
	"slices"
)

// The exit codes for a job in which some objects failed, and for a verify job that found
// differences.
const codeFailed, codeDiffers = 3, 4

// The outcomes that a record can have.
const (
	copied   = "copied"
	skipped  = "skipped"
	filtered = "filtered"
	vanished = "vanished"
	changed  = "changed"
	failed   = "failed"
	extra    = "extra" // the key exists only at the destination
)

// source checks that the pass did not modify the source.
func (j *judge) source() {
	for key, o := range j.SourceAfter.Objects {
		was, ok := j.Source.Now(key)
		switch {
		case !ok:
			j.breach(Reads, key, "was created at the source")
		case !bytes.Equal(o.Data, was.Data):
			j.breach(Reads, key, "has different content than the test wrote")
		case !was.Modified.IsZero() && !o.Modified.Equal(was.Modified):
			j.breach(Reads, key, "had the modification time %v and now has %v", was.Modified, o.Modified)
		}
	}
	for _, key := range j.Source.Keys() {
		if _, ok := j.Source.Now(key); !ok {
			continue
		}
		if _, ok := j.SourceAfter.Objects[key]; !ok {
			j.breach(Reads, key, "was deleted from the source")
		}
	}
}

// destination checks that the pass did not touch keys outside its selection or leave uploads open.
func (j *judge) destination() {
	for _, key := range slices.Sorted(maps.Keys(j.After.Objects)) {
		was, ok := j.Before.Objects[key]
		switch {
		case j.ours(key), j.came(key):
		case !ok && isTemporary(key) && j.Outcome == nil:
			// This is the job's temporary file, which the next run removes.
		case !ok:
			j.breach(Cleans, key, "was created")
		case !bytes.Equal(was.Data, j.After.Objects[key].Data):
			j.breach(Cleans, key, "was overwritten")
		}
	}
	for _, key := range slices.Sorted(maps.Keys(j.Before.Objects)) {
		if _, ok := j.After.Objects[key]; !ok && !j.ours(key) && j.Deletes == nil {
			j.breach(Cleans, key, "was deleted")
		}
	}
	if j.Outcome == nil {
		return
	}
	for _, upload := range j.After.Uploads {
		if !slices.Contains(j.Before.Uploads, upload) {
			j.breach(Cleans, upload, "has an upload that was left open")
		}
	}
}

// ours reports whether the job may write a key.
func (j *judge) ours(key string) bool {
	may, _ := j.selected(key)
	return may && j.Type != "verify"
}

// named checks that every object has exactly one outcome.
func (j *judge) named() {
	keys := j.keysWithoutRecord()
	if int64(len(keys)) > j.Outcome.Missing && (j.Outcome.Lost == 0 || j.Outcome.Done()) {
		for _, key := range keys {
			j.breach(Names, key, "has no outcome")
		}
	}
	seen := map[string]string{}
	for i := range j.Outcome.Records {
		r := &j.Outcome.Records[i]
		key := r.ExactKey()
		// A failed object may be retried in the same pass, and has one record per attempt.
		was, ok := seen[key]
		mayFollow := was == extra && onlyThere(r.Outcome) || was == filtered && r.Outcome == extra && j.isDisowned(key)
		if ok && was != failed && !mayFollow {
			j.breach(Names, key, "has the outcome %s followed by %s", was, r.Outcome)
		}
		seen[key] = r.Outcome
	}
}

// keysWithoutRecord returns the keys that existed at the source throughout the pass, and for which
// the program reports no outcome.
func (j *judge) keysWithoutRecord() (keys []string) {
	for _, key := range j.Source.Keys() {
		if _, always := isThere(j.Source.during(key, j.Began, j.Ended)); !always || !j.listed(key) {
			continue
		}
		if r, ok := j.last[key]; (!ok || onlyThere(r.Outcome)) && !j.hidden(key) && !j.isDisowned(key) {
			keys = append(keys, key)
		}
	}
	return keys
}

// unrecorded checks that a successful pass also delivered the objects whose records are lost.
func (j *judge) unrecorded() {
	if j.Outcome.Missing == 0 || !j.Outcome.Done() {
		return
	}
	for _, key := range j.keysWithoutRecord() {
		if _, must := j.selected(key); must && !j.mayKeepNewer(key) {
			j.arrived(key, &Record{Outcome: "counted as processed"}, j.Source.during(key, j.Began, j.Ended))
		}
	}
}

// current checks that a successful run does not rely on what an earlier run of the pass saw.
func (j *judge) current() {
	if j.LastRun.IsZero() || !j.Outcome.Done() {
		return
	}
	for _, key := range j.Source.Keys() {
		seen := j.Source.during(key, j.LastRun, j.Ended)
		_, always := isThere(seen)
		_, must := j.selected(key)
		if !always || !must || j.hidden(key) || j.mayKeepNewer(key) || slices.Contains(j.After.Dirs, key) {
			continue
		}
		if there, ok := j.After.Objects[key]; !ok || !holds(seen, there.Data) {
			j.breach(Current, key, "is missing or outdated")
		}
	}
}

// outcomes checks each record against the source and the destination.
func (j *judge) outcomes() {
	for _, key := range slices.Sorted(maps.Keys(j.last)) {
		r := j.last[key]
		seen := j.Source.during(key, j.Began, j.Ended)
		_, always := isThere(seen)
		switch r.Outcome {
		case copied, skipped:
			j.arrived(key, &r, seen)
		case vanished:
			if always {
				j.breach(Vanishes, key, "existed throughout the pass: %s", r.Reason)
			}
		case failed, changed:
			// With update, a newer object fails if it may be a damaged copy that the job itself left.
			suspect := r.Class == "mismatch" && j.mayKeepNewer(key)
			if j.Hurt != nil && !j.Hurt(key) && !j.differs(key, seen) && !suspect {
				j.breach(Spares, key, "has the outcome %s although no fault affected it: %s", r.Outcome, r.Reason)
			}
		case extra:
			// An object that this pass copied also counts as extra if it was then deleted from the
			// source.
			if _, there := j.Before.Objects[key]; always && !j.hidden(key) && !j.isDisowned(key) || !there && !j.came(key) && !j.ours(key) {
				j.breach(Names, key, "is wrongly reported as existing only at the destination")
			}
		case deleted:
			if _, there := j.After.Objects[key]; there {
				j.breach(Clears, key, "is reported as deleted and still exists")
			}
		case kept:
			if j.Deletes == nil {
				j.breach(Names, key, "is reported as kept by a job that does not delete")
			}
		case filtered:
			if _, must := j.selected(key); must && !j.mayKeepNewer(key) {
				j.breach(Names, key, "was filtered although the job selects it: %s", r.Reason)
			}
		default:
			j.breach(Names, key, "has the unknown outcome %q", r.Outcome)
		}
	}
}

// differs reports whether a verify job is right to report key as different.
func (j *judge) differs(key string, seen []Version) bool {
	there, ok := j.After.Objects[key]
	return j.Type == "verify" && (!ok || !holds(seen, there.Data))
}

// arrived checks that an object reported as copied or skipped is intact at the destination.
func (j *judge) arrived(key string, r *Record, seen []Version) {
	there, ok := j.After.Objects[key]
	switch {
	case !ok && slices.Contains(j.After.Dirs, key): // On a disk, a marker becomes a directory.
	case !ok:
		j.breach(Arrives, key, "is reported as %s and is missing", r.Outcome)
	case !holds(seen, there.Data):
		j.breach(Arrives, key, "is reported as %s%s, and has different content: %s", r.Outcome, r.claims(), excerpt(there.Data, seen))
	case j.Type == "verify" && there.Locked && (r.Sent == "" || readBack(r.Sent)):
		j.breach(Arrives, key, "is reported as equal although it is unreadable at the destination and has no checksum")
	default:
		j.shown(key, r, &there, seen)
	}
}

// end checks that the exit code matches the outcomes.
func (j *judge) end() {
	o := j.Outcome
	bad := o.Lost + min(o.Missing, o.Objects[failed]+o.Objects[changed])
	for key, r := range j.last {
		if r.Outcome == failed || r.Outcome == changed || r.Outcome == extra && j.Type == "verify" {
			bad++
			if o.Done() {
				j.breach(Ends, key, "has the outcome %s and the exit code is 0: %s", r.Outcome, r.Reason)
			}
		}
	}
	// If no key in a key list exists at the source, the list probably belongs to another source.
	// The program reports this and exits with code 3.
	misled := j.Chosen != nil && o.Exit == codeFailed && len(j.last) > 0 && o.Objects[vanished] == int64(len(j.last))
	switch {
	case misled, !o.Done() && bad == 0 && j.sparesAll():
	case o.Done() != (o.State == "succeeded") && !(j.Type == "verify" && o.Exit == codeDiffers):
		j.breach(Ends, "", "the exit code is %d and the state is %q: objects %v, failed tasks %d", o.Exit, o.State, o.Objects, o.Lost)
	case o.Done() && o.Lost > 0:
		j.breach(Ends, "", "the exit code is 0 although tasks failed (%d)", o.Lost)
	case !o.Done() && bad == 0:
		j.breach(Ends, "", "the exit code is %d although no object failed", o.Exit)
	}
}
